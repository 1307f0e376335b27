package node

import (
	"fmt"
	"strings"

	"hb/core"
	"hb/core/locks/lock"
	"hb/core/wire"
)

// lockStep tells the locks something and carries out what they want.
func (n *Node) lockStep(ev lock.Event) { n.lockings.do(n.now, ev) }

// carryLock carries out one effect of the locks.
func (n *Node) carryLock(f lock.Effect) {
	switch f := f.(type) {
	case lock.Acquire:
		n.keepSession(f.Session)
		for w := range waitersOf[*locking](n) {
			if w.session == f.Session {
				n.signed(w.id, f.Command)
			}
		}
		n.propose(f.Command, func(a answer) {
			n.lockStep(lock.Answered{Session: f.Session, Fence: a.fence, Fault: answerFault(a)})
		})
	case lock.End:
		n.propose(f.Command, func(answer) {}) // what the log does not take ends with its lease
	case lock.AskLease:
		ask := &wire.LeaseAsk{Id: f.ID, Locks: f.Sessions, Ready: f.Ready}
		n.toLeader(&wire.Envelope{Body: &wire.Envelope_LeaseAsk{LeaseAsk: ask}}, func() { n.leaseAsked(n.self.id, ask) })
	case lock.Waiting:
		n.reply(f.Client, LockView{}, false)
	case lock.Held:
		n.reply(f.Client, LockView{Held: true, Fence: f.Fence, Until: f.Until, Left: f.Until.Sub(n.now)}, false)
	case lock.Lost:
		n.reply(f.Client, f.Fault, true)
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// keepSession takes back this node's wishes to end a session whose client has come back.
// Sent once more, as nobody has answered, such a wish could reach the log behind the new one
// to have the lock, and another would get it while the client believes to have it.
func (n *Node) keepSession(id lock.Session) {
	for _, pr := range n.proposals.order {
		end := pr.command.GetReleaseLock()
		if _, open := n.proposals.open[pr.command.Id]; open && end != nil && lock.Session(end.Session) == id {
			delete(n.proposals.open, pr.command.Id)
			pr.done(answer{verdict: wire.VerdictOf(core.Faultf(core.CodeNo, "the client of this session has come back"))})
		}
	}
}

// holdLock begins what a client has of a lock, or goes on with it.
func (n *Node) holdLock(id uint64, q HoldLock) {
	if f := n.mayLock(q); f != nil {
		n.reply(id, f, true)
		return
	}
	n.wait(&locking{pending{id}, q.Session})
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
	pending
	session lock.Session
}

func (*locking) serve(*Node) core.Instant { return core.Never }
func (*locking) follows(n *Node) bool     { return n.locks.Waits() }
func (l *locking) gone(n *Node)           { n.lockStep(lock.Close{Client: l.id}) }

func (n *Node) mayLock(q HoldLock) *core.Fault {
	switch {
	case !n.self.joined:
		return core.Faultf(core.CodeNoQuorum, "this node is not in a cluster yet")
	case len(n.ledger.Members()) > 0 && n.ledger.Features() < core.FeaturesLocks:
		return core.Faultf(core.CodeBusy, "not every member's hb supports locks yet").WithHint("hb status names the members that run an older hb")
	case q.Service.GetNeedsReady() && n.ledger.Features() < core.FeaturesServices:
		return olderMembers("a lock for ready waiters only")
	case !q.Leader && strings.HasPrefix(q.Name, lock.Reserved):
		return core.Faultf(core.CodeUsage, "lock %q: names that begin with %s are reserved for hb", q.Name, lock.Reserved)
	case q.Leader && !q.Wait && n.leader().id == 0: // it is not so that another leads
		return n.noQuorum()
	}
	return nil
}

// endLock ends a session for its client, who waits until nobody thinks any more
// that it has the lock.
func (n *Node) endLock(id uint64, q EndLock) {
	n.lockStep(lock.Ended{Session: q.Session})
	release := lock.Release(q.Session, n.self.id)
	if n.ledger.Features() >= core.FeaturesServices {
		release.GetReleaseLock().Reason = q.Reason
	}
	n.propose(release, func(a answer) { // also when the client has gone
		if f := answerFault(a); f != nil {
			n.reply(id, f, true)
			return
		}
		n.reply(id, nil, true)
	})
}

// lockText says in words what a command does about a lock.
func (n *Node) lockText(c *wire.Command) string {
	switch b := c.Body.(type) {
	case *wire.Command_AcquireLock:
		return fmt.Sprintf("lock %s for session %x, behind %s", b.AcquireLock.Name, b.AcquireLock.Session, n.nameOf(core.NodeID(b.AcquireLock.Node)))
	case *wire.Command_SetLockReady:
		return fmt.Sprintf("lock %s: %s is ready: %v", b.SetLockReady.Name, n.nameOf(core.NodeID(b.SetLockReady.Node)), b.SetLockReady.Ready)
	case *wire.Command_MoveLock:
		if b.MoveLock.Forget {
			return "forget lock " + b.MoveLock.Name
		}
		return fmt.Sprintf("move lock %s to %s", b.MoveLock.Name, n.nameOf(core.NodeID(b.MoveLock.Node)))
	case *wire.Command_ReleaseLock:
		if b.ReleaseLock.Lost {
			return fmt.Sprintf("unlock session %x, whose lease is over", b.ReleaseLock.Session)
		}
		return fmt.Sprintf("unlock session %x", b.ReleaseLock.Session)
	}
	return ""
}
