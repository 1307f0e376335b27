package commit

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestNotesDisplaceNoResults(t *testing.T) {
	s := results{limit: keepResults}
	s.add(&wire.Command{Proposer: 2, Id: 1}, Result{Fence: core.NewFence(1, 0)}, 1)
	for index := uint64(2); index < 2*keepResults; index++ {
		note := &wire.Command{Proposer: 2, Id: index, Body: &wire.Command_Note{Note: &wire.Note{}}}
		s.add(note, Result{Fence: core.NewFence(index, 0)}, index)
	}
	_, found := s.find(2, &wire.Propose{Id: 1, Repeat: true})
	if covered := s.covers(1); !found || !covered {
		t.Errorf("the first result is found: %t, and covered: %t; want both", found, covered)
	}
}
