package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

// inOrder returns a book with four members, and a task that names each of them singly.
func inOrder(t *testing.T) (*book, *wire.Spec) {
	b := bookAt(t, core.FeaturesNow)
	b.yes(upAt(3, "web3", uint32(core.FeaturesNow)))
	b.yes(upAt(4, "web4", uint32(core.FeaturesNow)))
	s := everywhere()
	s.Parallel = 1
	s.Among = []uint64{4, 3, 1, 2}
	s.Required = []uint64{1, 2, 3, 4}
	return b, s
}

// runQueued runs the queued elements of task 1 in order, and returns their number. The element on the member
// failing fails.
func (b *book) runQueued(failing uint64) (ran int) {
	for n := uint32(1); n <= b.task(1).Elements; n++ {
		e := b.kid(1, n)
		if e.Status != Queued {
			continue
		}
		result := exit(0)
		if e.Target == failing {
			result = exit(1)
		}
		b.run(1, n, e.Target, result)
		b.reload()
		ran++
	}
	return ran
}

func TestADeadMachineIsOneFailureAtItsTurn(t *testing.T) {
	for name, c := range map[string]struct {
		dead, failing uint64
		change        func(*wire.Spec)
		want          int
	}{
		"first":               {dead: 4, want: 0},
		"second":              {dead: 3, want: 1},
		"last":                {dead: 2, want: 3},
		"two at once":         {dead: 3, want: 1, change: func(s *wire.Spec) { s.Parallel = 2 }},
		"tolerated":           {dead: 4, want: 3, change: func(s *wire.Spec) { s.MaxFailures = 2 }},
		"before a failure":    {dead: 4, failing: 3, want: 1, change: func(s *wire.Spec) { s.MaxFailures = 2 }},
		"after a failure":     {dead: 1, failing: 4, want: 2, change: func(s *wire.Spec) { s.MaxFailures = 2 }},
		"without a limit":     {dead: 4, want: 3, change: func(s *wire.Spec) { s.MaxFailures = -1 }},
		"skipped":             {dead: 4, want: 3, change: func(s *wire.Spec) { s.SkipDown = true }},
		"selected by pattern": {dead: 4, want: 3, change: func(s *wire.Spec) { s.Required = []uint64{1} }},
	} {
		b, s := inOrder(t)
		if c.change != nil {
			c.change(s)
		}
		b.yes(down("silent", c.dead, 1))
		b.yes(submit(1, s))
		if got := b.runQueued(c.failing); got != c.want {
			t.Errorf("%s: it ran on %d machines, want %d", name, got, c.want)
		}
		if p := b.task(1); (p.Status == Failed) == s.SkipDown || len(p.Missing) != 1 {
			t.Errorf("%s: got %v, want one missing machine, which fails the task unless it is skipped", name, p)
		}
	}
}

func TestADrainedMachineStopsNoRun(t *testing.T) {
	b, s := inOrder(t)
	b.yes(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 4, On: true}}})
	b.yes(submit(1, s))
	if got := b.runQueued(0); got != 3 {
		t.Errorf("it ran on %d machines, want 3", got)
	}
}

func TestAMachineThatDoesNotAnswerAtItsTurnStopsTheRun(t *testing.T) {
	b, s := inOrder(t)
	b.yes(submit(1, s))
	b.yes(&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: b.kid(1, 1).Id, Reason: "silent", LeaveOut: true}}})
	if got := b.runQueued(0); got != 0 {
		t.Errorf("it ran on %d machines, want none", got)
	}
}

func TestAKeyIgnoresHowMachinesWereNamed(t *testing.T) {
	named := keyedOn(1, 2)
	named.Required = named.Among
	open := bookAt(t, core.FeaturesNow)
	open.yes(submit(1, keyedOn(1, 2)))
	open.yes(submit(10, named))
	moved := bookAt(t, core.FeaturesNow)
	moved.submitAndMove(keyedOn(1, 2))
	moved.yes(submit(10, named))
}
