package host

const joinHelp = `Makes this machine a member of a cluster. You need a join token from hb init or
hb token create. hb join sends the token to a member, and gets credentials in
return. It then saves the credentials, and writes hb.toml. If the token was
created with --worker, this machine becomes a worker instead of a member (see hb
help token create).

To hide the token from other users of this machine, pass it on stdin (-), in a
file (@FILE) or in HB_JOIN_TOKEN. A machine that only poses as a member cannot
steal the token: before hb sends it, hb checks that the receiver belongs to the
token's cluster.

FINDING A MEMBER

HOST:PORT is the member to ask; the default port is 7117. If you name no member,
hb join asks the seeds under [cluster] in hb.toml, or finds a member by
broadcast and multicast.

If no member answers, hb join fails at once. With --timeout it keeps trying for
that long. So you can set up all machines in parallel, without waiting for the
first member to start. --timeout 0 tries for ever.

Workers can connect through an HTTP proxy, but members cannot. If a direct
connection fails, a worker tries the proxy in HTTPS_PROXY, and respects
NO_PROXY. hb join saves both variables, so the node uses them, too.

JOINING AGAIN

You can safely repeat hb join. If the token has a limit (--uses), the same
machine counts only once.

If the machine is already a member, hb join changes nothing and exits 0. If the
machine has credentials but no member answers, hb warns that it could not
confirm the membership, and also exits 0.

A member can join again in two cases: if the cluster has been restored from a
backup, or if all the members that it knew were replaced while it was away. hb
join then moves the machine's outdated log aside, and the machine joins under
its old ID. You need not stop the node: it pauses during the join, and then
continues by itself.

To change a worker's rights, such as its access to secrets, run hb join there
with a new token. If the token is expired, used up or revoked, the worker keeps
its present rights. hb join then warns and exits 0, so that a script can safely
run hb join at every boot.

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

hb does not detect every clone. If it has missed one, give both --new-machine
and a new --name.

REPLACING A DEAD MEMBER

With --replace, this machine takes the place of a dead member with the same
name, and the dead member is forgotten (see hb help forget). The new member
inherits none of the old member's settings: its tags, and whether it was
drained, promoted or demoted. hb prints the commands that restore them.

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
