package host

const joinHelp = `Makes this machine a member of a cluster. You need a join token from hb init or
hb token create. hb join sends the token to a member, and gets credentials in
return. It then saves the credentials, and writes hb.toml. If the token was
created with --worker, this machine becomes a worker instead of a member (see hb
help token create).

To hide the token from other users of this machine, pass it on stdin (-), in a
file (@FILE) or in HB_JOIN_TOKEN. Before hb sends the token, it checks that the
receiver belongs to the token's cluster. So an impostor cannot steal the token.

FINDING A MEMBER

HOST:PORT is the member to ask; the default port is 7117. Before a port, an IPv6
address needs brackets. If you name no member, hb join asks the seeds under
[cluster] in hb.toml, or finds a member by broadcast and multicast.

If no member answers, hb join fails at once. With --timeout DURATION it keeps
trying for DURATION, and with --timeout 0 for ever. This lets you set up all
machines in parallel, without waiting for the first member to start.

Workers can connect through an HTTP proxy, but members cannot. If a direct
connection fails, a worker tries the proxy in HTTPS_PROXY, and respects
NO_PROXY. hb join saves the values of both variables, so you need not set them
for the node.

JOINING AGAIN

You can safely repeat hb join. Even if the token has a limit (--uses), a machine
that repeats hb join takes only one of the uses.

If the machine is already a member, hb join changes nothing and exits 0. It also
exits 0 if the machine has joined before but no member answers now. In that case
hb warns that it could not confirm the membership.

Sometimes a member must join again because its log is outdated. That happens
when the cluster is restored from a backup. It also happens if all the members
that the machine knew were replaced while it was away. hb join then moves the
log aside, and the machine joins under its old ID. You need not stop the node:
it pauses during the join, and then continues by itself.

To change a worker's rights, such as its access to secrets, run hb join there
with a new token. If the token is expired, used up or revoked, the worker keeps
its present rights. hb join then warns, but exits 0. So a boot script that runs
hb join keeps working after its token has expired.

If a member's certificate expires while the machine is off, you need not join
again: the node renews the certificate by itself when it starts.

If a forgotten machine joins again, it becomes a new member.

If you ran hb init on a machine by mistake, stop its node and run hb join. That
works as long as the accidental cluster has no other member, no task and no
schedule.

A new join never deletes the machine's old files. It moves them to a
subdirectory of the data directory, such as aside-1.

CLONED MACHINES

On a machine that is a clone of another (see hb help node), hb join exits 65.
Add --new-machine to make the clone a new member with its own keys. hb then
moves the copied keys and data aside. It also removes the original's name and
address from hb.toml. If that file was edited by hand, you must remove the name
and address yourself.

hb does not detect every clone. On a clone that hb has not detected, give both
--new-machine and a new --name.

REPLACING A DEAD MEMBER

With --replace, this machine takes the place of a dead member with the same
name, and the dead member is forgotten (see hb help forget). The new member does
not inherit the old member's tags. Nor does it inherit the effect of hb drain,
hb voters promote or hb voters demote. hb prints the commands that restore these
settings.

hb refuses a new name that differs only in case from another machine's. To
replace that machine, give --replace, and --name with that machine's exact name.

Unlike hb forget, --replace does not revoke the token with which the old member
joined. If that token may be in the wrong hands, use hb token revoke.

If the old machine has only just failed, the cluster may still count it as up.
Add --timeout to wait until it counts as down.

EXIT CODES

hb join exits 65 if the token is invalid or belongs to another cluster, or if
the name is taken. It exits 69 if no member answers. It exits 77 if the token
has expired, was revoked or is used up. It exits 78 if this machine's clock is
wrong.

` + setupHelp + `

Examples:

    hb join @token web1:7117`
