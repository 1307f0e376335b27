package runner

import (
	"testing"

	"hb/core/wire"
)

func TestAStopOrAClosedGrantCutsTheGraceOfAKillShort(t *testing.T) {
	for _, second := range []Event{Stopping{}, Killed{&wire.Kill{Fence: 1}}} {
		b := newBench(t, 1)
		b.running(1)
		var mayExtend []bool
		for _, event := range []Event{kill(1, 1), second, kill(1, 1)} {
			for _, effect := range b.do(event) {
				order, _ := effect.(Order)
				if o, ok := order.Body.(*wire.ToRunner_Terminate); ok {
					mayExtend = append(mayExtend, o.Terminate.MayExtend)
				}
			}
		}
		if len(mayExtend) != 2 || !mayExtend[0] || mayExtend[1] {
			t.Errorf("with %T the orders may extend the grace: %v, want [true false]", second, mayExtend)
		}
	}
}
