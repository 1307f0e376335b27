package locktable

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/wire"
)

// store grants l, which must be a copy, to all sessions that may hold it now, and puts it into the
// table. Every change ends here, so no session waits that could hold its lock.
func (t *Table) store(u *update, l *wire.Lock) {
	// A move lapses when its target stops waiting or being ready, so that it cannot surprise anybody later.
	if target := l.Move.GetNode(); !mayMoveTo(l, target, l.Move.GetForce()) || !movesTo(l, target) {
		l.Move = nil
	}
	if Holder(l) == nil {
		u.grantToSuccessor(l)
	}
	// Sharers come second, because the choice of a successor reorders the queue.
	u.grantToSharers(l)

	u.Modified = true
	i, found := t.search(l.Name)
	needed := len(l.Sessions) > 0 || l.Succession != nil
	switch {
	case needed && found:
		t.locks[i] = l
	case needed:
		t.locks = slices.Insert(t.locks, i, l)
	case found:
		t.locks = slices.Delete(t.locks, i, i+1)
	}
}

// grantToSuccessor grants a lock that nobody holds, if a waiter may take it over.
func (u *update) grantToSuccessor(l *wire.Lock) {
	i := successor(l, u.released)
	if i < 0 {
		return
	}
	s := l.Sessions[i]
	l.Sessions = slices.Insert(slices.Delete(l.Sessions, i, i+1), 0, s)
	u.grant(s)
	s.Moved = movesTo(l, s.Node) // reads the move and the readiness, which are reset next
	l.Move = nil
	if l.Succession != nil || startsSuccession(l) {
		l.Succession = &wire.Succession{Last: s.Node} // nobody has the new holder's data yet
	}
	if s.Service == nil {
		return
	}
	detail := "on " + u.NameOf(core.NodeID(s.Node))
	if len(s.Service.Addresses) > 0 {
		detail += ", with " + strings.Join(s.Service.Addresses, ", ")
	}
	u.emit(EventAcquired, l, detail)
}

// startsSuccession reports whether a session of an ordinary user asks for a succession, and is no stranger
// to the lock's holder. Such a request has no effect while another user holds the lock, so it is checked at each grant.
func startsSuccession(l *wire.Lock) bool {
	return slices.ContainsFunc(WithoutStrangers(l), func(s *wire.LockSession) bool { return s.OwnersOnly && s.Service.GetNeedsReady() })
}

// grantToSharers grants a lock to the waiters that share it with its holders. None of them passes
// another waiter, which could otherwise starve.
func (u *update) grantToSharers(l *wire.Lock) {
	for i, s := range l.Sessions {
		if s.Fence != 0 {
			continue
		}
		if i == 0 || !mayHold(l, i) {
			return
		}
		u.grant(s)
	}
}

func (u *update) grant(s *wire.LockSession) {
	s.Fence = uint64(u.Fence)
	s.SinceNanos = u.Wall
	u.Sessions = append(u.Sessions, SessionID(s.Session))
}

// mayHold reports whether all sessions before the ith hold the lock, and share it with that one.
func mayHold(l *wire.Lock, i int) bool {
	s := l.Sessions[i]
	for _, ahead := range l.Sessions[:i] {
		shares := ahead.Shared && s.Shared && ahead.Node == s.Node
		if ahead.Fence == 0 || !shares {
			return false
		}
	}
	return true
}

// successor returns the index of the waiter that gets a lock which nobody holds, or -1. The target
// of a move comes first, then the first waiter that is ready, and then the last holder.
// The argument released is the session that has just released the lock, or nil if there is none.
func successor(l *wire.Lock, released *wire.LockSession) int {
	// Moves and readiness name members, but are meant for the holder's standbys there. So strangers
	// come last, unless the queue alone decides.
	if l.Move != nil || l.Succession != nil {
		if i := firstQualified(l, released, movesTo); i >= 0 {
			return i
		}
		if i := firstQualified(l, nil, movesTo); i >= 0 { // an administrator has forced the move
			return i
		}
		if i := firstQualified(l, released, mayTakeOver, heldLast); i >= 0 {
			return i
		}
	}
	return firstQualified(l, nil, mayTakeOver, heldLast)
}

// firstQualified applies each test in turn to the members of the lock's sessions, and returns the index of
// the first session that passes, or -1. Unless holder is nil, it skips the sessions that are strangers to holder.
func firstQualified(l *wire.Lock, holder *wire.LockSession, tests ...func(*wire.Lock, uint64) bool) int {
	for _, qualifies := range tests {
		for i, s := range l.Sessions {
			if !IsStranger(s, holder) && qualifies(l, s.Node) {
				return i
			}
		}
	}
	return -1
}

// movesTo reports whether a move names a member, and may be carried out.
func movesTo(l *wire.Lock, node uint64) bool {
	if l.Move == nil || l.Move.Node != node {
		return false
	}
	return l.Move.Force || mayTakeOver(l, node)
}

// mayTakeOver reports whether a member is ready for a lock, or need not be.
func mayTakeOver(l *wire.Lock, node uint64) bool {
	return l.Succession.GetLast() == 0 || slices.Contains(l.Succession.Ready, node)
}

func heldLast(l *wire.Lock, node uint64) bool { return node == l.Succession.GetLast() }

// waitsOn reports whether a lock has a waiter on a member.
func waitsOn(l *wire.Lock, node uint64) bool {
	return slices.ContainsFunc(l.Sessions, func(s *wire.LockSession) bool { return s.Node == node && s.Fence == 0 })
}

// hasStandbyOn reports whether a lock has a waiter on a member that is no stranger to its holder.
func hasStandbyOn(l *wire.Lock, node uint64) bool {
	holder := Holder(l)
	return slices.ContainsFunc(l.Sessions, func(s *wire.LockSession) bool {
		return s.Node == node && s.Fence == 0 && !IsStranger(s, holder)
	})
}

// mayMoveTo reports whether a member has a waiter for a move. Only a forced move goes to a stranger.
func mayMoveTo(l *wire.Lock, node uint64, force bool) bool {
	if force {
		return waitsOn(l, node)
	}
	return hasStandbyOn(l, node)
}
