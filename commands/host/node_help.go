package host

const nodeHelp = `Runs a node in the foreground until it gets SIGTERM or SIGINT. On either signal
the node shuts down. If it is the leader, it hands that role to another member.
The node sends SIGTERM to its tasks, and SIGKILL to those that are still running
30 s later. Finally it writes its data to disk and exits. The machine stays a
member of the cluster. The interrupted tasks run again on other members. A task
with --once is cancelled instead. If the files of an hb run still lack their
safety copy, the node first goes on copying them for up to 30 s, and offers no
slots meanwhile.

A node reads hb.toml. It needs the credentials that hb init or hb join has
written to its data directory. Without them it exits 78.

TRYING HB ON ONE MACHINE

A node with --dev needs no credentials. It listens on loopback only, and does not
use broadcasts to find other nodes. It ignores the default hb.toml and the
default paths. By default it keeps its data in a temporary directory, and listens
on a free port.

A --dev node runs commands only for the user who started it. It asks the kernel
who is at the other end of each connection, and talks only to that user's
processes. It exits 77 if a seed belongs to another user, or if another user has
made its data directory in a place like /tmp. Do not forward its port: whoever
reaches it through a program of yours can run commands as you.

A --dev node normally creates its own cluster. If you name a member with --seed,
the node joins that member's cluster instead. If you restart the node with the
same --data, it returns to its old cluster. Once the node is ready, it prints
the line that tells a shell how to reach it:

    export HB_SOCKET=/tmp/hb-dev-1234567890/hb.sock

` + ephemeralHelp + `

RESTARTS

Tasks continue if the node is killed, because they run under a separate process,
the runner. To restart the node without ending its tasks, for example for an
upgrade, stop it with SIGUSR1. When the node starts again, it finds the tasks,
their output and their results.

If you do not start the node again, the tasks normally still run to completion.
Under systemd you can end them with systemctl stop 'hb-tasks-*.scope'.

In two cases the tasks do not run to completion. If the data directory is
temporary or has been deleted, they end as soon as the node exits. If the node
runs with both --dev and --data, they end once the node has been gone for a
minute.

If the runner is killed, its tasks die with it. The node reports them as lost.
The cluster then runs them again, unless they have --once.

PROBLEMS

When the node starts, the machine may have no IP address yet, or its clock may
be years behind. Such problems usually go away by themselves, so the node waits
instead of exiting. Its journal, systemctl status and hb status all show the
reason.

If the machine's IP address changes, the node tells the other members the new
address by itself.

If a bug in hb keeps the node from applying an entry of the log, the node prints
the entry and a stack trace, and exits 65. It never skips the entry.
hb-operations(7) describes how to get the cluster running again.

CLONED MACHINES

The data directory records three facts about the machine: its machine ID, its
hardware UUID and its host name. The node accepts a change in one of the three.
But if two or more have changed, the machine may be a clone that carries another
member's keys. The node then starts, but contacts nobody and runs nothing. You
see the reason in hb status, hb check and hb doctor.

If the machine is a clone, run hb join --new-machine TOKEN on it. If it is the
old machine with new hardware, run hb recover --same-machine. In both cases the
node then continues by itself.

The node does not detect clones under Docker, Podman or Kubernetes, or with
--dev. In other containers it compares only the machine ID and the host name.

RELOADS AND SYSTEMD

To make the node read hb.toml again, run hb config reload or send it SIGHUP.
Some keys take effect only after a restart; hb.toml(5) marks them. A --dev node
without a configuration file exits on SIGHUP.

The node supports systemd's Type=notify and its watchdog. Tasks continue across
systemctl reload hb and systemctl restart hb. systemd reports hb.service as
started even if the cluster has no leader yet. So if one of your units needs a
working cluster, name hb-online.target in that unit's Wants= and After=.

THE SOCKET

The node takes the path of its socket from --socket, HB_SOCKET or hb.toml, in
that order. hb(1) lists the default paths. A --dev node defaults to hb.sock in
its data directory.

You can start a second node from a shell in which HB_SOCKET points to a running
node. The second node then ignores that variable.

Examples:

    hb node --dev --name web4 --seed 127.0.0.1:7117 --tag disk=big
    HB_JOIN_TOKEN=@token hb node --ephemeral --seed web1 --idle-exit 5m`
