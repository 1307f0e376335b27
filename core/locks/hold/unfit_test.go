package hold

import (
	"slices"
	"testing"
)

func TestAServiceWhoseCheckFailsSaysSo(t *testing.T) {
	b := newBench(t, Options{Address: "10.0.0.9", Checks: Checks{Health: "probe"}, Service: true, Wait: true})
	effects := b.m.Step(b.now, Exited{Role: Check, Failure: "exit 1"})
	if want := (Unfit{Reason: "the check probe fails"}); !slices.Contains(effects, Effect(want)) {
		t.Errorf("the effects are %#v, want %#v among them", effects, want)
	}
}
