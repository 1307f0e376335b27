package workerlink

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service/servicetest"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/node/workers"
	"hb/core/wire"
)

func TestALateUploadIsOnlyForTheWorkersOwnResultsThatAreNeeded(t *testing.T) {
	attempt := func(fence, worker uint64, r *wire.Result) *wire.Attempt {
		return &wire.Attempt{Fence: fence, Node: worker, Pool: "spot", Result: r}
	}
	ended := func(attempts ...*wire.Attempt) *wire.Task {
		return &wire.Task{Status: ledger.Succeeded, Attempts: attempts}
	}
	refused := &wire.Result{NotCopied: "no room"}
	for name, tt := range map[string]struct {
		record any
		want   string
	}{
		"refused at first":     {ended(attempt(1, 9, refused)), "taken"},
		"handed over before":   {ended(attempt(1, 9, &wire.Result{Copies: 2})), "again"},
		"of another worker":    {ended(attempt(1, 8, refused)), "unneeded"},
		"superseded":           {ended(attempt(1, 9, nil), attempt(2, 8, refused)), "unneeded"},
		"whole in its record":  {ended(attempt(1, 9, &wire.Result{})), "unneeded"},
		"deleted":              {core.Faultf(core.CodeUnheard, "no task").WithHint("hb tasks lists them"), "unneeded"},
		"unknown only here":    {core.Faultf(core.CodeUnheard, "no task").WithCause(tasks.CauseRecordsLacking), "later"},
		"without a quorum now": {core.Faultf(core.CodeNoQuorum, "no quorum"), "later"},
	} {
		env, _ := servicetest.NewEnv(t, func(q node.Request) any {
			switch check, ok := q.(workers.CheckResults); {
			case !ok:
				return tt.record
			case check.Late:
				return nil
			}
			return core.Faultf(core.CodeDenied, "it has ended")
		})
		got := "taken"
		switch again, refusal := NewHub(env, nil).checkResults(t.Context(), workers.CheckResults{Worker: 9, Fence: 1}); {
		case refusal == errUnneeded:
			got = "unneeded"
		case refusal != nil:
			got = "later"
		case again:
			got = "again"
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
