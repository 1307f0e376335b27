package rolling

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/locktable"
	"hb/core/wire"
)

// settleFor is how long a member must have waited for a lock again, after its turn, before
// the holder has its turn. It also outlasts readiness that was reported before the turn.
const settleFor = 10 * time.Second

// watchWaiters notes since when the sessions of services have been there outside a turn.
func (m *Machine) watchWaiters(now core.Instant) {
	l, since := m.opt.Ledger(), map[string]core.Instant{}
	for _, lock := range l.Locks().All() {
		for _, x := range lock.Sessions {
			if row, known := l.Directory().Member(core.NodeID(x.Node)); x.Service != nil && known && !m.inTurn(row) {
				at, seen := m.settling[string(x.Session)]
				if !seen {
					at = now
				}
				since[string(x.Session)] = at
			}
		}
	}
	m.settling = since
}

// serviceObjection says why a service on a member cannot do without it now; empty: none.
func (m *Machine) serviceObjection(now core.Instant, task core.TaskID, node core.NodeID) string {
	l := m.opt.Ledger()
	for _, lock := range l.Locks().All() {
		sessions := locktable.WithoutStrangers(lock)
		if !slices.ContainsFunc(sessions, func(x *wire.LockSession) bool { return x.Node == uint64(node) && x.Service != nil }) {
			continue
		}
		var others []uint64
		if bytes.Equal(lock.ExpectedBy, task[:]) {
			others = slices.Clone(lock.Expected)
		}
		returning := len(others)
		for _, x := range sessions {
			others = append(others, x.Node)
		}
		for i, other := range others {
			row, known := l.Directory().Member(core.NodeID(other))
			why := ""
			switch {
			case other == uint64(node) || !known || row.State == directory.Left:
			case m.inTurn(row) || now < m.flying[core.NodeID(other)]:
				why = "has its turn"
			case locktable.Holder(lock).GetNode() == uint64(node):
				why = m.standbyObjection(now, lock, other, i < returning)
			}
			if why != "" {
				return fmt.Sprintf("%s is needed for the lock %s, since %s %s", nameOf(l, node), lock.Name, row.Row.Name, why)
			}
		}
	}
	return ""
}

// standbyObjection says why a member could not take a lock over now; empty: it could.
func (m *Machine) standbyObjection(now core.Instant, lock *wire.Lock, node uint64, hadTurn bool) string {
	sessions := locktable.WithoutStrangers(lock)
	i := slices.IndexFunc(sessions, func(x *wire.LockSession) bool { return x.Node == node && x.Service != nil })
	switch {
	case i < 0 && hadTurn:
		return "does not wait for it again yet"
	case i < 0:
	case lock.Succession != nil && !slices.Contains(lock.Succession.Ready, node):
		return "is not ready to take it over"
	case hadTurn && now.Sub(m.settling[string(sessions[i].Session)]) < settleFor:
		return fmt.Sprintf("has been back for less than %v", settleFor)
	}
	return ""
}
