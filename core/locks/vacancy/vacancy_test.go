package vacancy

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func TestAServiceThatRunsNowhereIsListedAfterHalfAMinute(t *testing.T) {
	unfit := &wire.WantLock{Name: "web", Node: 1}
	trying := &wire.WantLock{Name: "web", Node: 1, Tries: true}
	other, own, strangers := &wire.LockSession{Node: 2}, &wire.LockSession{Node: 1}, &wire.LockSession{Node: 1, User: "root"}
	var holder *wire.LockSession
	var now core.Instant
	table := New(func(string) *wire.LockSession { return holder })
	for _, phase := range []struct {
		what           string
		seconds        int
		holder         *wire.LockSession
		says           *wire.WantLock
		writes, listed bool
	}{
		{"another machine serves", 60, other, unfit, false, false},
		{"nobody does, briefly", 29, nil, unfit, true, false},
		{"nobody does for longer", 5, nil, unfit, true, true},
		{"the machine takes the lock", 1, own, nil, false, false},
		{"its command fails from then on", 40, own, trying, true, true},
		{"another machine takes over", 2, other, nil, false, true},
		{"it fails there, too", 10, other, &wire.WantLock{Name: "web", Node: 2, Tries: true}, true, true},
		{"the holder is another user's", 40, strangers, trying, false, false},
		{"nobody serves again", 40, nil, unfit, true, true},
		{"the client has stopped", 16, nil, nil, false, false},
	} {
		holder = phase.holder
		writes := false
		for range phase.seconds {
			now = now.Add(time.Second)
			table.Prune(now)
			if phase.says != nil && table.IsDue(now, phase.says, "") {
				table.Add(now, phase.says, "")
				writes = true
			}
		}
		if listed := len(table.List(now)) > 0; listed != phase.listed || writes != phase.writes {
			t.Errorf("%s: listed = %v, writes = %v; want %v and %v", phase.what, listed, writes, phase.listed, phase.writes)
		}
	}
}
