package locktable

import (
	"fmt"

	"hb/core"
	"hb/core/wire"
)

// Save adds the locks to a snapshot.
func (v *View) Save(snapshot *wire.Ledger) {
	snapshot.Locks = v.All()
}

// Load fills an empty table from a snapshot. It refuses only what would break a lookup.
func (t *Table) Load(snapshot *wire.Ledger) error {
	for i, l := range snapshot.Locks {
		if i > 0 && t.locks[i-1].Name >= l.Name {
			return fmt.Errorf("lock %q is out of order", l.Name)
		}
		t.locks = append(t.locks, l)
		for _, s := range l.Sessions {
			if len(s.Session) != len(SessionID{}) {
				return fmt.Errorf("lock %q has a session of %d bytes", l.Name, len(s.Session))
			}
			t.sessions[SessionID(s.Session)] = l.Name
		}
	}
	return nil
}

// Check returns an error unless the invariants of the fields hold at the applied index.
func (v *View) Check(applied uint64) error {
	sessions := 0
	previous := ""
	for _, l := range v.locks {
		if l.Name <= previous {
			return fmt.Errorf("lock %q is out of order", l.Name)
		}
		if err := v.checkLock(l, applied); err != nil {
			return err
		}
		previous = l.Name
		sessions += len(l.Sessions)
	}
	if sessions != len(v.sessions) {
		return fmt.Errorf("%d sessions are in locks, %d in the index", sessions, len(v.sessions))
	}
	return nil
}

func (v *View) checkLock(l *wire.Lock, applied uint64) error {
	held := Holder(l) != nil
	reserved := l.Succession != nil && successor(l, nil) < 0
	if !held && !reserved {
		return fmt.Errorf("lock %q is held by nobody", l.Name)
	}
	for i, s := range l.Sessions {
		shouldHold := held && mayHold(l, i)
		switch index := core.Fence(s.Fence).Index(); {
		case s.Node == 0 || v.sessions[SessionID(s.Session)] != l.Name:
			return fmt.Errorf("lock %q has a session %x that the index does not know", l.Name, s.Session)
		case (s.Fence != 0) != shouldHold:
			return fmt.Errorf("lock %q: session %x has fence %d behind %d others", l.Name, s.Session, s.Fence, i)
		case index > applied:
			return fmt.Errorf("lock %q speaks of index %d, applied is %d", l.Name, index, applied)
		}
	}
	return nil
}
