package node

import (
	"fmt"
	"strings"

	"hb/core"
	"hb/core/locks/lock"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// lockStep tells the locks something and carries out what they want.
func (n *Node) lockStep(ev lock.Event) { n.lockings.Do(n.now, ev) }

// carryLock carries out one effect of the locks.
func (n *Node) carryLock(f lock.Effect) {
	switch f := f.(type) {
	case lock.Acquire:
		n.keepSession(f.Session)
		for w := range requests.Waiting[*locking](n.clients) {
			if w.session == f.Session {
				n.commit.WithUser(w.ID, f.Command)
			}
		}
		n.commit.Propose(f.Command, func(a commit.Result) {
			n.lockStep(lock.Answered{Session: f.Session, Fence: a.Fence, Fault: a.Err()})
		})
	case lock.End:
		n.commit.Propose(f.Command, func(commit.Result) {}) // what the log does not take ends with its lease
	case lock.AskLease:
		ask := &wire.LeaseAsk{Id: f.ID, Locks: f.Sessions, Ready: f.Ready}
		n.toLeader(&wire.Envelope{Body: &wire.Envelope_LeaseAsk{LeaseAsk: ask}}, func() { n.leaseAsked(n.self.ID, ask) })
	case lock.Waiting:
		n.clients.Stream(f.Client, LockView{})
	case lock.Held:
		n.clients.Stream(f.Client, LockView{Held: true, Fence: f.Fence, Until: f.Until, Left: f.Until.Sub(n.now)})
	case lock.Lost:
		n.clients.Reply(f.Client, f.Fault)
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// keepSession takes back this node's wishes to end a session whose client has come back.
// Sent once more, as nobody has answered, such a wish could reach the log behind the new one
// to have the lock, and another would get it while the client believes to have it.
func (n *Node) keepSession(id lock.Session) {
	n.commit.Withdraw(func(c *wire.Command) bool {
		end := c.GetReleaseLock()
		return end != nil && lock.Session(end.Session) == id
	}, core.Faultf(core.CodeNo, "the client of this session has come back"))
}

// holdLock begins what a client has of a lock, or goes on with it.
func (n *Node) holdLock(id uint64, q HoldLock) {
	if f := n.mayLock(q); f != nil {
		n.clients.Reply(id, f)
		return
	}
	n.clients.Wait(&locking{Pending: requests.Pending{ID: id}, n: n, session: q.Session})
	open := lock.Open{Client: id, Session: q.Session, Name: q.Name, Wait: q.Wait, Leader: q.Leader, Lease: q.Lease, Remote: q.Remote}
	if n.ledger.Features() >= core.FeaturesServices {
		open.Service = q.Service
	}
	if n.ledger.Features() < core.FeaturesShortLease {
		open.Lease = 0 // members that lead next know no other
	}
	n.lockStep(open)
}

// locking is one client of the locks, which know when it has something to hear.
type locking struct {
	requests.Pending
	n       *Node
	session lock.Session
}

func (*locking) Serve() core.Instant { return core.Never }
func (l *locking) NeedsLog() bool    { return l.n.locks.Waits() }
func (l *locking) Cancelled()        { l.n.lockStep(lock.Close{Client: l.ID}) }

func (n *Node) mayLock(q HoldLock) *core.Fault {
	switch {
	case !n.self.Joined:
		return core.Faultf(core.CodeNoQuorum, "this node is not in a cluster yet")
	case len(n.ledger.Members()) > 0 && n.ledger.Features() < core.FeaturesLocks:
		return core.Faultf(core.CodeBusy, "not every member's hb supports locks yet").WithHint("hb status names the members that run an older hb")
	case q.Service.GetNeedsReady() && n.ledger.Features() < core.FeaturesServices:
		return olderMembers("a lock for ready waiters only")
	case !q.Leader && strings.HasPrefix(q.Name, lock.Reserved):
		return core.Faultf(core.CodeUsage, "lock %q: names that begin with %s are reserved for hb", q.Name, lock.Reserved)
	case q.Leader && !q.Wait && n.leader().ID == 0: // it is not so that another leads
		return n.noQuorum()
	}
	return nil
}

// endLock ends a session for its client, who waits until nobody thinks any more
// that it has the lock.
func (n *Node) endLock(id uint64, q EndLock) {
	n.lockStep(lock.Ended{Session: q.Session})
	release := lock.Release(q.Session, n.self.ID)
	if n.ledger.Features() >= core.FeaturesServices {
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
