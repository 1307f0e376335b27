package supervise

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"hb/core"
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

func TestASignalReplacesSIGTERMButNotTheKillOfALease(t *testing.T) {
	second := core.Instant(time.Second)
	for until, want := range map[core.Instant][]Effect{
		0:          {Signal{1, syscall.SIGUSR1}, Kill{1, syscall.SIGKILL}},
		5 * second: {Kill{1, syscall.SIGKILL}},
	} {
		m := New(0, Options{Linger: Forever})
		m.Step(0, Came{})
		exec := &wire.RunnerExec{Fence: 1, Signal: int32(syscall.SIGUSR1), LimitNanos: int64(time.Minute), Until: int64(until)}
		m.Step(0, Order{&wire.ToRunner_Exec{Exec: exec}})
		m.Step(0, Forked{&wire.Started{Fence: 1}})
		var got []Effect
		for len(got) < len(want) {
			for _, effect := range m.Step(m.Next(), Tick{}) {
				if _, isAnswer := effect.(Answer); !isAnswer {
					got = append(got, effect)
				}
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with a lease until %v: got %v, want %v", until, got, want)
		}
	}
}

func TestTheResultHasAGraceThatAStopHasCut(t *testing.T) {
	for cancelled, want := range map[bool]time.Duration{false: 30 * time.Second, true: 40 * time.Second} {
		m := New(0, Options{Linger: Forever})
		m.Step(0, Order{&wire.ToRunner_Exec{Exec: &wire.RunnerExec{Fence: 1, GraceNanos: int64(time.Hour)}}})
		m.Step(0, Forked{&wire.Started{Fence: 1}})
		if cancelled {
			m.Step(0, Order{&wire.ToRunner_Terminate{Terminate: &wire.RunnerTerminate{Fence: 1, MayExtend: true}}})
		}
		now := core.Instant(10 * time.Second)
		m.Step(now, Stop{})
		var got time.Duration
		for _, effect := range m.Step(now, Ended{Fence: 1, Result: &wire.Result{}}) {
			if answer, ok := effect.(Answer); ok {
				got = time.Duration(answer.Body.(*wire.FromRunner_Ended).Ended.Result.GraceNanos)
			}
		}
		if got != want {
			t.Errorf("cancelled 10 s earlier %t: got %v, want %v", cancelled, got, want)
		}
	}
}
