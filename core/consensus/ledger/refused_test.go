package ledger

import (
	"fmt"
	"slices"
	"testing"

	"hb/core/wire"
)

func TestRefusedNamesWhatTheClusterLacksOfALargeOffer(t *testing.T) {
	offer := &wire.Offer{Node: 1, Tasks: []*wire.Definition{{Name: "old"}}}
	if u := Refused(offer, nil); u != nil {
		t.Errorf("a small offer: %v", u)
	}
	large := &wire.Offer{Tasks: slices.Clone(offer.Tasks)}
	for i := range wire.MaxDefinitions {
		large.Tasks = append(large.Tasks, &wire.Definition{Name: fmt.Sprint("t", i)})
	}
	if got := Refused(large, offer).GetTasks(); len(got) != wire.MaxDefinitions || slices.Contains(got, "old") {
		t.Errorf("%d tasks are refused", len(got))
	}
}
