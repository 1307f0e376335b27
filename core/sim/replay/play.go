package replay

import (
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// Play applies the steps in order, and calls visit after each. It stops at the first error.
func (l Log) Play(visit func(step int, r Result) error) error {
	s, err := l.decode(l.Start)
	if err != nil {
		return fmt.Errorf("seed %d: %w", l.Seed, err)
	}
	for i, step := range l.Steps {
		var r Result
		if step.Restore != nil {
			s, err = l.restore(s, *step.Restore)
		} else {
			r.outcomes, err = applyEntry(s, step.Entry)
		}
		if err == nil {
			r.moved, r.hasMoved = s.TakeMoved()
			r.state = s.Encode()
			err = visit(i, r)
		}
		if err != nil {
			return fmt.Errorf("seed %d, step %d: %w", l.Seed, i, err)
		}
	}
	return nil
}

// Verify returns an error for the first step whose state or outcomes differ from the recorded ones.
// The wording may differ.
func (l Log) Verify() error {
	return l.Play(func(step int, r Result) error {
		got := r.Hashes()
		want := l.Steps[step].Want
		switch {
		case got.State != want.State:
			return fmt.Errorf("the state has the hash %x, want %x", got.State, want.State)
		case got.Outcomes != want.Outcomes:
			return fmt.Errorf("the outcomes have the hash %x, want %x", got.Outcomes, want.Outcomes)
		}
		return nil
	})
}

func applyEntry(s *ledger.State, data []byte) ([]ledger.Outcome, error) {
	entry, err := wire.DecodeEntry(data)
	if err != nil {
		return nil, err
	}
	if err := ledger.Understood(entry); err != nil {
		return nil, err
	}
	return s.Apply(s.Applied()+1, entry), nil
}

// restore decodes the state twice, as in real life: the command reads a backup, and the node
// reads what the command has written.
func (l Log) restore(s *ledger.State, r Restore) (*ledger.State, error) {
	s, err := l.decode(s.Encode())
	if err != nil {
		return nil, err
	}
	r.Apply(s)
	return l.decode(s.Encode())
}

func (l Log) decode(data []byte) (*ledger.State, error) {
	s, err := ledger.Decode(data)
	if err != nil {
		return nil, err
	}
	s.Shrink(l.Bounds)
	return s, nil
}

// Apply makes s the first state of a new epoch.
func (r Restore) Apply(s *ledger.State) {
	if r.Paused {
		s.Pause()
	}
	s.Begin(s.Epoch().Next(1), s.Applied()+1000, r.Leader, core.RaftID(1<<32+s.Applied()))
	if r.GoesBack {
		s.PauseFully()
	}
	ledger.Abandon(s)
	s.EndMayHaveRun(r.Now)
	if r.GoesBack {
		s.EndWhatCannotRun()
	}
}
