package host

const joinHelp = `Makes this machine a member of a cluster. You need a join token from hb init or
hb token create. hb join sends the token to a member, and gets credentials in
return. It then saves the credentials, and writes hb.toml. A token that was
created with --worker makes this machine a worker instead (hb help token
create).

To hide the token from other users of this machine, pass it on stdin (-), in a
file (@FILE) or in HB_JOIN_TOKEN. Before hb join sends the token, the member
must prove that it belongs to the cluster that issued the token.

FINDING A MEMBER

HOST:PORT is the member to ask; the default port is 7117. If you name no member,
hb join asks the seeds under [cluster] in hb.toml, or finds a member by
broadcast and multicast.

If no member answers, hb join fails at once. With --timeout it keeps trying
until that time is over, so that you can set up all machines at the same time.
--timeout 0 tries for ever.

A worker that cannot connect directly uses the HTTP proxy in HTTPS_PROXY, unless
NO_PROXY names the member. hb join stores these two variables with the
credentials, so that the node uses them, too. Only workers use a proxy; members
always connect directly.

JOINING AGAIN

You can safely repeat hb join. A machine counts only once against a token's
--uses, however often it joins.

On a machine that already has credentials, hb join asks the cluster whether the
machine is a member. If it is, hb join changes nothing and exits 0. If it cannot
reach any member to ask, it says so, and still exits 0.

Run hb join again if the cluster was restored from a backup, or if all the
members that this machine knew have been replaced. hb then moves the machine's
outdated log aside, and the machine joins under its old ID. You need not stop
the node: it pauses during the join, and then continues by itself.

If you run hb join again on a worker, the worker gets the rights that the new
token grants, such as access to secrets. If the token is expired, used up or
revoked, the worker keeps its present rights. hb join then warns and exits 0, so
that a boot script can run it at every boot.

You need not run hb join if a member's certificate has expired while the machine
was off. When the node starts, it gets a new certificate by itself, without a
token.

A machine that was forgotten joins as a new member. If you ran hb init on a
machine by mistake, stop its node and run hb join. That works as long as the
accidental cluster has no other member, no task and no schedule. hb deletes
nothing in either case: it moves the old files to subdirectories of the data
directory, with names like aside-1.

CLONED MACHINES

On a machine that is a clone of another (see hb help node), hb join exits 65.
With --new-machine the clone joins as a new member with new keys, and hb sets
the original's keys and data aside. hb also removes the original's name and
advertised address from hb.toml, unless somebody has edited that file.

hb does not detect every clone. To use --new-machine on an undetected clone,
give the clone its own name with --name.

REPLACING A DEAD MEMBER

With --replace, this machine takes the place of a dead member with the same
name, and the dead member is forgotten (see hb help forget). The new member does
not inherit its tags. Nor is it drained, promoted or demoted if the old one was.
hb prints which settings are lost. With --timeout, hb waits until the cluster
has noticed that the old machine is down.

EXIT CODES

hb join exits 65 if the token is invalid or belongs to another cluster, or if
the name is taken. It exits 69 if no member answers. It exits 77 if the token
has expired, was revoked or is used up. It exits 78 if this machine's clock is
wrong.

` + setupHelp + `

Examples:

    hb join @token web1:7117`
