package host

const joinHelp = `Makes this machine a member of a cluster. You need a join token, which hb init
or hb token create prints on a member. hb join shows the token to a member, gets
credentials in return, and writes the credentials and hb.toml. A token that was
created with --worker makes this machine a worker instead (hb help token
create).

To hide the token from other users of this machine, pass it on stdin (-), in a
file (@FILE) or in HB_JOIN_TOKEN. hb join shows the token only to a member that
proves that it belongs to the token's cluster.

FINDING A MEMBER

HOST:PORT is the member to ask; the default port is 7117. If you name no member,
hb join asks the seeds under [cluster] in hb.toml, or finds a member by
broadcast and multicast.

If no member answers, hb join fails at once. With --timeout it keeps trying
until that time is over, so that you can set up all machines at the same time.
--timeout 0 tries for ever.

A worker that cannot connect directly uses the HTTP proxy in HTTPS_PROXY, unless
NO_PROXY names the member. hb join stores these two variables with the
credentials, so that the node uses them, too. A member uses no proxy.

JOINING AGAIN

You can safely repeat hb join. A machine counts only once against a token's
--uses, however often it joins.

On a machine that already has credentials, hb join asks the cluster whether the
machine is a member. If it is, hb join changes nothing and exits 0. If no member
can be asked, hb join says so and exits 0.

If the cluster was restored from a backup, or if all members that the machine
knew have been replaced, the machine's copy of the log is of no more use. hb
join then moves that copy out of the way, and the machine joins again under its
old ID. If the node is running, it pauses meanwhile and then continues by
itself.

On a worker, a repeated hb join gives the worker the rights of the token. If the
token is expired, used up or revoked, the worker keeps its present rights. hb
join then warns and exits 0, so that a boot script can run it at every boot.

You need not run hb join if a member's certificate has expired while the machine
was off. The node renews the certificate when it starts.

A machine that hb forget has removed joins as a new member. If you ran hb init
on a machine by mistake, stop its node and run hb join. That works as long as
the cluster that you created by mistake has no other member, no task and no
schedule. In both cases hb keeps the old files in the data directory, under
aside-N and similar names.

CLONED MACHINES

On a machine that is a clone of another (see hb help node), hb join exits 65.
With --new-machine the clone joins as a new member with new keys, and hb sets
the original's keys and data aside. hb also removes the original's name and
advertised address from hb.toml, unless somebody has edited that file.

hb does not recognise every clone. If it has not recognised a clone, give the
clone a name that differs from the original's. Otherwise --new-machine has no
effect.

REPLACING A DEAD MEMBER

With --replace, hb forgets a dead member that has this machine's name. The new
member starts without the old member's tags, and is not drained, promoted or
demoted even if the old one was. hb prints the settings that are lost in this
way. With --timeout, hb waits until the cluster has noticed that the old machine
is down.

EXIT CODES

hb join exits 65 if the token is invalid or belongs to another cluster, or if
the name is taken. It exits 69 if no member answers. It exits 77 if the token
has expired, was revoked or is used up. It exits 78 if this machine's clock is
wrong.

` + setupHelp + `

Examples:

    hb join @token web1:7117`
