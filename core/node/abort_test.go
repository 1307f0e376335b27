package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// abortAfter runs f, which must panic, and returns what the node's Abort makes of that.
func (s *solo) abortAfter(f func()) (effects []Effect) {
	s.t.Helper()
	defer func() {
		value := recover()
		if value == nil {
			s.t.Fatal("the node did not panic")
		}
		effects = s.n.Abort(value)
	}()
	f()
	return nil
}

// commitNote has the node commit a note of the user alice, and call applied afterwards.
func (s *solo) commitNote(applied func(commit.Result)) {
	s.n.commit.Propose(&wire.Command{User: "alice", Body: &wire.Command_Note{Note: &wire.Note{Text: []byte("x")}}}, applied)
	s.tell(Tick{})
}

func faultOfLast(t *testing.T, effects []Effect) *core.Fault {
	t.Helper()
	if len(effects) == 0 {
		t.Fatal("Abort returned no effects, want a Stop")
	}
	stop, ok := effects[len(effects)-1].(Stop)
	if !ok || stop.Fault == nil {
		t.Fatalf("the last effect is %#v, want a Stop with a fault", effects[len(effects)-1])
	}
	return stop.Fault
}

func TestAPanicInTheLedgerStopsTheNodeForGoodAndNamesTheEntry(t *testing.T) {
	s := found(t)
	s.pass(agreeEvery)
	index := s.n.ledger.Applied() + 1
	s.n.ledger.Apply(index, nil) // the ledger panics when it gets this index again
	effects := s.abortAfter(func() { s.commitNote(func(commit.Result) {}) })

	fault := faultOfLast(t, effects)
	want := fmt.Sprintf("log entry %d (note by alice@n1): ledger: index", index)
	if fault.Code != core.CodeBadInput || !strings.Contains(fault.Message, want) {
		t.Errorf("got code %d and %q, want code %d and %q", fault.Code, fault.Message, core.CodeBadInput, want)
	}
	want = fmt.Sprintf("hb recover --before %d ", index)
	if !strings.Contains(fault.Hint, want) {
		t.Errorf("got the hint %q, want %q in it", fault.Hint, want)
	}
	if later := s.n.Step(s.now, Asked{ID: 1, Body: GetSnapshot{Stale: true}}); len(later) > 0 {
		t.Errorf("a request for a snapshot then gave %v, want no effects", later)
	}
}

func TestAPanicInAPartAllowsARestartUnlessTheEntryWasReplayed(t *testing.T) {
	for replayed, want := range map[bool]core.Code{false: core.CodeInternal, true: core.CodeBadInput} {
		s := found(t)
		s.pass(agreeEvery)
		if replayed {
			s.n.applying.restored = s.n.ledger.Applied() + 1
		}
		effects := s.abortAfter(func() { s.commitNote(func(commit.Result) { panic("planted") }) })
		fault := faultOfLast(t, effects)
		if fault.Code != want || !strings.HasSuffix(fault.Message, "(note by alice@n1): planted") {
			t.Errorf("replayed %t: got code %d and %q, want code %d and the entry", replayed, fault.Code, fault.Message, want)
		}
	}
}

func TestAnAbortedStepGivesNoOrderToTheRunner(t *testing.T) {
	s := found(t)
	effects := s.abortAfter(func() {
		s.commitNote(func(commit.Result) {
			s.n.log(false, "before")
			s.n.put(StartAttempt{})
			panic("planted")
		})
	})
	_ = faultOfLast(t, effects) // it fails unless the last effect is a Stop
	if last := effects[len(effects)-2]; last != Effect(LogLine{Text: "before"}) {
		t.Errorf("the effect before the Stop is %#v, want the line before the order", last)
	}
	if slices.ContainsFunc(effects, func(f Effect) bool { _, ok := f.(StartAttempt); return ok }) {
		t.Errorf("got %#v, want no StartAttempt", effects)
	}
}

func TestAbortLeavesOtherPanicsToTheDriver(t *testing.T) {
	s := found(t)
	if effects := s.abortAfter(func() { s.tell(nil) }); effects != nil {
		t.Errorf("got %#v, want nil", effects)
	}
}
