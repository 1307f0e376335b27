package history

import (
	"math"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func retryOf(id core.TaskID) *wire.Spec {
	spec := job("extract")
	spec.Retry = &wire.Retry{Of: id[:], Original: id[:], ByOwnerOrAdmin: true}
	return spec
}

func TestRetriesAreFoundUntilTheyAreDeleted(t *testing.T) {
	m := newMember(t)
	first, other := m.run(job("extract"), 1), m.run(job("extract"), 1)
	one, two := m.run(retryOf(first), 1), m.run(retryOf(first), 1)
	m.run(retryOf(other), 1)
	if got := m.state.Retries(first); len(got) != 2 {
		t.Fatalf("the ledger has %d retries, want 2", len(got))
	}
	m.flood()
	m.restart()
	got, err := m.records.Retries(first)
	if err != nil || len(got) != 2 || core.TaskID(got[0].Id) != one || core.TaskID(got[1].Id) != two || len(m.state.Retries(first)) > 0 {
		t.Fatalf("the history has the retries %v: %v", got, err)
	}
	m.apply(deletionOf(one))
	got, err = m.records.Retries(first)
	if err != nil || len(got) != 1 || core.TaskID(got[0].Id) != two {
		t.Errorf("after a deletion, the history has the retries %v: %v", got, err)
	}
}

func TestResultsStayWhileAnOpenTaskNeedsThem(t *testing.T) {
	for _, inHistory := range []bool{false, true} {
		m := newMember(t)
		first, other := m.run(job("extract"), 100), m.run(job("extract"), 100)
		retry := m.run(retryOf(first), 100)
		if inHistory {
			m.flood()
		}
		load := job("load")
		load.Files, load.AtNanos = &wire.Blob{}, math.MaxInt64
		load.From = []*wire.Source{{Task: first[:], Original: first[:]}}
		waiting := m.submit(load)
		m.sweep(0, true)
		m.now += int64(40 * day)
		m.sweep(0, false)
		if !m.has(first) || !m.has(retry) || m.task(other) != nil {
			t.Fatalf("in the history %t: kept are the task %t, its retry %t, another %t", inHistory, m.has(first), m.has(retry), m.task(other) != nil)
		}
		m.apply(&wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: waiting[:]}}})
		m.sweep(1000, false)
		if m.task(first) != nil || m.task(retry) != nil || len(m.outputs) > 0 {
			t.Errorf("in the history %t: the results outlast the task that needed them", inHistory)
		}
	}
}
