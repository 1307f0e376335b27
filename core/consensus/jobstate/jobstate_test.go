package jobstate

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core/wire"
)

// describe returns a state like "failed[1] away[2 3]", or "works" for nil.
func describe(s *wire.JobState) string {
	if s == nil {
		return "works"
	}
	var words []string
	for _, kind := range kinds {
		if machines := Machines(s, kind); len(machines) > 0 {
			words = append(words, fmt.Sprint(kind, machines))
		}
	}
	return strings.Join(words, " ")
}

func failed(order uint64, machines ...uint64) News {
	return News{Cause: &wire.JobCause{}, Order: order, Failed: machines}
}

func away(order uint64, machines ...uint64) News {
	return News{Cause: &wire.JobCause{}, Order: order, Away: machines}
}

func worked(order uint64, machines ...uint64) News {
	n := News{Order: order, Worked: map[uint64]bool{WholeJob: true}}
	for _, machine := range machines {
		n.Worked[machine] = true
	}
	return n
}

func succeeded(order uint64, machines ...uint64) News {
	n := worked(order, machines...)
	n.Succeeded = true
	n.InTime = true
	return n
}

func TestApply(t *testing.T) {
	skipsDown := succeeded(2, 1)
	skipsDown.SkipsDown = true
	without2 := succeeded(2, 1)
	without2.Selects = func(machine uint64) bool { return machine != 2 }
	for _, test := range []struct {
		name string
		news []News
		want string
	}{
		{"a failure replaces an absence", []News{away(1, 1, 2), failed(2, 1)}, "failed[1] away[2]"},
		{"an absence replaces no failure", []News{failed(1, 1), away(2, 1, 2)}, "failed[1] away[2]"},
		{"a missed run adds nothing to a failure", []News{failed(1, 1), away(2, WholeJob)}, "failed[1]"},
		{"a success ends all", []News{away(1, WholeJob), failed(1, 1), {Overdue: true}, succeeded(2, 1)}, "works"},
		{"a success counts only where it ran", []News{failed(1, 1), away(1, 2), succeeded(2, 1)}, "away[2]"},
		{"an older success is only in time", []News{failed(2, 1), {Overdue: true}, succeeded(1, 1)}, "failed[1]"},
		{"but counts where the newer run has not failed", []News{failed(1, 1), away(3, 2), worked(2, 1)}, "away[2]"},
		{"a later absence outdates a success, too", []News{failed(1, 1), away(3, WholeJob), succeeded(2, 1)}, "failed[1]"},
		{"an older failure does not undo that", []News{failed(3, 1), failed(1, 1), succeeded(2, 1)}, "failed[1]"},
		{"a run that was silent may succeed", []News{away(1, WholeJob), succeeded(1)}, "works"},
		{"--skip-down ends only absences", []News{away(1, 2), failed(1, 3), skipsDown}, "failed[3]"},
		{"a former machine does not count", []News{failed(1, 2), without2}, "works"},
		{"a partial success ends a problem", []News{failed(1, 1, 2), worked(2, 1)}, "failed[2]"},
		{"but is no recovery", []News{failed(1, 1), worked(2, 1)}, ""},
		{"an edit is no recovery", []News{{Overdue: true}, {InTime: true}}, ""},
		{"but the next success is", []News{{Overdue: true}, {InTime: true}, succeeded(1)}, "works"},
	} {
		var s *wire.JobState
		for _, n := range test.news {
			s = Apply(s, n)
		}
		if got := describe(s); got != test.want {
			t.Errorf("%s: the state is %q, want %q", test.name, got, test.want)
		}
	}
}

func TestApplyKeepsAStateSoundAndItsArgumentUnchanged(t *testing.T) {
	luck := rand.New(rand.NewPCG(1, 2))
	var s *wire.JobState
	for range 20_000 {
		n := News{Cause: &wire.JobCause{}, Order: luck.Uint64N(9), Worked: map[uint64]bool{}, SkipsDown: luck.IntN(2) == 0, Overdue: luck.IntN(9) == 0}
		for machine := range uint64(4) {
			switch luck.IntN(12) {
			case 0:
				n.Failed = append(n.Failed, machine)
			case 1:
				n.Away = append(n.Away, machine)
			default:
				n.Worked[machine] = luck.IntN(4) > 0
			}
		}
		fails := len(n.Failed)+len(n.Away) > 0
		n.Succeeded = !fails && !n.Overdue && luck.IntN(2) == 0
		n.InTime = n.Succeeded
		before := proto.CloneOf(s)
		next := Apply(s, n)
		recovers := s != nil && next == nil
		if err := Check(next); err != nil || !proto.Equal(s, before) || fails && !IsFailing(next) || recovers && !n.Succeeded {
			t.Fatalf("%+v has turned %v into %v (%v)", n, before, next, err)
		}
		s = next
	}
}

func TestCheckRefusesWhatApplyNeverReturns(t *testing.T) {
	cause := &wire.JobCause{}
	for _, problems := range [][]*wire.JobProblem{
		{{Kind: "odd", Machines: []uint64{1}, Cause: cause}},
		{{Kind: Failed, Cause: cause}},
		{{Kind: Failed, Machines: []uint64{1}}},
		{{Kind: Failed, Machines: []uint64{1}, Cause: &wire.JobCause{Task: []byte{1}}}},
		{{Kind: Overdue, Machines: []uint64{0}}, {Kind: Failed, Machines: []uint64{1}, Cause: cause}},
		{{Kind: Failed, Machines: []uint64{1}, Cause: cause}, {Kind: Away, Machines: []uint64{1}, Cause: cause}},
	} {
		if (Table{{State: &wire.JobState{Problems: problems}}}).Check() == nil {
			t.Errorf("Check accepts %v", problems)
		}
	}
}

func TestATableForgetsTheJobsThatChangedLongestAgo(t *testing.T) {
	state := Apply(nil, failed(1, WholeJob))
	var table Table
	for n := range MaxJobs + 1 {
		table = table.Put(fmt.Sprint(n), "", state).Put("0", "", state)
	}
	if len(table) != MaxJobs || table.Get("0", "") == nil || table.Get("1", "") != nil || table.Get("2", "ann") != nil {
		t.Errorf("the table has %d jobs, and the oldest is %q; want %d from 2 on", len(table), table[0].Name, MaxJobs)
	}
	fleet := make([]uint64, maxProblems+1)
	for i := range fleet {
		fleet[i] = uint64(i + 1)
	}
	if table = table.Put("fleet", "", Apply(nil, failed(1, fleet...))); len(table) != 1 {
		t.Errorf("the table keeps %d jobs, want only the large one", len(table))
	}
}
