package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// The bounds of what a service says about itself.
const (
	MaxLockAddresses = 64
	MaxLockReason    = 512 // bytes
	maxAddressBytes  = 80
)

// The kinds of events about the locks of services. Their subject is the lock's name.
const (
	LockAcquired = "lock-acquired"
	LockReleased = "lock-released"
	LockLost     = "lock-lost" // of any lock whose lease has expired
	LockBlocked  = "lock-blocked"
)

// Holder returns the first session that holds a lock, or nil.
func Holder(l *wire.Lock) *wire.LockSession {
	if len(l.GetSessions()) == 0 || l.Sessions[0].Fence == 0 {
		return nil
	}
	return l.Sessions[0]
}

// HolderOf returns the first session that holds the lock of a name, or nil.
func HolderOf(s *State, name string) *wire.LockSession {
	if i, known := s.findLock(name); known {
		return Holder(s.locks[i])
	}
	return nil
}

// JudgeWant refuses a WantLock without a name, or with too long a text.
func JudgeWant(c *wire.WantLock) *wire.Verdict {
	if c.GetName() == "" || len(c.Name) > MaxLockName || len(c.Reason) > MaxLockReason {
		return refuse(core.CodeBadInput, "a lock needs a name of 1 to %d bytes, and a reason may have %d", MaxLockName, MaxLockReason)
	}
	return nil
}

// judgeService refuses a description of a service that is too long or contradictory.
func judgeService(c *wire.AcquireLock) *wire.Verdict {
	addresses := c.Service.GetAddresses()
	switch {
	case len(addresses) > MaxLockAddresses || slices.ContainsFunc(addresses, func(a string) bool { return len(a) > maxAddressBytes }):
		return refuse(core.CodeBadInput, "lock %q: at most %d addresses of %d bytes are allowed", c.Name, MaxLockAddresses, maxAddressBytes)
	case c.Service != nil && c.Shared:
		return refuse(core.CodeBadInput, "lock %q: a service cannot share its lock", c.Name)
	}
	return nil
}

// successor returns the index of the waiter that gets a lock which nobody holds, or -1.
func successor(l *wire.Lock) int {
	first := func(is func(node uint64) bool) int {
		return slices.IndexFunc(l.Sessions, func(x *wire.LockSession) bool { return is(x.Node) })
	}
	if i := first(func(node uint64) bool { return movesTo(l, node) }); i >= 0 {
		return i
	}
	if i := first(func(node uint64) bool { return mayTakeOver(l, node) }); i >= 0 {
		return i
	}
	return first(func(node uint64) bool { return node == l.Succession.GetLast() })
}

// mayTakeOver reports whether a member is ready for a lock, or need not be.
func mayTakeOver(l *wire.Lock, node uint64) bool {
	return l.Succession.GetLast() == 0 || slices.Contains(l.Succession.Ready, node)
}

func movesTo(l *wire.Lock, node uint64) bool {
	return l.Move != nil && l.Move.Node == node && (l.Move.Force || mayTakeOver(l, node))
}

func waitsOn(l *wire.Lock, node uint64) bool {
	return slices.ContainsFunc(l.Sessions, func(x *wire.LockSession) bool { return x.Node == node && x.Fence == 0 })
}

// passOn gives a lock that nobody holds to its successor, if there is one.
func (s *State) passOn(o *Outcome, l *wire.Lock) {
	i := successor(l)
	if i < 0 {
		return
	}
	x := l.Sessions[i]
	l.Sessions = slices.Insert(slices.Delete(l.Sessions, i, i+1), 0, x)
	x.Fence, x.SinceNanos, x.Moved, l.Move = uint64(o.Fence), s.wall, movesTo(l, x.Node), nil
	o.Sessions = append(o.Sessions, LockSession(x.Session))
	if l.Succession != nil {
		l.Succession = &wire.Succession{Last: x.Node} // readiness is for one holder only
	}
	if x.Service != nil {
		detail := "on " + s.nameOf(core.NodeID(x.Node))
		if len(x.Service.Addresses) > 0 {
			detail += ", with " + strings.Join(x.Service.Addresses, ", ")
		}
		o.Events = append(o.Events, Event{LockAcquired, l.Name, detail})
	}
}

// tenureEnded emits the event for a holder's session that ends.
func (s *State) tenureEnded(o *Outcome, l *wire.Lock, x *wire.LockSession, c *wire.ReleaseLock) {
	on := "on " + s.nameOf(core.NodeID(x.Node))
	switch {
	case s.features < core.FeaturesServices:
	case l.Name == RestoreLock:
		o.Events = append(o.Events, Event{LockReleased, l.Name, "all leases from before the restore or recovery are over"})
	case c.Lost:
		o.Events = append(o.Events, Event{LockLost, l.Name, on + ": the lease has expired"})
	case x.Service != nil:
		reason := strings.ToValidUTF8(c.Reason[:min(len(c.Reason), MaxLockReason)], "")
		o.Events = append(o.Events, Event{LockReleased, l.Name, on + ": " + cmp.Or(reason, "its client has gone")})
	}
}

// Reserved says for whom a lock that nobody holds is kept.
func (s *State) Reserved(l *wire.Lock) string {
	var names []string
	for _, node := range append(slices.Clone(l.Succession.GetReady()), l.Succession.GetLast()) {
		if name := s.nameOf(core.NodeID(node)); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return fmt.Sprintf("only %s may hold it next", strings.Join(names, " or "))
}

// setLockReady adds a member to those that are ready, or removes it, while the tenure
// lasts that the leader saw. Afterwards the list is frozen.
func (s *State) setLockReady(o *Outcome, c *wire.SetLockReady) {
	i, known := s.findLock(c.GetName())
	if !known || s.locks[i].Succession == nil || c.Fence == 0 || Holder(s.locks[i]).GetFence() != c.Fence {
		o.Verdict = refuse(core.CodeNo, "lock %q is not held under fence %d", c.GetName(), c.GetFence())
		return
	}
	l := proto.CloneOf(s.locks[i])
	if dropReady(l, c.Node); c.Ready && waitsOn(l, c.Node) {
		l.Succession.Ready = append(l.Succession.Ready, c.Node)
	}
	s.keepLock(o, l)
}

func dropReady(l *wire.Lock, node uint64) {
	l.Succession.Ready = slices.DeleteFunc(l.Succession.Ready, func(n uint64) bool { return n == node })
}

// moveLock names a lock's next holder. The present one keeps the lock until it has stopped.
func (s *State) moveLock(o *Outcome, c *wire.MoveLock) {
	i, known := s.findLock(c.GetName())
	if s.features < core.FeaturesServices || !known {
		o.Verdict = refuse(core.CodeUnheard, "there is no lock %q", c.GetName())
		return
	}
	l, name := proto.CloneOf(s.locks[i]), s.nameOf(core.NodeID(c.Node))
	switch {
	case c.Forget && len(l.Sessions) > 0:
		o.Verdict = refuse(core.CodeBusy, "lock %q is in use on %s", l.Name, s.nameOf(core.NodeID(l.Sessions[0].Node)))
	case c.Forget:
		l.Succession = nil
	case c.Node != 0 && Holder(l).GetNode() == c.Node:
		l.Move = nil
	case !waitsOn(l, c.Node):
		o.Verdict = refuse(core.CodeNo, "nobody on %s waits for lock %q", name, l.Name)
	case !c.Force && !mayTakeOver(l, c.Node):
		o.Verdict = refuse(core.CodeNo, "%s is not ready to take over lock %q, and may lack data", name, l.Name)
	default:
		l.Move = &wire.MoveLock{Node: c.Node, Force: c.Force}
	}
	if o.Verdict == nil {
		s.keepLock(o, l)
	}
}

// moveText says what an administrator has done to a lock.
func (s *State) moveText(c *wire.MoveLock) string {
	switch {
	case c.Forget:
		return "lock forgotten"
	case c.Force:
		return "lock forced to " + s.nameOf(core.NodeID(c.Node))
	}
	return "lock moved to " + s.nameOf(core.NodeID(c.Node))
}
