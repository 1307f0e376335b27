package host

const recoverHelp = `Makes this node the single voter of its cluster, so that the cluster has a
leader again. The node must be stopped. Use this only if most voters can never
come back. If they can come back, start them instead, and nothing is lost.

hb recover first prints what it will do and what may be lost; with --dry-run it
stops there. It then asks for confirmation on a terminal; elsewhere it needs
--yes.

    hb recover --dry-run

CHOOSING THE LOG

To lose as little as possible, start from the most recent log. Pass the data
directories of other surviving members, or copies of them, as arguments. Members
that never voted have a log, too. hb compares the term and the index of each
log's last entry, and uses the most recent log. If you cannot copy the
directories, run hb recover --dry-run on each machine, and compare the terms and
indexes yourself.

hb recover refuses to run if a node is running on one of the directories.

If you have the directories of a majority of the voters, start those voters
instead, and nothing is lost. In that case hb refuses a recovery, unless you
give --force.

If this node is already the single voter, as in a cluster of one or two
machines, hb recover changes nothing. A single voter needs a recovery only if
its disk was rolled back, for example to a VM snapshot. In that case, run hb
recover --force before you start the node. Otherwise hb could reuse old fencing
tokens, or run a task with --once a second time.

TASKS AND SCHEDULES

The recovered log may show a task as unfinished although the task has already
run. hb therefore does not start an unfinished task that has --once, and gives
it the status unknown. The exception is a task whose --at or --in time is still
in the future. Schedules with --once skip the times that they have missed. hb
lists these tasks and schedules, and the tasks that will run again.

` + pausedHelp + `

THE OTHER MEMBERS

Make sure that this machine's clock is correct before you recover. hb uses the
current time to make new fencing tokens greater than all earlier ones.

The recovered cluster is still the same cluster, but its log starts a new epoch
(a counter that rises with each recovery). The cluster refuses members that
still have a log of the old epoch, because their logs may differ from the
recovered one. On each of these members, stop the node, run this command, and
start the node again:

    hb recover --rejoin --yes

This moves the old log to aside-N in the data directory. The node then joins
under its old ID. It contacts a seed (from [cluster] in its hb.toml, or from
--seed), or a member that it finds on the local network.

CERTIFICATES

Only voters hold the key of the cluster's certificate authority. If this node
was not a voter, hb recover creates a new authority, and all older certificates
and tokens become invalid. In that case, do not use hb recover --rejoin. Run hb
token create on this machine. Then run hb join with that token on all other
surviving members. The members keep their IDs, tasks and tags.

--new-authority creates a new authority even if this node has the old key. Use
it if no member holds the key any more (hb check reports this), or if someone
may have read a voter's disk. Stop all other members first. Members that were
forgotten stay out of the cluster.

AN ENTRY THAT HB CANNOT APPLY

--before is for a cluster whose nodes have stopped because a bug keeps hb from
applying a log entry. The nodes print the number of that entry when they stop.
First try another version of hb: if that version can apply the entry, you lose
nothing. Otherwise stop all members, and run this command on one voter, even if
it is the only one:

    hb recover --before 4711

hb discards that entry and all later ones, and lists them. It keeps a copy of
the old log. If the discarded entries removed machines or revoked tokens, those
machines are members again and those tokens are valid again. hb prints the
commands that remove them once more.

The cluster starts paused, so no task starts, and no schedule reacts to its time
or event. Remove whatever caused the entry, such as a schedule, and then run hb
resume --cluster. On the other members, run hb recover --rejoin as described
above. They need hb 0.7 or later. Without --before, hb recover refuses a log
that has such an entry. See hb-operations(7).

NEW HARDWARE

After a change of hardware, a node may mistake its machine for a clone, and
refuse to work (see hb help node). To confirm that this machine is the original,
run hb recover --same-machine. The command changes no log and asks for no
confirmation. If the node is running, it then continues by itself. Never start
hb on the old hardware again, because both machines would have the same
identity.

You do not need --same-machine after a recovery, or after restoring a snapshot.`
