// Package grants follows each open grant of the ledger from the leader to its runner, until the log
// closes it. It knows nothing of the queue, and chooses no machine.
//
// # Repeats
//
// Messages get lost, so a Grant or a Kill is sent again every Resend until the runner says that it holds
// the attempt, or the ledger that the attempt has ended (repeat.go). Of several large grants, only the
// newest is repeated until one is known to be lost. The time in the leader's own queue does not count
// against the runner (delivery.go).
//
// # Machines that do not start tasks
//
// A grant that has not started startLimit after its slot came free is asked back, and core/links/health
// keeps new work from its machine. If the machine neither starts nor refuses the grant, the grant is
// taken anyway, and a task that may not run again ends as unknown (start.go). The elements of hb exec
// start soon or never (exec.go).
//
// # Machines that come back
//
// A machine's tasks go on without its daemon. So a machine that is down keeps some grants for a while
// (down.go):
//
//   - One that has said that it only restarts keeps all grants for restartGrace.
//   - One that has crashed or is out of reach keeps, for returnGrace, those of tasks that may not run again.
//   - An attempt that is in its grace period keeps its grant until it has ended or the grace is over (grace.go).
//   - A worker whose token has --down-after keeps its grants for that long.
//   - A scheduled run that no other machine may take over keeps its grant for pinnedOpenFor.
//
// Any other grant is taken back at once. If the machine returns before such a task is granted again,
// the attempt continues. Until the machine has said which attempts it still has, it gets no new work (resume.go).
//
// # Leases
//
// The grant of a task with a key is not taken back from a lost machine before its lease and a grace are
// over, unless the runner itself says that the attempt has ended or never began. A lease is renewed only
// after a quorum has confirmed that this node has led since the runner asked. A new leader cannot know
// what its predecessor has renewed, and waits from the moment at which it took the lead (lease.go).
package grants
