package ledger

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

func TestSkipDownExcusesNoMachineThatLacksOnlyTheCheck(t *testing.T) {
	s := &State{features: core.FeaturesRollouts}
	spec := &wire.Spec{Name: "x", Argv: []string{"x"}, All: true, SkipDown: true, Turns: &wire.Turns{Undrained: true, Check: []string{"well"}, Named: true}}
	for name, c := range map[string]struct {
		m    *wire.Agreed
		want bool
	}{
		"healthy":          {&wire.Agreed{State: directory.Up, Offer: &wire.Offer{Free: true}}, false},
		"down":             {&wire.Agreed{State: directory.Down, Offer: &wire.Offer{Free: true}}, true},
		"drained":          {&wire.Agreed{State: directory.Up, Drained: true, Offer: &wire.Offer{Free: true}}, true},
		"without commands": {&wire.Agreed{State: directory.Up, Offer: &wire.Offer{}}, true},
	} {
		c.m.Row = &wire.Row{Id: 1, Name: "a", Features: uint32(core.FeaturesNow)}
		missing := &wire.Missing{NoCheck: s.lacksOnlyCheck(spec, c.m)}
		if got := isExcused(&wire.Task{Spec: spec}, missing); got != c.want {
			t.Errorf("%s: excused = %t, want %t", name, got, c.want)
		}
	}
	spec.Pool = "spot"
	spec.Turns.Named = false
	older := &wire.Agreed{State: directory.Up, Offer: &wire.Offer{Free: true}, Row: &wire.Row{Pool: "spot", Features: uint32(core.FeaturesRollouts - 1)}}
	if !s.lacksOnlyCheck(spec, older) {
		t.Error("a worker that is too old for the check is excused")
	}
}
