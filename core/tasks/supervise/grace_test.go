package supervise

import (
	"testing"
	"time"

	"hb/core/wire"
)

func TestAnAttemptHasItsOwnGrace(t *testing.T) {
	cancel := Order{&wire.ToRunner_Terminate{Terminate: &wire.RunnerTerminate{Fence: 1, GraceNanos: int64(5 * time.Second), MayExtend: true}}}
	for name, tt := range map[string]struct {
		lease time.Duration
		then  []Event // a second after the start; without any, it has reached its time limit
		want  time.Duration
	}{
		"time limit": {want: 2 * time.Minute},
		"cancel":     {then: []Event{cancel}, want: 2 * time.Minute},
		"stop":       {then: []Event{cancel, terminate(1, 30*time.Second)}, want: 30 * time.Second},
		"lost lease": {lease: 10 * time.Second, want: 9 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, Forever)
			e := &wire.RunnerExec{Fence: 1, GraceNanos: int64(2 * time.Minute)}
			if tt.then == nil {
				e.LimitNanos = int64(time.Second)
			}
			if tt.lease > 0 {
				e.Until = int64(b.now.Add(tt.lease))
			}
			b.running(e)
			b.after(time.Second - tellAfter)
			for _, event := range tt.then {
				b.do(event)
			}
			b.after(tt.want - 1)
			b.want("")
			b.after(1)
			b.want("KILL 1")
		})
	}
}
