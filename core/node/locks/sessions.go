package locks

import (
	"fmt"
	"strings"

	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/locks/lock"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// carryLock carries out one effect of the locks.
func (n *Part) carryLock(f lock.Effect) {
	switch f := f.(type) {
	case lock.Acquire:
		n.keepSession(f.Session)
		for w := range requests.Waiting[*locking](n.clients) {
			if w.session == f.Session {
				n.commit.WithUser(w.ID, f.Command)
			}
		}
		n.commit.Propose(f.Command, func(a commit.Result) {
			n.step(lock.Answered{Session: f.Session, Fence: a.Fence, Fault: a.Err()})
		})
	case lock.End:
		n.commit.Propose(f.Command, func(commit.Result) {}) // what the log does not take ends with its lease
	case lock.AskLease:
		n.host.AskLease(&wire.LeaseAsk{Id: f.ID, Locks: f.Sessions, Ready: f.Ready})
	case lock.Waiting:
		n.clients.Stream(f.Client, View{})
	case lock.Held:
		n.clients.Stream(f.Client, View{Held: true, Fence: f.Fence, Until: f.Until, Left: f.Until.Sub(n.view.Now())})
	case lock.Lost:
		n.clients.Reply(f.Client, f.Fault)
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// keepSession takes back this node's wishes to end a session whose client has come back.
// Sent once more, as nobody has answered, such a wish could reach the log behind the new one
// to have the lock, and another would get it while the client believes to have it.
func (n *Part) keepSession(id lock.Session) {
	n.commit.Withdraw(func(c *wire.Command) bool {
		end := c.GetReleaseLock()
		return end != nil && lock.Session(end.Session) == id
	}, core.Faultf(core.CodeNo, "the client of this session has come back"))
}

// holdLock begins what a client has of a lock, or goes on with it.
func (n *Part) holdLock(id uint64, q Hold) {
	if f := n.mayLock(q); f != nil {
		n.clients.Reply(id, f)
		return
	}
	n.clients.Wait(&locking{Pending: requests.Pending{ID: id}, n: n, session: q.Session})
	open := lock.Open{Client: id, Session: q.Session, Name: q.Name, Wait: q.Wait, Leader: q.Leader, Lease: q.Lease, Remote: q.Remote}
	if n.view.Ledger().Features() >= core.FeaturesServices {
		open.Service = q.Service
	}
	if n.view.Ledger().Features() < core.FeaturesShortLease {
		open.Lease = 0 // members that lead next know no other
	}
	n.step(open)
}

// locking is one client of the locks, which know when it has something to hear.
type locking struct {
	requests.Pending
	n       *Part
	session lock.Session
}

func (*locking) Serve() core.Instant { return core.Never }
func (l *locking) NeedsLog() bool    { return l.n.machine.Waits() }
func (l *locking) Cancelled()        { l.n.step(lock.Close{Client: l.ID}) }

func (n *Part) mayLock(q Hold) *core.Fault {
	switch {
	case !n.view.Self().Joined:
		return core.Faultf(core.CodeNoQuorum, "this node is not in a cluster yet")
	case len(n.view.Ledger().Members()) > 0 && n.view.Ledger().Features() < core.FeaturesLocks:
		return core.Faultf(core.CodeBusy, "not every member's hb supports locks yet").WithHint("hb status names the members that run an older hb")
	case q.Service.GetNeedsReady() && n.view.Ledger().Features() < core.FeaturesServices:
		return olderMembers("a lock for ready waiters only")
	case !q.Leader && strings.HasPrefix(q.Name, lock.Reserved):
		return core.Faultf(core.CodeUsage, "lock %q: names that begin with %s are reserved for hb", q.Name, lock.Reserved)
	case q.Leader && !q.Wait && n.view.Leader().ID == 0: // it is not so that another leads
		return n.commit.NoQuorum()
	}
	return nil
}

// endLock ends a session for its client, who waits until nobody thinks any more
// that it has the lock.
func (n *Part) endLock(id uint64, q End) {
	n.step(lock.Ended{Session: q.Session})
	release := lock.Release(q.Session, n.view.ID())
	if n.view.Ledger().Features() >= core.FeaturesServices {
		release.GetReleaseLock().Reason = q.Reason
	}
	n.commit.Propose(release, func(a commit.Result) { // also when the client has gone
		if f := a.Err(); f != nil {
			n.clients.Reply(id, f)
			return
		}
		n.clients.Reply(id, nil)
	})
}

// Hold is answered by LockViews, each time that the lock is held longer
// than was told before, until the client goes, or a fault says that it has the
// lock no more or cannot have it. With Wait it queues behind those that have
// the lock, else they make it CodeNo. With Leader it is not about a named lock:
// it is held while this node leads. The same session again is the same wish. Lease is
// how long the lock outlives this machine; 0: core.Lease.
// A Remote client must send Renew. Service is nil for a plain command.
type Hold struct {
	request
	Service *wire.LockService
	Remote  bool
	Lease   time.Duration
	Session ledger.LockSession
	Name    string
	Wait    bool
	Leader  bool
}

// End is answered by an empty Last once the session has ended for all.
type End struct {
	request
	Session ledger.LockSession
	Reason  string // for the events
}

// View is how a client stands to its lock: it waits, or has it until an
// instant of this machine, unless it is told a later one.
type View struct {
	Held  bool
	Fence core.Fence
	Until core.Instant
	Left  time.Duration // until Until, when this was said
	Yield string        // why the holder is asked to release the lock; only for Renew
}
