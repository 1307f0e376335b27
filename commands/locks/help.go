package locks

const lockHelp = `Waits for the lock NAME, runs CMD, and releases the lock. hb exits with CMD's
exit code, or with 128+N if signal N has killed CMD. Only one client in the
cluster holds a lock at a time. Waiting clients get it in order of arrival. You
need not create a lock before you use it.

    hb lock deploy -- ./deploy.sh
    hb lock -n nightly -- ./backup.sh || echo "busy or failed"

A lock only keeps runs from overlapping. If each machine's cron starts a short
job under it, each may run the job in turn. To run it once, use hb schedule.

hb lock --list shows the member and the user of each holder, and the program of
its CMD. It leaves out the arguments, because every user may read the list. The
PID is that of hb lock on that member. A holder that uses --via has none.

WAITING

With -n or -w, hb gives up if the lock is not free in time. It then exits 1.
-E sets another exit code for this case. If stderr is a terminal, hb says there
who holds the lock, unless you give --quiet. Otherwise it prints nothing, so
cron sends no mail. Even a very short -w time is enough to get a lock that is
free.

If hb itself fails, it exits 125. It also exits 125 if the node or the cluster
does not answer. With -n or -w 0, hb still waits up to 35 seconds for an answer.
With any other -w time, hb allows five extra seconds for the answer: with -w 10,
it waits up to 15 seconds. If the node is not running, hb lock -w waits for it
to start, but for ten seconds at most.

If you wait for more than a second, hb says so and names the member that holds
the lock. Without a terminal, this message comes after ten seconds.

If you suspend hb with ^Z while it waits, it can miss its turn. The lock then
goes to the next waiter, normally after ten seconds. When you resume hb, it
queues for the lock again, unless -w has expired.

IF THIS MACHINE FAILS

The lock has a lease of ten seconds, which the node renews while CMD runs. If
the machine is cut off or the node dies, hb ends CMD and exits 125. CMD gets
SIGTERM two seconds before the lease ends, and SIGKILL half a second before it
ends. A shorter --lease shortens both times in proportion: --lease 5s halves
them.

With --via, your own machine renews the lease over the ssh connection. If that
connection breaks, you lose the lock when the lease runs out. hb also notices if
a proxy such as ssh -L forwards the node's socket. It then holds the lock as it
does with --via.

When hb loses the lock, it ends every process that CMD has started, even
daemons. The next holder starts only after that. hb also ends these processes if
a signal kills CMD, or if hb gets SIGHUP, SIGINT, SIGQUIT or SIGTERM.

A helper process, hb-watchdog, steps in if hb itself fails. If hb is killed, the
watchdog kills CMD and its processes at once. If hb hangs or gets SIGSTOP, the
watchdog kills them half a second before the lease ends. The hung hb is then
killed, too, so that the lock becomes free. For what happens when you press ^Z,
see TERMINALS AND SIGNALS.

If both hb and hb-watchdog are killed, the kernel kills CMD, or the daemon that
is the service. But other processes that CMD has started may survive. They have
inherited hb's connection to the node, and the lock stays taken as long as that
connection is open. To free the lock, kill these processes. With --via, they
cannot keep the lock: it expires even while they run.

hb cannot end a process that systemd or Docker has started for CMD. Nor does it
end a task that CMD has submitted to the cluster. hb run cancels its task at
SIGTERM, but that task can outlast a lock that is lost. To keep such tasks from
overlapping, submit them with --exclusive.

The lease can end while the whole machine is suspended. When the machine wakes
up, CMD may then run for a moment without the lock. No lock can prevent that,
but a fencing token keeps CMD from doing damage. The token is a number that
grows with each new holder, and CMD gets it in HB_FENCE. Send the token with
each write to the protected resource, such as a database. The resource should
remember the greatest token that it has seen, and refuse smaller ones:

    hb lock ledger -- sh -c './put --fence "$HB_FENCE" balance'

CMD also gets the lock's name, in HB_LOCK.

TERMINALS AND SIGNALS

On a terminal CMD behaves as under flock(1). It gets ^C and ^Z, and you can pipe
its output into a pager. If you suspend CMD with ^Z, you keep the lock, because
the node goes on renewing the lease. But with --via, nothing renews the lease
after ^Z, so you lose the lock when the lease runs out.

hb forwards SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGABRT,
SIGALRM, SIGPWR and SIGWINCH to CMD and its process group. Under nohup, CMD
ignores SIGHUP. Likewise, if the program that starts hb tells it to ignore
SIGINT or SIGQUIT, CMD ignores that signal.

CMD may leave background processes behind when it exits. hb ends those that are
still in CMD's process group, and says so. A process that reads CMD's output
from a pipe, such as a logger, gets ten seconds to finish. A daemon is a process
that has left that group. Unless CMD is a service, a daemon keeps running without
the lock, and hb says so.

A SERVICE

hb treats CMD as a service if you give --service, --address, --check, --ready or
--prefer. When a service loses its lock, hb does not exit, but queues for the
lock again. hb does exit when CMD exits by itself, or when a signal tells hb to
stop. Each change of the holder appears in hb events, with the reason.

Any user may wait for a lock, and take it when it is free. But a waiter counts
as a standby only if it belongs to the holder's user or to an administrator. The
holder does not hand the lock to another user's waiter for --prefer. Such a
waiter is never ready, rolling runs and hb check ignore it, and a --move to it
needs --force. So run a service as the same user on all machines. On a member
with owners_only = false in its hb.toml, every waiter counts as a standby.

A service never runs on without its lock. If CMD exits with code 0 within its
first minute and leaves a daemon, as nginx and pg_ctl start do, the daemon is the
service and keeps the lock. With --service, a background job takes that role if
CMD leaves no daemon, as in nohup server &. hb sends the daemon the signals that
CMD would get, and exits with the daemon's exit code. If CMD leaves several
daemons, the service lasts until the last one has ended. After any other exit of
CMD, hb ends all that is left before it releases the lock. These rules also
apply with --standby.

Use --service in a systemd unit. hb then forwards the reload signals (SIGHUP,
SIGUSR1, SIGUSR2 and SIGWINCH) only to CMD's main process, not to its children.
If CMD is a wrapper script, it must use exec or forward these signals. While hb
is waiting for the lock, reload signals go to the --standby command. Without a
standby command, hb ignores them.

With Type=notify, hb tells systemd that the unit has started as soon as hb holds
the lock or has queued for it. systemctl status shows whether hb holds the lock.
With --service, CMD gets no NOTIFY_SOCKET. Without it, hb still notifies systemd
if you give --address, --check, --ready or --prefer.

A SHARED ADDRESS (VIRTUAL IP)

With --address, the machine that holds the lock adds ADDRESS to its interface.
It announces the address by ARP, or by neighbour advertisements for IPv6, five
times in the first seconds and then every ten seconds. If you give --address
several times, all the addresses move together. Normally, choose an address in
the interface's own subnet. For an address outside that subnet, write ADDRESS/32
(ADDRESS/128 for IPv6), and make your network route the address to the
interface. On every machine that may take the address, run a command like this
one as root, in a unit with Restart=always:

    hb lock web --address 10.0.0.9/24@eth0 --check "curl -fs localhost/health"

hb releases the lock at once if the interface disappears, goes down, loses its
carrier, or loses the machine's own IP address. When the interface works again,
hb queues for the lock again. The kernel removes the shared address when the
lease ends, even if hb and the node are killed or stopped.

Before hb adds the address, it checks that no other machine answers on it. If
one does, hb waits up to twelve seconds for that machine to drop the address. If
the address is still in use then, hb exits 125.

When the holder fails, another machine takes over the address after about three
seconds, even if the holder was also the leader. An IPv6 address takes up to two
seconds more, for duplicate address detection.

HEALTH CHECKS

--check names a health check, which runs every second (--check-interval) and is
killed after five seconds (--check-timeout). If the check fails twice in a row,
hb prints the check's output, ends CMD and releases the lock. hb then queues for
the lock again.

If you give a CMD, the check runs only while CMD runs. While CMD starts up, hb
tolerates failed checks for up to a minute.

With --address you need no CMD. Without a CMD, the check runs all the time, and
hb asks for the lock only while the check succeeds. With -n and no CMD, hb gives
up after two failed checks, and exits 125.

If no machine has been able to run the service for half a minute, hb status and
hb check report the problem lock-vacant, with the reason of each machine. A node
that has restarted begins to count that time again.

They also report it if the last three starts of CMD have failed. A start fails if
CMD exits with an error within a minute. With --service, it also fails if CMD is
missing, or exits with code 0 within five seconds and leaves no daemon. That
report stays until CMD keeps running, even if nothing starts it any more. If you
have stopped the service for good, end the report with hb lock NAME -- true.

Normally hb splits the check into words at spaces, and runs it without a shell.
It uses sh -c only if one of the words is a shell operator: | || & && ; < > >>
2> 2>> 2>&1 >&2 and a leading "!". Without a shell, variables and quotes reach
the program exactly as you wrote them, and hb warns about that.

Do not use ps and grep to test whether CMD is running. They always find a match,
because hb's own command line contains CMD.

A STANDBY COMMAND

--standby names a command that runs while this machine waits for the lock, such
as a database replica that follows its primary. hb splits the standby command at
spaces, and runs it without a shell. With -n, hb does not wait, and so starts no
standby command.

When this machine gets the lock, hb ends the standby command, and then starts
the main command (CMD). The standby command gets SIGTERM, and SIGKILL after 30
seconds (--standby-timeout). If the standby command is a wrapper script, start
the real program with exec. Otherwise SIGTERM ends the script at once, and hb
kills the program two seconds later, instead of waiting for 30 seconds.

hb also ends the standby command when -w expires. If the standby command ends by
itself, hb stops waiting for the lock and exits 125.

A STANDBY THAT MUST BE READY

Use --ready so that a replica cannot take over if it has fallen behind. The flag
names a check that runs every second while this machine waits for the lock.
Write the check so that it succeeds when the replica has caught up. While the
check succeeds, this machine counts as ready.

When the holder stops, the lock goes to a member that was ready at that moment.
If no ready member is waiting, only the previous holder can get the lock back.
hb remembers which members were ready, even if the whole cluster is switched off
and on again. A lock that has never been held goes to whoever asks first.

A member stays ready for five seconds after its check has begun to fail. So a
failover can lose the last five seconds of writes, or a little more if the check
is slow.

While the holder's CMD shuts down, it may stop answering queries. Write the
check so that it still succeeds during the shutdown. After five seconds of
failed checks, the standby would no longer be ready, and would not get the lock.

Suppose that the previous holder is gone, and no ready member is waiting. Then
nobody gets the lock, and hb check reports a critical problem. Bring back the
previous holder or a ready member. If you can accept losing data, you can
instead give the lock to another member with --move NODE --force.

To make hb forget which members were ready, run hb lock NAME --forget. The lock
then goes to whoever asks first, as if it had never been held. hb refuses
--forget while somebody holds the lock or waits for it.

MOVING A LOCK

--prefer NODE moves the lock to NODE whenever possible. Give the flag on every
machine, because only the current holder acts on it. Every two seconds the
holder checks whether NODE is waiting for the lock. If so, the holder ends CMD
and hands the lock to NODE. With --ready, NODE must also be ready.

The service may fail on NODE, so that the old holder gets the lock back. If that
happens within two minutes, the old holder waits 30 seconds, and then hands the
lock to NODE once more. After a second quick failure, the old holder prints a
warning and keeps the lock. You can still move the lock with --move.

--move NODE moves the lock by hand. NODE must already be waiting for the lock.
The holder ends CMD, and your command returns once NODE has the lock. NODE then
keeps the lock, even if --prefer names another member. On the old holder, hb
queues for the lock again if CMD is a service, and otherwise exits 125.

TWO MACHINES

Without a majority of the voters nobody holds a lock or its address. For a
failover between two machines, you therefore need a third voter, which can be
small.`
