package locks

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/locks/lock"
	"hb/core/node/commit"
	"hb/core/wire"
)

type (
	// Renew says that the client of a session is alive, and whether it is ready to
	// take over. It is answered by a View.
	Renew struct {
		request
		Session ledger.LockSession
		Ready   bool
	}

	// Move makes a member, by name or ID, the next holder of a lock: with Force
	// even if it is not ready. With Forget it drops what the log remembers of a lock that
	// is not in use. It is answered by an empty Last once the log has that.
	Move struct {
		request
		Name, To      string
		Force, Forget bool
	}
)

func (n *Part) renewLock(id uint64, q Renew) {
	n.step(lock.Heard{Session: q.Session, Ready: q.Ready})
	until, open := n.machine.Lease(q.Session)
	if !open {
		n.clients.Reply(id, core.Faultf(core.CodeUnheard, "no client of this node has the session %x open", q.Session))
		return
	}
	v := View{Until: until, Left: until.Sub(n.view.Now())}
	if l, x, known := n.view.Ledger().Lock(q.Session); known && n.machine.Told(q.Session) {
		if v.Held, v.Fence = true, core.Fence(x.Fence); l.Move != nil {
			v.Yield = "an administrator moves the lock to " + n.view.Name(core.NodeID(l.Move.Node))
		}
	}
	n.clients.Reply(id, v)
}

func (n *Part) moveLock(id uint64, q Move) {
	n.commit.ReadFor(id, func() {
		if n.view.Ledger().Features() < core.FeaturesServices {
			n.clients.Reply(id, olderMembers("moving a lock"))
			return
		}
		move := &wire.MoveLock{Name: q.Name, Force: q.Force, Forget: q.Forget}
		for _, m := range n.view.Ledger().Members() {
			if m.State != ledger.Left && (m.Row.Name == q.To || core.NodeID(m.Row.Id).String() == q.To) {
				move.Node = m.Row.Id
			}
		}
		if move.Node == 0 && !q.Forget {
			n.clients.Reply(id, core.Faultf(core.CodeUnheard, "there is no member %q", q.To).WithHint("hb members lists them"))
			return
		}
		n.commit.Propose(n.commit.WithUser(id, &wire.Command{Body: &wire.Command_MoveLock{MoveLock: move}}), func(a commit.Result) {
			if f := a.Err(); f != nil {
				n.clients.Reply(id, f)
				return
			}
			n.clients.Reply(id, nil)
		})
	})
}

func olderMembers(what string) *core.Fault {
	return core.Faultf(core.CodeBusy, "%s needs hb 0.3 on every member", what).WithHint("hb status names the members that run an older hb")
}

// List is answered by a ListView of what this node has applied.
type List struct{ request }

// ListView is all locks that somebody has, by name.
type ListView struct{ Locks []*wire.Lock }
