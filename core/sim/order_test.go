package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestATaskThatBeginsTooEarlyIsSeen(t *testing.T) {
	before, id := core.TaskID{1}, core.TaskID{2}
	records := map[core.TaskID]*wire.Task{id: {}, before: {Status: ledger.Assigned}}
	at := func(id core.TaskID) *wire.Task { return records[id] }
	begin := func(s *wire.Spec) error {
		var b orderBook
		b.execute(&child{Fence: core.NewFence(5, 0), Task: id, Spec: s})
		accepts(t, b.check(4, at))
		return b.check(5, at)
	}
	after, ended := &wire.Spec{After: [][]byte{before[:]}}, &wire.Spec{AfterEnded: [][]byte{before[:]}}
	objects(t, begin(after), "was to begin after")
	objects(t, begin(ended), "was to begin after")
	records[before] = &wire.Task{Status: ledger.Failed, Final: uint64(core.NewFence(4, 0))}
	objects(t, begin(after), "was to begin if")
	accepts(t, begin(ended))
	records[before] = &wire.Task{Status: ledger.Succeeded, Final: uint64(core.NewFence(6, 0))}
	objects(t, begin(after), "was to begin after")
	timed := &wire.Spec{AtNanos: 10}
	objects(t, begin(timed), "was to begin at 10")
	records[id] = &wire.Task{ReleasedNanos: 10}
	accepts(t, begin(timed))
}

// Each of these waits for the one before, and some for a time; leaders die under them.
func TestWhatWaitsOutlivesItsLeaders(t *testing.T) {
	w := startCluster(t, 41, 5)
	var ids []core.TaskID
	for i := range 12 {
		s := &wire.Spec{Name: "x", Argv: []string{Work, "300ms"}}
		if i > 0 {
			s.After = [][]byte{ids[i-1][:]}
		}
		if i%4 == 3 {
			s.AtNanos = int64(epoch+w.now) + int64(time.Duration(i)*time.Second)
		}
		ids = append(ids, submitSpec(t, w, i%5, s))
	}
	dead := -1
	for _, id := range ids {
		until(t, w, time.Minute, func() bool { return ledger.IsFinal(w.Task(id).GetStatus()) })
		if got := w.Task(id); got.Status != ledger.Succeeded {
			t.Fatalf("it is %v", got)
		}
		if dead >= 0 {
			w.Restart(dead)
		}
		if dead = w.Leader(); dead >= 0 {
			w.Kill(dead)
		}
	}
}
