package requests

import (
	"slices"
	"testing"

	"hb/core"
)

func TestReportsTakeTurnsAndSkipAskersThatHaveGone(t *testing.T) {
	now := core.Instant(10)
	table := New(1, func() core.Instant { return now }, func(uint64, any, bool) {})
	var computed, delivered []uint64
	ask := func(member core.NodeID, number uint64, deadline core.Instant, topic string) {
		table.Open(number, "")
		table.Enqueue(Report{
			Asker: Asker{member, number}, Deadline: deadline, Topic: topic,
			Compute: func() any {
				computed = append(computed, number)
				return nil
			},
			Deliver: func(any) { delivered = append(delivered, number) },
		})
	}
	ask(0, 1, core.Never, "")
	table.Cancel(1)
	ask(7, 2, 11, "")
	ask(7, 3, 99, "problems")
	ask(7, 4, 99, "")
	ask(7, 4, 99, "") // the member repeats its question
	ask(0, 5, 99, "problems")
	table.Advance()
	for _, want := range [][]uint64{{3, 5}, {3, 5, 4}} {
		now++
		if table.Next() > now {
			t.Fatalf("the next turn is at %v, want it due at %v", table.Next(), now)
		}
		table.ServeReport()
		if !slices.Equal(delivered, want) {
			t.Fatalf("delivered %v, want %v", delivered, want)
		}
	}
	if want := []uint64{3, 4}; !slices.Equal(computed, want) || table.Next() != core.Never {
		t.Errorf("computed %v with a turn due at %v, want %v and none", computed, table.Next(), want)
	}
}
