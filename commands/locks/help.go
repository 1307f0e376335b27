package locks

const lockHelp = `Waits for the lock NAME, runs CMD, releases the lock, and exits with CMD's exit
code, or with 128 plus the signal that ended CMD. Only one client in the cluster
holds a lock at a time; those who wait get it in the order in which they asked.
Locks need no setup: one exists while somebody holds it.

    hb lock deploy -- ./deploy.sh
    hb lock -n nightly -- ./backup.sh || echo "another machine does it"

WAITING

With -n or -w, hb gives up if the lock is not free in time. It then prints
nothing, and exits 1 or the CODE of -E. However short the wait is, hb gets a
lock that is free. After a restore from a backup no lock is free for twelve
seconds, and hb says so.

If hb itself fails, it exits 125. It also exits 125 if the node or the cluster
does not answer. With -n or -w 0, that takes at most 35 seconds. With a longer
-w, it takes at most five seconds more than the wait.

If you wait for more than a second, hb says so and names the member that holds
the lock. Without a terminal it does so after ten seconds. If hb is stopped (as
by ^Z) when its turn comes, the lock goes to the next waiter after one lease.
When the stopped hb is continued, it joins the queue again, unless its -w has
run out.

IF THIS MACHINE FAILS

The lock is a lease of ten seconds, which the node renews while CMD runs. The
node cannot renew the lease if the machine is cut off, or if the node has died.
hb then sends CMD SIGTERM two seconds before the lease ends, sends SIGKILL half
a second before it ends, and exits 125. These margins scale with --lease. If the
machine is so overloaded that hb has not sent the SIGKILL a quarter of a second
later, a kernel timer kills hb, and CMD dies with it. With --via, hb renews the
lease itself, so it loses the lock one lease after it has lost its network.

Every process that CMD has started, daemons too, ends before the next holder
begins. This applies when the lock is lost, when CMD dies of a signal, and when
hb gets SIGHUP, SIGINT, SIGQUIT or SIGTERM. A second process, hb-watchdog, ends
these processes even if hb is killed or stopped. If hb is stopped at that time,
the kernel kills hb.

If hb and hb-watchdog are killed at once, only CMD and its process group die. If
another process that CMD has started survives, the lock stays held. It stays
held for as long as the node runs and that process keeps open the file
descriptor that it has inherited from hb.

hb cannot end a process that systemd or Docker has started for CMD. Nor does it
end a task that CMD has submitted, as with hb run. Give such a task --exclusive
instead.

A machine that was suspended may run CMD for a moment after the lease has ended.
No lock prevents this, but a fencing token does: HB_FENCE is a number that is
greater for each later holder. Let the resource that the lock protects store the
greatest number it has seen and refuse smaller ones:

    hb lock ledger -- sh -c './put --fence "$HB_FENCE" balance'

CMD also gets the lock's name, in HB_LOCK.

TERMINALS AND SIGNALS

On a terminal CMD behaves as under flock(1): it gets ^C and ^Z, and a pager
behind a pipe can read keys. After ^Z the node keeps the lock. CMD ignores
SIGHUP, SIGINT and SIGQUIT if the caller does, as with nohup. Otherwise hb
passes these three signals on to CMD and its process group. It also passes on
SIGTERM, SIGUSR1, SIGUSR2, SIGABRT, SIGALRM, SIGPWR and SIGWINCH. hb-watchdog,
which is the parent of CMD, passes these signals on, too.

When CMD ends by itself, hb ends the processes that CMD has left in its process
group, and says so. A daemon that CMD has started runs on, and a logger behind a
pipe gets ten seconds to finish.

A SERVICE

With --service, --address, --check, --ready or --prefer, hb treats CMD as a
service: whenever hb has lost the lock, it asks for the lock again. hb then ends
only when CMD ends by itself, or when hb gets a signal. hb events shows each
change of the holder, with the reason.

Use --service in a systemd unit. SIGHUP, SIGUSR1, SIGUSR2 and SIGWINCH then go
to the main process of CMD alone, and not to its children. So a wrapper script
must use exec, or forward these signals. While hb waits for the lock, it passes
them to the command of --standby, if there is one, and keeps waiting.

Under Type=notify, hb reports READY once it holds the lock or has its place in
the queue. systemctl status says which of the two is the case. CMD gets no
NOTIFY_SOCKET.

A SHARED ADDRESS (VIRTUAL IP)

With --address, the machine that holds the lock also has ADDRESS, and announces
it to its neighbours by ARP or neighbour advertisements. Several addresses move
together. An address must belong to a network of its interface. Any other
address must end in /32 or /128, and be routed to that interface. Run this as
root on every machine that may have the address, as a service that always
restarts:

    hb lock web --address 10.0.0.9/24@eth0 --check "curl -fs localhost/health"

If the interface is gone or down, has no carrier, or loses the machine's own
address, hb releases the lock at once, and asks again when that is repaired. The
kernel removes the address when the lease ends, even if hb and the node are
killed or stopped. If another machine still answers for the address, hb waits
for that to stop. After twelve seconds it gives up and exits 125. With -w it
gives up five seconds after the end of the wait, if that is earlier.

When a machine fails, another has its address about three seconds later, or four
if the failed machine was the leader. An IPv6 address takes up to two seconds
more, for duplicate address detection.

HEALTH CHECKS

The COMMAND of --check runs every second (--check-interval), and is killed after
five seconds (--check-timeout). When it fails twice in a row, hb prints the
output of the check, ends CMD, and asks for the lock again, behind the machines
that wait already.

If there is a CMD, the check runs only while CMD runs, and it may fail for up to
a minute while CMD starts up. If there is no CMD, hb asks for the lock only
while the check succeeds; with -n, hb exits 125 at the second failure.

hb splits COMMAND at spaces, and runs it without a shell. If one of the words is
a shell operator (| || & && ; < > >> 2> 2>> 2>&1 >&2, or ! in front), hb runs
COMMAND with sh -c instead. hb does not interpret other shell syntax, and warns
about it. Beware of a check that searches the output of ps for CMD: it also
finds the command line of hb itself.

A STANDBY THAT MUST BE READY

The COMMAND of --standby, split at spaces, runs until this machine has the lock,
like a replica that follows its primary. Then hb ends COMMAND, with SIGTERM and
after 30 seconds (--standby-timeout) SIGKILL, and runs CMD. Processes that
outlive COMMAND get only two seconds, so a wrapper script should use exec.

hb already holds the lock while it ends COMMAND. So from that moment on, the
kernel kills hb if hb is stopped for the length of a lease.

If COMMAND ends by itself, hb stops waiting for the lock and exits 125. When -w
runs out, hb ends COMMAND with the same signals before it exits. If that takes
more than five seconds, hb warns, unless you gave --standby-timeout. With -n,
COMMAND does not run.

The COMMAND of --ready runs like a health check while this machine waits. It
should succeed if this machine could take over, for example if its replica has
caught up. The lock then goes only to a member that was ready when the last
holder stopped. If no such member waits, the lock goes back to the last holder.
These rules hold even after the whole cluster was off. The very first holder is
whoever asks first.

A member still counts as ready for five seconds after its check has begun to
fail. So a new holder can lack the changes of those five seconds, and of the
time that one check takes.

The holder counts as stopped only when its CMD has ended. If CMD can take more
than five seconds to end, the COMMAND of --ready must keep succeeding during
that time.

If neither a ready member nor the last holder is there, nobody gets the lock. hb
check is then critical until one of them returns, or until an administrator
chooses a member with --move NODE --force.

The cluster remembers the last holder and the ready members even when nobody
uses the lock any more. hb lock NAME --forget deletes that information, so that
the lock again goes to whoever asks first. hb refuses --forget while somebody
holds the lock or waits for it.

MOVING A LOCK

With --prefer NODE, the holder hands the lock over as soon as NODE waits for the
lock and is ready. If the lock comes back from NODE within two minutes, the
holder hands it over once more after 30 seconds. After that it stops trying.

--move NODE makes the holder end CMD, and hands the lock to the waiter on NODE.
The command returns when that is done. The move overrides --prefer for as long
as NODE holds the lock. If the former holder does not run as a service, its hb
lock exits 125.

TWO MACHINES

Without a majority of the voters nobody holds a lock or its address. A pair of
machines therefore needs a third voter, which can be small, to survive the loss
of one.`
