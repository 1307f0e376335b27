package history

import (
	"maps"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// KeptRuns is the number of a schedule's latest runs that are never evicted early.
const KeptRuns = 3

const (
	// needed marks a task in Spared whose results an open task takes.
	needed = -1
	// deleted is the expiry of the outputs of a task that was deleted.
	deleted = 1
)

// Spared holds the tasks that are not evicted early. For the very last run of a schedule, the value is the
// default expiry, which does not apply to it. For its other last runs the value is 0. A task whose results
// an open task takes has the value needed, and does not expire.
type Spared map[core.TaskID]int64

// LastRunsOf returns the last KeptRuns runs of schedules.
func LastRunsOf(schedules []*wire.Schedule) Spared {
	last := Spared{}
	for _, sc := range schedules {
		for _, run := range append([]*wire.LastEnd{sc.Ended}, sc.Runs[max(0, len(sc.Runs)-KeptRuns):]...) {
			if len(run.GetTask()) == len(core.TaskID{}) {
				last[core.TaskID(run.Task)] = 0
			}
		}
		if len(sc.Ended.GetTask()) == len(core.TaskID{}) && sc.Spec.GetKeepNanos() == 0 {
			last[core.TaskID(sc.Ended.Task)] = sc.Ended.Nanos + int64(ledger.DefaultKeep)
		}
	}
	return last
}

// Spared returns the last runs of the ledger's schedules, and the tasks whose results its open tasks take,
// with their retries. It misses the retries that wait for Settle. OverQuota may call it.
func (h *Tasks) Spared(schedules []*wire.Schedule, records ledger.View) (Spared, error) {
	originals, ids := records.Needed()
	maps.Copy(ids, originals)
	for original := range originals {
		retries, err := h.storedRetries(original)
		if err != nil {
			return nil, err
		}
		for _, t := range retries {
			ids[core.TaskID(t.Id)] = true
		}
	}
	spared := LastRunsOf(schedules)
	for id := range ids {
		spared[id] = needed
	}
	return spared, nil
}

func (l Spared) has(id []byte) bool {
	_, ok := l[core.TaskID(id)]
	return ok
}

// Outlasts reports whether a task stays beyond its expiry: until no open task needs its results, or until
// the next run of its schedule has ended. A run whose expiry somebody has chosen with keep does not stay for
// the second reason, and a task that was deleted stays for neither.
func (l Spared) Outlasts(task core.TaskID, expires int64) bool {
	if l[task] == needed {
		return expires != deleted
	}
	return expires != 0 && l[task] == expires
}
