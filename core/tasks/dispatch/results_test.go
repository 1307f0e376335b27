package dispatch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/place"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

// newCurrentDesk is newDesk at the present feature level, with 8 GiB on each member.
func newCurrentDesk(t *testing.T, slots ...int) *desk {
	d := newDesk(t)
	for i, n := range slots {
		d.boot(uint64(i+1), 1, n)
	}
	return d
}

func (d *desk) boot(id uint64, instance uint32, slots int) {
	c := up(id, instance)
	c.GetMemberUp().Rows[0].Features = uint32(core.FeaturesNow)
	d.apply(c, &wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}},
		&wire.Command{Proposer: id, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: id, Free: true, Has: []*wire.Amount{{Name: wire.Memory, Amount: 8 << 30}}}}})
	d.settle()
	d.hear(id, slots, 0)
	d.settle()
}

func (d *desk) place(n int, s *wire.Spec) uint64 {
	d.submit(n, s)
	d.settle()
	return d.on(n)
}

func (d *desk) endWith(n int, r *wire.Result) {
	d.apply(finish(n, d.fence(n), r))
	d.settle()
}

func TestAFailingMemberIsKeptOnlyFromThatJob(t *testing.T) {
	d := newCurrentDesk(t, 1, 9)
	backup := func(on string, where ...string) *wire.Spec {
		s := jobOn(on, where...)
		s.Name = "backup"
		return s
	}
	d.place(1, backup(""))
	d.place(2, backup(""))
	d.fail(1)
	d.fail(2)
	if at := d.place(3, backup("")); at != 1 {
		t.Fatalf("the third is on %d, with %v", at, d.Problems(d.now))
	}
	d.endWith(3, took(time.Second))
	if p := d.Problems(d.now); len(p) != 1 || !p[0].Unproven || !strings.HasPrefix(p[0].What, "web2 failed 2 tasks of backup in a row (exit 1)") {
		t.Errorf("problems: %v", p)
	}
	got := []uint64{d.place(4, backup("")), d.place(5, backup("")), d.place(6, job()), d.place(7, backup("web2")), d.place(8, backup("", "parity=even"))}
	if !slices.Equal(got, []uint64{1, 0, 2, 2, 2}) {
		t.Fatalf("the tasks are on %v", got)
	}
	if e := d.Explain(d.now, backup(""), tid(5)); !strings.Contains(e.Waits, "web2 is held back") || e.Candidates[1].Evidence != "2 failed" {
		t.Errorf("%+v", e)
	}
	d.endWith(7, took(time.Second))
	if d.on(5) != 2 || len(d.Problems(d.now)) > 0 {
		t.Errorf("after a success, the waiting task is on %d, with %v", d.on(5), d.Problems(d.now))
	}
}

func TestOnlyACommandThatNeverRanIsTriedElsewhere(t *testing.T) {
	missing := &wire.Result{Exit: 127, Error: "job: command not found", Unstarted: true}
	once := job()
	once.Once = true
	for name, c := range map[string]struct {
		members  int
		spec     *wire.Spec
		result   *wire.Result
		attempts int
	}{
		"all of few":     {3, job(), missing, 3},
		"a few of many":  {9, once, missing, 4},
		"--on":           {3, jobOn("@leader"), missing, 1},
		"--where":        {3, jobOn("", "parity=odd"), missing, 2},
		"a shell's exit": {3, job(), &wire.Result{Exit: 127}, 1},
	} {
		d := newCurrentDesk(t, slices.Repeat([]int{1}, c.members)...)
		members := map[uint64]bool{}
		for d.place(1, c.spec); d.on(1) != 0; d.endWith(1, c.result) {
			members[d.on(1)] = true
		}
		if task := d.task(1); ledger.ExitOf(task) != 127 || len(task.Attempts) != c.attempts || len(members) != c.attempts {
			t.Errorf("%s: %v", name, task)
		}
	}
}

func TestAMissingCommandEndsAlthoughTheOthersAreFull(t *testing.T) {
	d := newCurrentDesk(t, 1, 1)
	d.place(2, jobOn("web2"))
	d.place(1, job())
	missing := &wire.Result{Exit: 127, Unstarted: true}
	d.endWith(1, missing)
	d.after(exclude.MaxWait - time.Second)
	d.settle()
	if d.on(1) != 0 {
		t.Fatal("it does not wait for web2")
	}
	d.again(1)
	d.endWith(1, missing)
	if d.task(1).Status != ledger.Failed {
		t.Errorf("at %v: %v", d.now, d.task(1))
	}
}

func TestStartsThatHangCountTowardsTheTimeLimit(t *testing.T) {
	d := newCurrentDesk(t, 1)
	s := job()
	s.Once, s.TimeLimitNanos = true, int64(10*time.Second)
	d.place(1, s)
	for range 3 {
		d.again(1)
		d.after(4 * time.Second)
		d.endWith(1, &wire.Result{Exit: 125, Unstarted: true, Cancelled: true})
	}
	if d.task(1).Status != ledger.TimedOut {
		t.Error(d.task(1))
	}
}

func TestATaskThatBringsItsMemberDownWaitsEverLonger(t *testing.T) {
	d := newCurrentDesk(t, 1)
	d.place(1, job())
	for i, want := range []time.Duration{0, 1, 2, 4, 8, 16} {
		d.apply(down(1, uint32(i+1)))
		d.settle()
		d.boot(1, uint32(i+2), 1)
		d.do(Held{Node: 1, Instance: core.Instance(i + 2)}) // a runner that starts says that it has nothing
		d.settle()
		if _, after := d.again(1); after != want*time.Second || (len(d.Problems(d.now)) == 1) != (i >= 2) {
			t.Fatalf("after loss %d it waited %v, with %v", i+1, after, d.Problems(d.now))
		}
	}
	d.after(stableAfter)
	d.endWith(1, &wire.Result{Lost: true})
	if len(d.Problems(d.now)) > 0 || backOff(d.task(1), int64(d.now)+1) > RetryFirst {
		t.Errorf("old losses still count: %v", d.Problems(d.now))
	}
}

func TestFreeMemoryOrdersMembersAndExcludesNoneForLong(t *testing.T) {
	d := newCurrentDesk(t, 1, 1, 1)
	d.after(time.Second)
	for i, free := range []uint32{100, 7000, 900} {
		d.do(Heard{Node: core.NodeID(i + 1), Known: true, Load: core.Load{Slots: 1, FreeMemoryMiB: free, BusyPermille: uint16(free / 10)}})
	}
	s := job()
	s.Need = []*wire.Amount{{Name: wire.Memory, Amount: 4 << 30}}
	if got, want := []uint64{d.place(1, s), d.place(2, s), d.place(3, s)}, []uint64{2, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("the tasks are on %v, want %v", got, want)
	}
	d.after(place.MemoryWait)
	d.settle()
	if got, want := []uint64{d.on(1), d.on(2), d.on(3)}, []uint64{2, 3, 1}; !slices.Equal(got, want) {
		t.Errorf("after the wait, the tasks are on %v, want %v", got, want)
	}
}

func TestASuccessWithOnEndsAProvenFault(t *testing.T) {
	d := newCurrentDesk(t, 1, 9)
	d.place(9, jobOn("web1"))
	for n := 1; n <= 2; n++ {
		d.place(n, &wire.Spec{Name: "backup", Argv: []string{"job"}, By: "alice"})
		d.endWith(n, &wire.Result{Exit: 127, Unstarted: true})
	}
	d.endWith(9, took(time.Second))
	d.endWith(1, took(time.Second))
	for n, user := range []string{"bob", "root"} {
		if p := d.Problems(d.now); len(p) != 1 || p[0].Unproven {
			t.Fatalf("before the success of %s: %v", user, p)
		}
		s := jobOn("web2")
		s.By, s.Admin = user, user == "root"
		d.place(3+n, s)
		d.endWith(3+n, took(time.Second))
	}
	if p := d.Problems(d.now); len(p) > 0 {
		t.Error(p)
	}
}

func TestAStalledArrayNamesTheMemberThatCouldHelp(t *testing.T) {
	d := newCurrentDesk(t, 1, 1)
	s := jobOn("", "parity=even")
	s.Array = 3
	d.apply(down(2, 1), &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 1, On: true}}})
	d.submit(1, s)
	if len(d.Stalled()) > 0 {
		t.Error("it has stalled at once")
	}
	d.after(2 * LongWait)
	d.submit(2, job())
	e := d.Explain(d.now, s, ledger.ElementID(tid(1), 1))
	if len(d.Stalled()) != 1 || e.Cause != core.CauseNoMember || e.Candidates[0].Obstacle != "" || e.Candidates[1].Obstacle != core.CauseDown {
		t.Errorf("%v: %+v", d.Stalled(), e)
	}
}

func TestAFlappingMemberGetsOnlyWhatNoOtherMayRun(t *testing.T) {
	d := newCurrentDesk(t, 1, 9)
	for range 2 {
		d.apply(down(2, 1))
		d.boot(2, 1, 9)
	}
	d.after(time.Second)
	if got := []uint64{d.place(1, job()), d.place(2, job()), d.place(3, jobOn("web2")), d.place(4, jobOn("", "parity=even"))}; !slices.Equal(got, []uint64{1, 0, 2, 2}) {
		t.Fatalf("the tasks are on %v", got)
	}
	if at, after := d.again(2); at != 2 || after < 59*time.Second {
		t.Errorf("it is on %d after %v", at, after)
	}
}
