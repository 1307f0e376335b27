package ledger

import (
	"fmt"
	"slices"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestElementsFollowTheListOrTheNames(t *testing.T) {
	b := chained(t) // 1 is web1
	b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
	b.yes(upAt(3, "db", uint32(core.FeaturesNow)))
	for i, c := range []struct{ among, want []uint64 }{{nil, []uint64{3, 1, 2}}, {[]uint64{2, 3, 1}, []uint64{2, 3, 1}}} {
		s := spec("true")
		s.All = true
		s.Among = c.among
		s.Key = fmt.Sprint(i)
		b.yes(submit(byte(1+i), s))
		var got []uint64
		for _, e := range b.Elements(tid(byte(1 + i))) {
			got = append(got, e.Target)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("--on %v: got %v, want %v", c.among, got, c.want)
		}
		b.yes(submit(byte(11+i), WithoutTurnOrder(s))) // for its key, this is the same task
	}
}

// keyedOn returns a task with a key for the machines of a list.
func keyedOn(among ...uint64) *wire.Spec {
	s := everywhere()
	s.Key = "deploy"
	s.Among = among
	return s
}

// submitAndMove submits task 1, and has it end and move to the history.
func (b *book) submitAndMove(s *wire.Spec) {
	b.bounds = newArchivingBook(b.T).bounds
	b.yes(submit(1, s))
	b.yes(cancel(1))
	b.runToEnd(2, spec("other"), 0)
	b.runToEnd(3, spec("other"), 0)
	b.wantMoved(1)
}

func TestAKeyIgnoresTheOrderOfMachines(t *testing.T) {
	beginsAt(t, 12, "while its task is in the ledger", func(b *book) bool {
		b.yes(submit(1, keyedOn(1, 2)))
		return b.accepts(submit(10, keyedOn(2, 1)))
	})
	beginsAt(t, 12, "after its task has moved", func(b *book) bool {
		b.submitAndMove(keyedOn(2, 1))
		return b.accepts(submit(10, keyedOn(1, 2)))
	})
	beginsAt(t, 12, "if an older level has sorted them", func(b *book) bool {
		old := bookAt(b.T, 10)
		old.submitAndMove(keyedOn(1, 2))
		old.yes(raise(uint32(b.features)))
		return old.accepts(submit(10, keyedOn(2, 1)))
	})
}
