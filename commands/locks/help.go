package locks

const lockHelp = `Waits for the lock NAME, runs CMD, releases the lock, and exits with CMD's exit
code, or with 128 plus the signal that ended CMD. Only one client in the cluster
holds a lock at a time; those who wait get it in the order in which they asked.
You need not create a lock before you use it.

    hb lock deploy -- ./deploy.sh
    hb lock -n nightly -- ./backup.sh || echo "another machine does it"

WAITING

With -n or -w, hb gives up if the lock is not free in time. It then prints
nothing and exits 1. -E sets another exit code for this case. A very short -w is
safe: hb never gives up on a lock that is free. After the cluster is restored
from a backup, all locks are unavailable for twelve seconds, and hb says so.

If hb itself fails, it exits 125. It also exits 125 if the node or the cluster
does not answer. With -n or -w 0, hb waits up to 35 seconds for the cluster to
say whether the lock is free. With -w DURATION, it waits for that answer at most
five seconds longer than DURATION.

If you wait for more than a second, hb says so and names the member that holds
the lock. Without a terminal, this message comes after ten seconds.

If you suspend a waiting hb with ^Z, it can miss its turn. The lock then goes to
the next waiter after one lease period (normally ten seconds). When you resume
hb, it queues for the lock again, unless the time of -w is over.

IF THIS MACHINE FAILS

The lock is a lease of ten seconds, which the node renews while CMD runs. The
node cannot renew the lease if the machine is cut off, or if the node has died.
In that case hb ends CMD and exits 125. CMD gets SIGTERM two seconds before the
lease ends, and SIGKILL half a second before it ends. With a shorter --lease,
these times shrink in proportion.

With --via, the hb command on your own machine renews the lease, instead of the
node. So if your machine loses its network, you lose the lock when the lease
runs out.

When the lock is lost, hb ends every process that CMD has started, even daemons,
before the next holder begins. It does the same when CMD dies of a signal, and
when hb gets SIGHUP, SIGINT, SIGQUIT or SIGTERM.

A helper process, hb-watchdog, does this job if hb cannot. If hb is killed, the
watchdog kills CMD and its processes at once. If hb hangs, for example after
SIGSTOP or on an overloaded machine, the watchdog kills them half a second
before the lease ends. A quarter of a second later a kernel timer kills hb
itself, so that a hung hb cannot keep the lock. ^Z is different; see TERMINALS
AND SIGNALS.

If both hb and hb-watchdog are killed, the kernel kills CMD. Without a terminal,
it also kills CMD's process group. Other processes that CMD has started may
survive. They have inherited hb's connection to the node as an open file
descriptor, so the lock stays held until they exit or close it, or until the
node stops. With --via, the lock expires even if such processes survive.

hb cannot end a process that systemd or Docker has started for CMD. Nor does it
end a task that CMD has submitted to the cluster, for example with hb run. To
keep such tasks from overlapping, submit them with --exclusive.

If the whole machine is suspended and wakes up after the lease has ended, CMD
may keep running for a moment without the lock. No lock can prevent that, but a
fencing token keeps such a CMD from doing damage. CMD gets the token in
HB_FENCE. It is a number that is greater for each later holder. Send the token
with each write to the protected resource, such as a database. The resource
should remember the greatest token that it has seen, and refuse smaller ones:

    hb lock ledger -- sh -c './put --fence "$HB_FENCE" balance'

CMD also gets the lock's name, in HB_LOCK.

TERMINALS AND SIGNALS

On a terminal CMD behaves as under flock(1). It gets ^C and ^Z, and you can pipe
its output into a pager. While CMD is suspended by ^Z, the node keeps renewing
the lease, so you still hold the lock (except with --via).

hb forwards SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGABRT,
SIGALRM, SIGPWR and SIGWINCH to CMD and its process group. So does hb-watchdog,
which is the parent of CMD. If you start hb with SIGHUP, SIGINT or SIGQUIT
ignored, as nohup does, CMD ignores that signal, too.

When CMD ends by itself, hb ends the processes that CMD has left in its process
group, and says so. A daemon that CMD has started keeps running. A process that
reads CMD's output from a pipe, such as a logger, gets ten seconds to finish.

A SERVICE

With --service, --address, --check, --ready or --prefer, hb treats CMD as a
service: whenever hb has lost the lock, it asks for the lock again. hb exits
only when CMD exits by itself, or when a signal tells hb to stop. hb events
shows each change of the holder, with the reason.

Use --service in a systemd unit. SIGHUP, SIGUSR1, SIGUSR2 and SIGWINCH then go
to the main process of CMD alone, and not to its children. So a wrapper script
must use exec, or forward these signals. While hb is waiting for the lock, these
signals do not end it. hb forwards them to the --standby command, if you gave
one.

With Type=notify, the unit counts as started as soon as hb holds the lock or has
queued for it. systemctl status shows whether it holds the lock. CMD gets no
NOTIFY_SOCKET.

A SHARED ADDRESS (VIRTUAL IP)

With --address, the machine that holds the lock also has ADDRESS, and announces
it to its neighbours by ARP or neighbour advertisements. If you give --address
several times, all the addresses move together. An address should lie in a
subnet that the interface is already in. To use an address outside these
subnets, write it with /32 or /128, and route it to that interface. On every
machine that may take the address, run a command like this one as root, in a
unit with Restart=always:

    hb lock web --address 10.0.0.9/24@eth0 --check "curl -fs localhost/health"

hb releases the lock at once if the interface disappears, goes down, or loses
its carrier or its own permanent address. When the interface works again, hb
queues for the lock again. The kernel removes the shared address when the lease
ends, even if hb and the node are killed or stopped.

Before hb adds the address, it checks that no other machine answers on it. If
one does, hb waits up to twelve seconds for that machine to drop the address,
and otherwise exits 125. With -w DURATION, hb's total wait is at most DURATION
plus five seconds.

When the holder fails, another machine takes over the address after about three
seconds, or after four if the holder was also the leader. An IPv6 address takes
up to two seconds more, for duplicate address detection.

HEALTH CHECKS

The COMMAND of --check runs every second (--check-interval), and is killed after
five seconds (--check-timeout). If the check fails twice in a row, hb prints the
check's output, ends CMD, releases the lock, and goes to the back of the queue.

If you give a CMD, the check runs only while CMD runs. While CMD starts up, hb
tolerates failed checks for up to a minute.

If you give no CMD, as for a plain --address, the check also runs while hb
waits, and hb asks for the lock only while the check succeeds. With -n and no
CMD, hb exits 125 after two failed checks.

hb splits COMMAND at spaces, and runs it without a shell. If one of the words is
a shell operator (| || & && ; < > >> 2> 2>> 2>&1 >&2, or ! in front), hb runs
COMMAND with sh -c instead. hb does not interpret other shell syntax, and warns
about it. Do not check for CMD with ps and grep. Such a check always succeeds,
because hb's own command line contains CMD.

A STANDBY THAT MUST BE READY

The COMMAND of --standby runs while this machine waits for the lock. A typical
example is a database replica that follows its primary. hb splits COMMAND at
spaces. When this machine gets the lock, hb ends COMMAND and then runs CMD.
COMMAND gets SIGTERM, and SIGKILL after 30 seconds (--standby-timeout). Once
COMMAND has exited, its remaining child processes get only two seconds. So if
COMMAND is a wrapper script, it should start the real program with exec.

While COMMAND shuts down, hb already holds the lock. If hb hangs during that
time, the kernel timer kills it, as described in IF THIS MACHINE FAILS.

If COMMAND ends by itself, hb stops waiting for the lock and exits 125. When the
time of -w is over, hb ends COMMAND as described above, and then exits. hb warns
if COMMAND takes more than five seconds to exit; setting --standby-timeout turns
that warning off. With -n, COMMAND does not run.

The COMMAND of --ready runs like a health check while this machine waits. It
should succeed if this machine could take over, for example if its replica has
caught up. With --ready, a member can take over the lock only if it was ready at
the moment when the previous holder stopped. If no such member is waiting, only
the previous holder can get the lock again. These rules hold even after the
whole cluster was off. A lock that has never been held goes to whoever asks
first.

A member still counts as ready for five seconds after its check has begun to
fail. So a failover can lose the old holder's most recent writes. The window is
five seconds, plus the time that one check takes.

What counts is whether the standby is ready when the holder's CMD has exited,
not when CMD begins to shut down. So if the shutdown takes more than five
seconds, the --ready check must keep succeeding during it. Otherwise the standby
cannot take over.

If the previous holder is gone and no ready member is waiting, nobody gets the
lock. hb check then reports a critical problem until that holder or a ready
member returns, or until an administrator chooses a member with --move NODE
--force.

The cluster remembers the last holder and the ready members even when nobody
uses the lock any more. hb lock NAME --forget deletes that information, so that
the lock again goes to whoever asks first. hb refuses --forget while somebody
holds the lock or waits for it.

MOVING A LOCK

--prefer NODE moves the lock to NODE whenever possible. Give the flag on every
machine, because it is the current holder that acts on it. Every two seconds the
holder checks whether NODE is waiting for the lock (and is ready, if NODE uses
--ready). If so, the holder ends CMD and releases the lock.

If the lock comes back to the same holder within two minutes, the handover has
failed, and the holder tries again after 30 seconds. After two failures in a
row, it prints a warning and keeps the lock. You can still move the lock with
--move.

--move NODE makes the holder end CMD, and hands the lock to the waiter on NODE.
The command returns when that is done. The move overrides --prefer for as long
as NODE holds the lock. On the former holder, hb lock exits 125. If it runs as a
service, it queues for the lock again instead.

TWO MACHINES

Without a majority of the voters nobody holds a lock or its address. A pair of
machines therefore needs a third voter, which can be small, to survive the loss
of one.`
