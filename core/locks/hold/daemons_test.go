package hold

import (
	"testing"
	"time"

	"hb/core"
)

func TestOnlyAServiceMayLeaveDaemonsUnderItsLockForAMinute(t *testing.T) {
	for wholeTree, want := range map[bool]core.Instant{false: 0, true: start.Add(time.Minute)} {
		m := New(Options{Command: "server", WholeTree: wholeTree})
		m.Step(start, Tick{})
		effects := m.Step(start, Granted{Fence: 1, Left: core.Lease})
		var got Start
		for _, f := range effects {
			if f, ok := f.(Start); ok {
				got = f
			}
		}
		if got != (Start{Role: Command, Fence: 1, DaemonsUntil: want}) {
			t.Errorf("WholeTree %t: got %+v, want a Start with daemons until %v", wholeTree, effects, want)
		}
	}
}
