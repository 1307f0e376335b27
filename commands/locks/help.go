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
does not answer. With -n or -w 0, hb waits up to 35 seconds for an answer. With
-w DURATION, it waits up to DURATION plus five seconds.

If you wait for more than a second, hb says so and names the member that holds
the lock. Without a terminal, this message comes after ten seconds.

If you suspend hb with ^Z while it waits, it can miss its turn. The lock then
goes to the next waiter, normally after ten seconds. When you resume hb, it
queues for the lock again, unless the time of -w is over.

IF THIS MACHINE FAILS

The lock is a lease of ten seconds, which the node renews while CMD runs. If the
machine is cut off or the node dies, hb ends CMD and exits 125. CMD gets SIGTERM
two seconds before the lease ends, and SIGKILL half a second before it ends.
With a shorter --lease, these times shrink in proportion.

With --via, the hb command on your own machine renews the lease, instead of the
node. So if your machine loses its network, you lose the lock when the lease
runs out.

When the lock is lost, hb ends every process that CMD has started, even daemons,
before the next holder begins. It does the same when CMD dies of a signal, and
when hb gets SIGHUP, SIGINT, SIGQUIT or SIGTERM.

If hb cannot end these processes, its helper process hb-watchdog does. If hb is
killed, the watchdog kills CMD and its processes at once. If hb hangs, for
example after SIGSTOP or on an overloaded machine, the watchdog kills them half
a second before the lease ends. A quarter of a second later a kernel timer kills
hb itself, so that a hung hb cannot keep the lock. ^Z is different; see
TERMINALS AND SIGNALS.

If both hb and hb-watchdog are killed, the kernel kills CMD. Without a terminal,
it also kills CMD's process group. Other processes that CMD has started may
survive. Such processes keep the lock held, because they have inherited hb's
connection to the node. The lock becomes free when they exit or close that file
descriptor, or when the node stops. But with --via, the lock expires anyway.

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
SIGALRM, SIGPWR and SIGWINCH to CMD and its process group. You can also send
these signals to CMD's parent, hb-watchdog. If you start hb with SIGHUP, SIGINT
or SIGQUIT ignored, as nohup does, CMD ignores that signal, too.

When CMD ends by itself, hb ends the processes that CMD has left in its process
group, and says so. A daemon that CMD has started keeps running. A process that
reads CMD's output from a pipe, such as a logger, gets ten seconds to finish.

A SERVICE

With --service, --address, --check, --ready or --prefer, hb treats CMD as a
service: whenever hb has lost the lock, it asks for the lock again. hb exits
only when CMD exits by itself, or when a signal tells hb to stop. Each change of
the holder appears in hb events, with the reason.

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

hb releases the lock at once if the interface disappears, goes down, loses its
carrier, or loses its permanent address. When the interface works again, hb
queues for the lock again. The kernel removes the shared address when the lease
ends, even if hb and the node are killed or stopped.

Before hb adds the address, it checks that no other machine answers on it. If
one does, hb waits up to twelve seconds for that machine to drop the address. If
the address is still in use then, hb exits 125.

When the holder fails, another machine takes over the address after about three
seconds, or after four if the holder was also the leader. An IPv6 address takes
up to two seconds more, for duplicate address detection.

HEALTH CHECKS

--check names a health check, which runs every second (--check-interval) and is
killed after five seconds (--check-timeout). If the check fails twice in a row,
hb prints its output, ends the main command (CMD), releases the lock, and goes
to the back of the queue.

If you give a CMD, the check runs only while CMD runs. While CMD starts up, hb
tolerates failed checks for up to a minute.

With --address you need no CMD. Without a CMD, the check runs all the time, and
hb asks for the lock only while the check succeeds. With -n and no CMD, hb exits
125 after two failed checks.

hb splits the check at spaces, and runs it without a shell. But hb uses sh -c if
the first word is !, or if any word is one of these shell operators: | || & && ;
< > >> 2> 2>> 2>&1 >&2. Other shell syntax alone does not start a shell, and hb
warns about it. Do not check for CMD with ps and grep. Such a check always
succeeds, because hb's own command line contains CMD.

A STANDBY COMMAND

--standby names a command that runs while this machine waits for the lock, such
as a database replica that follows its primary. hb splits the standby command at
spaces, and runs it without a shell. With -n, it does not run.

When this machine gets the lock, hb ends the standby command, and then starts
the main command (CMD). The standby command gets SIGTERM, and SIGKILL after 30
seconds (--standby-timeout). Once it has exited, its child processes get only
two more seconds. So a wrapper script should start the real program with exec.

hb also ends the standby command when the time of -w is over. If the standby
command ends by itself, hb stops waiting for the lock and exits 125.

A STANDBY THAT MUST BE READY

Use --ready to keep a replica that has fallen behind from taking over. The flag
names a check that runs every second while this machine waits for the lock.
Write the check so that it succeeds when the replica has caught up. The member
then counts as ready.

When the holder stops, the lock goes to a member that was ready at that moment.
If no such member is waiting, only the previous holder can get the lock again.
The cluster remembers these members even if all machines are switched off. A
lock that has never been held goes to whoever asks first.

A member stays ready for five seconds after its check has begun to fail. So a
failover can lose the last five seconds of writes, or a little more if the check
is slow.

The holder counts as stopped only once its main command has exited. If that
command takes more than five seconds to shut down, the check must keep
succeeding meanwhile. Otherwise the standby cannot take over.

If neither a ready member nor the previous holder is waiting, nobody gets the
lock, and hb check reports a critical problem. Bring one of these members back,
or accept a loss of data and choose another member with --move NODE --force.

To start afresh, run hb lock NAME --forget. The lock then goes to whoever asks
first, as if it had never been held. hb refuses --forget while somebody holds
the lock or waits for it.

MOVING A LOCK

--prefer NODE moves the lock to NODE whenever possible. Give the flag on every
machine, because it is the current holder that acts on it. Every two seconds the
holder checks whether NODE is waiting for the lock (and is ready, if NODE uses
--ready). If so, the holder ends CMD and releases the lock.

If the lock comes back within two minutes, the move counts as failed, and the
holder tries again after 30 seconds. After two failures in a row, it prints a
warning and keeps the lock. You can still move the lock with --move.

--move NODE makes the holder end CMD, and hands the lock to the waiter on NODE.
hb lock --move returns when that is done. The move overrides --prefer for as
long as NODE holds the lock. The former holder exits 125, unless it runs a
service. A service queues for the lock again.

TWO MACHINES

Without a majority of the voters nobody holds a lock or its address. A pair of
machines therefore needs a third voter, which can be small, to survive the loss
of one.`
