package locks

const lockHelp = `Waits for the lock NAME, runs CMD, releases the lock, and exits with CMD's exit
code, or with 128 plus the signal that ended CMD. Only one client in the cluster
holds a lock at a time; those who wait get it in the order in which they asked.
You need not create a lock before you use it.

    hb lock deploy -- ./deploy.sh
    hb lock -n nightly -- ./backup.sh || echo "another machine does it"

WAITING

With -n or -w, hb gives up if the lock is not free in time. It then prints
nothing and exits 1. -E sets another exit code for this case. If the lock is
free, hb always gets it, even with a very short -w. After a restore from a
backup no lock is free for twelve seconds, and hb says so.

If hb itself fails, it exits 125. It also exits 125 if the node or the cluster
does not answer. With -n or -w 0, hb waits up to 35 seconds for an answer. With
a longer -w, it gives up at most five seconds after that time has run out.

If you wait for more than a second, hb says so and names the member that holds
the lock. Without a terminal it does so after ten seconds. If you have suspended
hb with ^Z when its turn comes, the lock passes to the next waiter after the
time of one lease. When you continue hb, it joins the queue again, unless its -w
has run out.

IF THIS MACHINE FAILS

The lock is a lease of ten seconds, which the node renews while CMD runs. The
node cannot renew the lease if the machine is cut off, or if the node has died.
hb then sends CMD SIGTERM two seconds before the lease ends, sends SIGKILL half
a second before it ends, and exits 125. With a shorter --lease, these two
margins shrink in proportion. If the machine is so overloaded that hb has not
sent the SIGKILL a quarter of a second later, a kernel timer kills hb, and CMD
dies with it. With --via, it is hb on your own machine that renews the lease. If
your machine loses its network, you lose the lock when the lease runs out.

Every process that CMD has started, daemons too, ends before the next holder
begins. This applies when the lock is lost, when CMD dies of a signal, and when
hb gets SIGHUP, SIGINT, SIGQUIT or SIGTERM. A second process, hb-watchdog, ends
these processes even if hb is killed or stopped. If hb is still stopped when the
lease runs out, the kernel kills it.

If both hb and hb-watchdog are killed, only CMD and its process group die.
Another process that CMD has started may then survive, and it keeps the lock
held. The lock becomes free when that process exits or closes the file
descriptor that it has inherited from hb, or when the node stops.

hb cannot end a process that systemd or Docker has started for CMD. Nor does it
end a task that CMD has submitted to the cluster, for example with hb run. To
keep such tasks from overlapping, submit them with --exclusive.

A machine that was suspended may run CMD for a moment after the lease has ended.
No lock can prevent that, but a fencing token keeps such a CMD from doing
damage. CMD gets the token in HB_FENCE. It is a number that is greater for each
later holder. Let the resource that the lock protects store the greatest number
it has seen and refuse smaller ones:

    hb lock ledger -- sh -c './put --fence "$HB_FENCE" balance'

CMD also gets the lock's name, in HB_LOCK.

TERMINALS AND SIGNALS

On a terminal CMD behaves as under flock(1). It gets ^C and ^Z, and you can pipe
its output into a pager. After ^Z the node keeps the lock. If you start hb with
SIGHUP, SIGINT or SIGQUIT ignored, as nohup does, CMD ignores that signal, too.
Otherwise hb passes these three signals on to CMD and its process group. It also
passes on SIGTERM, SIGUSR1, SIGUSR2, SIGABRT, SIGALRM, SIGPWR and SIGWINCH.
hb-watchdog, which is the parent of CMD, passes these signals on, too.

When CMD ends by itself, hb ends the processes that CMD has left in its process
group, and says so. A daemon that CMD has started keeps running. A process that
reads CMD's output from a pipe, such as a logger, gets ten seconds to finish.

A SERVICE

With --service, --address, --check, --ready or --prefer, hb treats CMD as a
service: whenever hb has lost the lock, it asks for the lock again. hb then ends
only when CMD ends by itself, or when hb gets a signal. hb events shows each
change of the holder, with the reason.

Use --service in a systemd unit. SIGHUP, SIGUSR1, SIGUSR2 and SIGWINCH then go
to the main process of CMD alone, and not to its children. So a wrapper script
must use exec, or forward these signals. While hb waits for the lock, it passes
them to the command of --standby, if there is one, and keeps waiting.

Under Type=notify, hb tells systemd that it is ready as soon as it either holds
the lock or is waiting for it. systemctl status shows whether it holds the lock.
CMD gets no NOTIFY_SOCKET.

A SHARED ADDRESS (VIRTUAL IP)

With --address, the machine that holds the lock also has ADDRESS, and announces
it to its neighbours by ARP or neighbour advertisements. Several addresses move
together. An address should lie in a subnet that the interface is already in. To
use an address outside these subnets, write it with /32 or /128, and route it to
that interface. Run this as root on every machine that may have the address, as
a service that always restarts:

    hb lock web --address 10.0.0.9/24@eth0 --check "curl -fs localhost/health"

If the interface is gone or down, has no carrier, or loses the machine's own
address, hb releases the lock at once, and asks again when that is repaired. The
kernel removes the address when the lease ends, even if hb and the node are
killed or stopped. If another machine still answers for the address, hb waits
for that to stop. After twelve seconds it gives up and exits 125. With -w, it
gives up no later than five seconds after that time has run out.

When the holder fails, another machine takes over the address after about three
seconds, or after four if the holder was also the leader. An IPv6 address takes
up to two seconds more, for duplicate address detection.

HEALTH CHECKS

The COMMAND of --check runs every second (--check-interval), and is killed after
five seconds (--check-timeout). When it fails twice in a row, hb prints the
output of the check, ends CMD, and asks for the lock again, behind the machines
that wait already.

If you give a CMD, the check runs only while CMD runs. While CMD starts up, hb
tolerates failed checks for up to a minute. If you give no CMD, hb asks for the
lock only while the check succeeds. With -n, it then exits 125 when the check
has failed twice.

hb splits COMMAND at spaces, and runs it without a shell. If one of the words is
a shell operator (| || & && ; < > >> 2> 2>> 2>&1 >&2, or ! in front), hb runs
COMMAND with sh -c instead. hb does not interpret other shell syntax, and warns
about it. Beware of a check that searches the output of ps for CMD: it also
finds the command line of hb itself.

A STANDBY THAT MUST BE READY

The COMMAND of --standby runs while this machine waits for the lock. A typical
example is a database replica that follows its primary. hb splits COMMAND at
spaces. When this machine gets the lock, hb ends COMMAND and then runs CMD.
COMMAND gets SIGTERM, and SIGKILL after 30 seconds (--standby-timeout).
Processes that outlive COMMAND get only two seconds to exit, so a wrapper script
should use exec.

hb already holds the lock while it ends COMMAND. So if hb is suspended during
that time and the lease runs out, the kernel kills hb, just as it would while
CMD runs.

If COMMAND ends by itself, hb stops waiting for the lock and exits 125. When -w
runs out, hb ends COMMAND with SIGTERM and SIGKILL as described above, and then
exits. If COMMAND needs more than five seconds to end, hb warns, unless you gave
--standby-timeout. With -n, COMMAND does not run.

The COMMAND of --ready runs like a health check while this machine waits. It
should succeed if this machine could take over, for example if its replica has
caught up. The lock then goes only to a member that was ready when the last
holder stopped. If no such member waits, the lock goes back to the last holder.
These rules hold even after the whole cluster was off. A lock that has never
been held goes to whoever asks first.

A member still counts as ready for five seconds after its check has begun to
fail. So a new holder may lack the data that the old holder wrote in its last
five seconds, plus the run time of one check.

The holder counts as stopped only when its CMD has ended. So if CMD needs more
than five seconds to shut down, the COMMAND of --ready must keep succeeding
meanwhile, or the standby cannot take over.

If neither a ready member nor the last holder is there, nobody gets the lock. hb
check then reports a critical problem until one of them returns, or until an
administrator chooses a member with --move NODE --force.

The cluster remembers the last holder and the ready members even when nobody
uses the lock any more. hb lock NAME --forget deletes that information, so that
the lock again goes to whoever asks first. hb refuses --forget while somebody
holds the lock or waits for it.

MOVING A LOCK

With --prefer NODE, the holder hands the lock over as soon as NODE waits for the
lock and is ready. If NODE loses the lock again within two minutes, the holder
waits 30 seconds and hands it over a second time. If that fails as well, the
holder keeps the lock.

--move NODE makes the holder end CMD, and hands the lock to the waiter on NODE.
The command returns when that is done. The move overrides --prefer for as long
as NODE holds the lock. On the former holder, hb lock exits 125, unless it runs
as a service and so waits for the lock again.

TWO MACHINES

Without a majority of the voters nobody holds a lock or its address. A pair of
machines therefore needs a third voter, which can be small, to survive the loss
of one.`
