package host

const nodeHelp = `Runs a node in the foreground until it gets SIGTERM or SIGINT. The node then
stops in an orderly way. If it is the leader, it makes another member leader. It
ends its tasks (SIGTERM, and SIGKILL after 30 s), writes its data to disk and
exits. The machine stays a member of the cluster. The interrupted tasks run
again on other members. A task with --once is cancelled instead.

A node reads hb.toml. It needs the credentials that hb init or hb join has
written to its data directory. Without them it exits 78.

TRYING HB ON ONE MACHINE

A node with --dev needs no credentials, and anyone who can connect to its port
can run commands. It therefore listens on loopback only, and neither sends nor
answers beacons (the broadcasts by which nodes find each other). It ignores the
default hb.toml and the default paths. Without --data it uses a temporary
directory, and without --bind a free port.

A --dev node normally creates its own cluster. It joins an existing cluster
instead if you name a member with --seed, or if its data directory already
belongs to a cluster. Once the node is ready, it prints the line that tells a
shell how to reach it:

    export HB_SOCKET=/tmp/hb-dev-1234567890/hb.sock

` + ephemeralHelp + `

RESTARTS

A separate process, the runner, runs the tasks. So the tasks continue if the
node is killed. To restart the node without ending its tasks, for example for an
upgrade, stop it with SIGUSR1. When the node starts again, it finds the tasks,
their output and their results.

If you do not start the node again, the tasks still run to completion. Under
systemd you can end them with systemctl stop 'hb-tasks-*.scope'.

In two cases the runner ends the tasks by itself. The runner of a --dev node
ends its tasks after a minute without a node. And when a node exits, its runner
ends the tasks at once if the data directory has been deleted. It also does so if
the node had a temporary data directory, as with --ephemeral, or with --dev but
without --data.

If the runner is killed, its tasks die with it. The node reports them as lost,
and the cluster runs them again, except those with --once.

PROBLEMS

The node does not exit because of problems that usually go away by themselves,
like a machine that has no address yet or a clock that is years behind. It
waits, and gives the reason in its journal, in systemctl status and in hb
status. When the machine's address changes, the node tells the other members.

If a bug keeps the node from applying an entry of the log, it prints the entry
and a stack trace, and exits 65. It never skips the entry. hb-operations(7)
describes how to recover from that.

CLONED MACHINES

The data directory records three facts about the machine: its machine ID, its
hardware UUID and its host name. If one of them has changed, the node records
the new value. If two or more have changed, the machine may be a clone of a
member, with that member's keys. The node then starts, but contacts nobody and
runs nothing. You see the reason in hb status, hb check and hb doctor.

If the machine is a clone, run hb join --new-machine TOKEN on it. If it is the
old machine with new hardware, run hb recover --same-machine. In both cases the
node then continues by itself.

If the node cannot read one of these three values, it treats that value as
unchanged. In a container the node ignores the hardware UUID. Under Docker,
Podman or Kubernetes it ignores the machine ID, too. A --dev node does not check
for clones.

RELOADS AND SYSTEMD

To make the node read hb.toml again, run hb config reload or send it SIGHUP.
Some keys take effect only after a restart; hb.toml(5) marks them. A --dev node
without a configuration file exits on SIGHUP.

Under systemd the node reports its readiness and status, and answers the
watchdog. Tasks continue across systemctl reload hb and systemctl restart hb. If
one of your units needs a working cluster, and not just a running node, order it
after hb-online.target.

THE SOCKET

The node creates its socket at the path of --socket. Without that flag it uses
the path in HB_SOCKET, unless another node is listening there. Otherwise it uses
the path in hb.toml, or else the default path. For a --dev node, the default is
hb.sock in its data directory.

Examples:

    hb node --dev --name web4 --seed 127.0.0.1:7117 --tag disk=big
    HB_JOIN_TOKEN=@token hb node --ephemeral --seed web1 --idle-exit 5m`
