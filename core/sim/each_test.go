package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A task with more lines than are open at once outlives whoever leads and whoever runs them:
// each line ends once, well, and none is opened before its turn.
func TestManyLinesOutliveLeadersAndMembers(t *testing.T) {
	skipIfShort(t)
	w := startCluster(t, 35, 5)
	const lines, window = 3000, 5 * 512
	id := submitSpec(t, w, 0, &wire.Spec{Name: "x", Argv: []string{Work, "10ms"}, Array: lines, Items: &wire.Blob{Id: make([]byte, 32), Size: 9}, MaxFailures: -1, Retries: 9})
	dead, leaders := -1, 0
	until(t, w, 10*time.Minute, func() bool {
		p := w.Task(id)
		if open := int(p.GetElements() - p.GetDone()); open > window {
			t.Fatalf("%d elements are open", open)
		}
		if leads := w.Leader(); leads >= 0 && leaders < 3 && int(p.GetDone()) > (leaders+1)*lines/5 {
			if dead >= 0 {
				w.Restart(dead)
			}
			dead, leaders = leads, leaders+1
			w.PowerCut(dead)
		}
		return ledger.IsFinal(p.GetStatus())
	})
	p := w.Task(id)
	if p.Status != ledger.Succeeded || p.Done != lines || p.Elements != lines || leaders != 3 {
		t.Fatalf("it ended as %v", p)
	}
	seen := map[core.TaskID]bool{}
	older, err := w.referee.records.Ended(id, 0, lines)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range append(older, w.referee.ledger.EndedElements(id, 0, lines)...) {
		seen[core.TaskID(e.Id)] = true
	}
	if len(seen) != lines {
		t.Errorf("%d lines ended once", len(seen))
	}
}
