package daemon

import (
	"fmt"
	"strings"
	"testing"

	"hb/core/node"
)

// aborting is a machine whose Step panics, and whose Abort returns last.
type aborting struct {
	*fake
	last []node.Effect
}

func newAborting(last ...node.Effect) aborting {
	return aborting{newFake(func(node.Event) []node.Effect { panic("planted") }), last}
}

func (m aborting) Abort(any) []node.Effect { return m.last }

func TestAnAbortedStepEndsWithItsStackTrace(t *testing.T) {
	l := &loop{machine: newAborting(node.Stop{})}
	effects := l.effectsOf(node.Tick{})
	if effects[0] != node.Effect(node.Stop{}) || !strings.Contains(fmt.Sprint(effects), "newAborting") {
		t.Errorf("got %v, want the Stop and a trace through newAborting", effects)
	}
}

func TestAPanicThatTheMachineCannotAbortGoesOn(t *testing.T) {
	for _, m := range []machine{newAborting(), newAborting().fake} {
		func() {
			defer func() {
				if value := recover(); value != "planted" {
					t.Errorf("%T: the loop panicked with %v, want planted", m, value)
				}
			}()
			(&loop{machine: m}).effectsOf(node.Tick{})
		}()
	}
}
