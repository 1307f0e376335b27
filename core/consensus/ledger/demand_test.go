package ledger

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func TestDemandCountsWhatEachPoolCouldRun(t *testing.T) {
	b := pooled(t)
	b.State.bounds.window = 3
	b.yes(workerToken(9, &wire.WorkerRights{Pool: "unused"}))
	unusedEnds := b.now + int64(time.Hour)
	list := lined(1000)
	list.Pool = "gpu"
	b.yes(submit(1, list))
	submitted := b.now
	b.yes(submit(2, inPool("gpu")))
	b.yes(assign(2, 1, 2, 1))
	later := inPool("gpu")
	later.AtNanos = b.now + int64(time.Hour)
	b.yes(submit(3, later))
	b.yes(submit(4, inPool("")))
	b.yes(submit(5, inPool("")))
	b.yes(assign(5, 1, 3, 1))
	b.yes(revoke(2))
	b.yes(revoke(3))
	want := []Demand{{Pool: "gpu", Waiting: 1000, Oldest: submitted, Running: 1}, {Pool: "spot", Running: 1}, {Pool: "unused", TokenExpires: unusedEnds}}
	if got := (Pools{b.State}).Demands(b.now); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestParallelLimitsTheDemandOfAList(t *testing.T) {
	b := pooled(t)
	b.State.bounds.window = 3
	list := lined(40)
	list.Pool, list.Parallel = "gpu", 5
	b.yes(submit(1, list))
	b.yes(assignTo(ElementID(tid(1), 1), 1, 2, 1))
	if got := (Pools{b.State}).Demands(b.now)[0]; got.Waiting != 4 || got.Running != 1 {
		t.Errorf("got %+v, want 4 that wait and 1 that runs", got)
	}
}

func TestARetryIsNoDemandDuringItsDelay(t *testing.T) {
	b := pooled(t)
	spec := inPool("gpu")
	spec.Retries, spec.RetryDelayNanos = 1, int64(10*time.Minute)
	b.yes(submit(1, spec))
	b.yes(assign(1, 1, 2, 1))
	b.yes(finish(1, core.Fence(b.task(1).Attempts[0].Fence), exit(1)))
	due := b.now + int64(10*time.Minute)
	for wall, want := range map[int64]Demand{due - 1: {Pool: "gpu"}, due + 1: {Pool: "gpu", Waiting: 1, Oldest: due}} {
		got := (Pools{b.State}).Demands(wall)[0]
		if got.Waiting != want.Waiting || got.Oldest != want.Oldest {
			t.Errorf("%d ns after the delay: got %+v, want %+v", wall-due, got, want)
		}
	}
}

func TestATaskWaitsForALargerWorkerOfItsPool(t *testing.T) {
	b := pooled(t)
	for name, c := range map[string]struct {
		change func(*wire.Spec)
		waits  bool
	}{
		"--pool":     {func(*wire.Spec) {}, true},
		"--no-queue": {func(s *wire.Spec) { s.NoQueue = true }, false},
		"--on":       {func(s *wire.Spec) { s.On = "w" }, false},
		"--all":      {func(s *wire.Spec) { s.All = true }, false},
		"no pool":    {func(s *wire.Spec) { s.Pool = "" }, false},
	} {
		spec := inPool("gpu")
		spec.Need = []*wire.Amount{{Name: "gpu", Amount: 1}}
		c.change(spec)
		refusal, warning := b.Hopeless(spec), UnmetNeed(b.Directory(), spec)
		if (refusal == nil) != c.waits || (warning == "no worker of the pool gpu has 1 gpu") != c.waits {
			t.Errorf("%s: the refusal is %v, and the warning %q", name, refusal, warning)
		}
	}
}

func TestAFleetsTokenIsReportedUntilItsSuccessorIsUsed(t *testing.T) {
	const day = 24 * time.Hour
	b := pooled(t)
	create := func(n byte, pool string, life time.Duration) {
		c := workerToken(n, &wire.WorkerRights{Pool: pool})
		c.GetCreateToken().TtlNanos = int64(life)
		b.yes(c)
	}
	want := func(when string, n int) {
		t.Helper()
		if got := (Pools{b.State}).ExpiringTokens(b.now); len(got) != n {
			t.Errorf("%s: got %v, want %d", when, got, n)
		}
	}
	b.later(58 * time.Minute)
	want("a token for an hour ends", 0)
	create(7, "gpu", 365*day)
	create(8, "unused", 365*day)
	b.yes(admitting(7, 7, "first"))
	b.later(350 * day)
	want("15 days are left", 0)
	b.later(2 * day)
	want("13 days are left", 1)
	create(9, "gpu", 365*day)
	want("a successor exists", 1)
	b.yes(admitting(9, 9, "second"))
	want("the successor is in use", 0)
	b.later(400 * day)
	want("both have expired", 1)
}

func TestOnlyAMachineThatNeverStartedIsReplacedUnstarted(t *testing.T) {
	b := pooled(t)
	b.yes(admitting(2, 7, "booting"))
	for name, want := range map[string]bool{"booting": true, "w": false, "new": false} {
		if got := ReplacesUnstarted(b.State, admitting(2, 8, name).GetAdmit()); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
