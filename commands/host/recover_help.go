package host

const recoverHelp = `Makes this node the single voter of its cluster, so that the cluster has a
leader again. The node must be stopped. Use this only if most voters can never
come back. If they can come back, start them instead, and nothing is lost.

hb recover first prints what it will do and what may be lost. On a terminal it
then asks for confirmation; elsewhere it needs --yes. To see only the plan, run:

    hb recover --dry-run

CHOOSING THE LOG

To lose as little as possible, start from the most recent log. Every member has
a log, even if it never voted. Copy the data directories of the other surviving
members to this machine, and name them as arguments. hb then picks the most
recent log.

If you cannot copy the directories, run hb recover --dry-run on each machine,
and recover on the one that shows the highest TERM. If the terms are equal, take
the highest ENTRY.

Before hb recover reads a data directory, stop any node that is using it.

hb refuses to recover if it has the data directories of most voters, counting
this node's own. You need no recovery then: start those voters, and nothing is
lost. To recover anyway, give --force.

A cluster of one or two machines has only one voter. If you run hb recover on
that voter, it normally changes nothing. You need a recovery there only if the
voter's disk was rolled back, for example to a VM snapshot. In that case, run hb
recover --force before you start the node. Without that recovery, hb could reuse
old fencing tokens, or run a task with --once a second time.

If the recovered log may lack entries, hb revokes all join tokens, because one of
those entries may have revoked a token. Machines that have joined keep working.
hb names the pools that need a new token.

TASKS AND SCHEDULES

The recovered log may lack the latest entries, so a task that looks unfinished
may in fact have run. Ordinary tasks simply run again. A task with --once must
not run twice, so hb gives it the status unknown instead. A task whose start
time (--at or --in) is still in the future runs as planned, even with --once.
Schedules with --once skip their missed runs. hb lists the tasks and schedules
that are affected.

` + pausedHelp + `

THE OTHER MEMBERS

Make sure that this machine's clock is correct before you recover. New fencing
tokens must be greater than all earlier ones, but the recovered log may lack the
latest tokens. So hb derives the new tokens from the current time.

The other members' logs may differ from the recovered log. The cluster therefore
starts a new epoch, and refuses members whose log is from the old one. On each
of the other members, stop the node, run this command, and start the node again:

    hb recover --rejoin --yes

This moves the old log to a subdirectory of the data directory, such as aside-1.
The node then joins under its old ID. It finds the cluster through its seeds (in
hb.toml or --seed), or on the local network.

CERTIFICATES

Only voters hold the key of the cluster's certificate authority. If this node
was not a voter, hb recover creates a new authority, and all older certificates
and tokens become invalid. In that case, do not use hb recover --rejoin. Run hb
token create on this machine. Then run hb join with that token on all other
surviving members. The members keep their IDs, tasks and tags.

--new-authority forces a new authority. Use it if someone may have read a
voter's disk, or if hb check reports that no member has the authority's key any
more. Stop all other members first. Members that were forgotten stay out of the
cluster.

AN ENTRY THAT HB CANNOT APPLY

If a bug in hb keeps the nodes from applying an entry of the log, they stop, and
print the number of that entry. First try another version of hb: if that version
can apply the entry, you lose nothing. Otherwise stop all members. Then, on one
voter, give the entry's number to --before. This also works in a cluster with a
single voter:

    hb recover --before 4711

hb discards that entry and all later ones, and lists them. It keeps a copy of
the old log. If a discarded entry had removed a machine, that machine comes
back. hb prints the command that removes it once more.

Afterwards the cluster is paused, so that no task or schedule can trigger the
bug again. Remove whatever caused the entry, such as a schedule, and then run hb
resume --cluster. On the other members, run hb recover --rejoin as described
above. If the nodes stop again, you can recover once more, also to an entry from
before the first recovery. See hb-operations(7).

NEW HARDWARE

After a change of hardware, a node may mistake its machine for a clone, and
refuse to work (see hb help node). To confirm that this machine is the original,
run hb recover --same-machine. This leaves the log alone, and asks for no
confirmation. If the node is running, it then continues by itself. Never start
hb on the old hardware again, because both machines would have the same
identity.

A recovery or a restore on the new hardware also confirms that this machine is
the original. After either, you need not run hb recover --same-machine.`
