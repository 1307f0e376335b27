package tasks

import (
	"testing"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// fetchingHistory has no records yet, and waits for them.
type fetchingHistory struct{ History }

func (fetchingHistory) Fetching() bool                          { return true }
func (fetchingHistory) Find(ledger.Query) ([]*wire.Task, error) { return nil, nil }

func TestAListIsIncompleteWhileRecordsAreFetched(t *testing.T) {
	for h, want := range map[History]bool{nil: false, fetchingHistory{}: true} {
		if v, err := mergeTasks(ledger.Query{}, nil, h); err != nil || v.Incomplete != want {
			t.Errorf("with the history %T, Incomplete is %v (%v), want %v", h, v.Incomplete, err, want)
		}
	}
}
