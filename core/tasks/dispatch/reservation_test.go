package dispatch

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/place"
	"hb/core/tasks/dispatch/queue"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// stocked leads members of eight slots that have so much each: "cpus=8 mem=32G".
func stocked(t *testing.T, has ...string) *desk {
	slots := make([]int, len(has))
	for i := range slots {
		slots[i] = 8
	}
	d := newDesk(t, slots...)
	ups := &wire.MemberUp{}
	entry := []*wire.Command{
		{Body: &wire.Command_MemberUp{MemberUp: ups}},
		{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}},
	}
	for i, words := range has {
		id := uint64(i + 1)
		ups.Rows = append(ups.Rows, levelled(id))
		entry = append(entry, &wire.Command{Proposer: id, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: id, Free: true, Has: things(t, words)}}})
	}
	d.apply(entry...)
	return d
}

func things(t *testing.T, words string) []*wire.Amount {
	t.Helper()
	list, err := wire.ParseAmounts(strings.Fields(words))
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func (d *desk) needing(words string) *wire.Spec {
	d.Helper()
	s := job()
	s.Need = things(d.T, words)
	return s
}

// reservationIn returns the oldest reservation of a pool, or an empty one.
func (d *desk) reservationIn(name string) *place.Reservation {
	for _, pool := range d.fleet.Pools() {
		if all := d.chooser.Reservations(pool); pool.Name == name && len(all) > 0 {
			return all[0]
		}
	}
	return &place.Reservation{Task: &task.Info{}}
}

// busy keeps so many tasks of a kind waiting, each of which runs for a while.
type busy struct {
	*desk
	spec  *wire.Spec
	lasts time.Duration
	from  int // the number of the first
	next  int
	began map[int]core.Instant
}

// second lets one pass.
func (b *busy) second() {
	b.Helper()
	const waiting = 20
	waits := 0
	for n := b.from; n < b.next; n++ {
		at, out := b.began[n]
		switch {
		case ledger.IsFinal(b.task(n).Status):
		case b.on(n) == 0:
			waits++
		case !out:
			b.began[n] = b.now
		case b.now >= at.Add(b.lasts):
			b.apply(finish(n, b.fence(n), &wire.Result{}))
			b.settle()
		}
	}
	for ; waits < waiting; waits++ {
		b.submit(b.next, b.spec)
		b.settle()
		b.next++
	}
	b.after(time.Second)
	b.settle()
}

func TestABigTaskBeginsOnceAllHasEndedThatRanWhenAMemberWasKeptForIt(t *testing.T) {
	for what, kinds := range map[string][2]string{
		"memory":     {"mem=20G", "mem=8G"},
		"processors": {"cpus=6", ""},
		"pieces":     {"gpu=2", "gpu=1"},
	} {
		t.Run(what, func(t *testing.T) {
			d := stocked(t, "cpus=8 gpu=2 mem=32G", "cpus=8 gpu=2 mem=32G")
			small := &busy{desk: d, spec: d.needing(kinds[1]), lasts: 10 * time.Second, from: 10, next: 10, began: map[int]core.Instant{}}
			for range 7 { // so that they do not all end at once
				small.second()
			}
			d.submit(1, d.needing(kinds[0]))
			d.settle()
			submitted := d.now
			for d.on(1) == 0 && d.now < core.Instant(10*time.Minute) {
				small.second()
			}
			if waited, limit := d.now.Sub(submitted), queue.Patience+small.lasts+3*time.Second; waited < queue.Patience || waited > limit {
				t.Errorf("it begins after %v, want from %v to %v", waited, queue.Patience, limit)
			}
		})
	}
}

func TestWhoIsAskedSaysForWhomAMemberIsKept(t *testing.T) {
	d := stocked(t, "cpus=8 mem=32G")
	endOldest := func() {
		first := d.state.OpenGrants()[0]
		d.apply(finish(number(first.Id), core.Fence(ledger.OpenAttempt(first).Fence), &wire.Result{}))
		d.settle()
	}
	small := d.needing("mem=8G")
	for n := 2; n < 100 && d.reservationIn("").Host == nil; n++ {
		if d.submit(n, small); n == 5 { // there is room for four
			d.submit(1, d.needing("mem=20G"))
		}
		if d.settle(); n > 5 {
			endOldest()
		}
		d.after(time.Second)
		d.settle()
	}
	if got := d.Explain(d.now, d.task(1).Spec, tid(1)).Waits; got != "needs 20G mem: 32G of 32G mem taken on web1; web1 is kept for it, and begins nothing that would be in its way" {
		t.Errorf("it waits because it %s", got)
	}
	endOldest()
	if got := d.Explain(d.now, small, core.TaskID{}).Candidates[0].Why; got != "kept for task "+tid(1).String()+", which has waited longer for room" {
		t.Errorf("another is told %q", got)
	}
}

// TestWhatIsAssignedHasRoom has members run tasks of all sorts of needs: the log refuses none of
// what is proposed, and all of them are run.
func TestWhatIsAssignedHasRoom(t *testing.T) {
	d := stocked(t, "cpus=8 gpu=2 mem=32G", "cpus=8 mem=64G", "cpus=8 gpu=1 mem=8G")
	luck := rand.New(rand.NewPCG(3, 4))
	kinds := []string{"", "mem=1G", "mem=7G", "mem=40G", "gpu=1", "gpu=2 mem=30G", "cpus=3", "cpus=8", "cpus=0.5 gpu=1", "cpus=2 mem=8G"}
	const tasks = 300
	for n := 1; n <= tasks; n++ {
		d.submit(n, d.needing(kinds[luck.IntN(len(kinds))]))
		d.settle()
	}
	for left := tasks; left > 0; {
		left = 0
		for n := 1; n <= tasks; n++ {
			if ledger.IsFinal(d.task(n).Status) {
				continue
			}
			left++
			if d.on(n) != 0 && luck.IntN(3) == 0 {
				d.apply(finish(n, d.fence(n), &wire.Result{}))
				d.settle()
			}
		}
		d.after(time.Second)
		if d.settle(); d.now > core.Instant(time.Hour) {
			t.Fatalf("%d tasks are left", left)
		}
	}
	if d.refused > 0 {
		t.Errorf("%d assignments were refused", d.refused)
	}
}

// BenchmarkATaskThatEndsWhileManyWait has 100,000 tasks of all sorts of needs wait for 100
// members, on which one ends after the other.
func BenchmarkATaskThatEndsWhileManyWait(b *testing.B) {
	for _, needs := range []bool{false, true} {
		b.Run(map[bool]string{false: "Plain", true: "Needs"}[needs], func(b *testing.B) {
			d, luck := stocked(&testing.T{}, slices.Repeat([]string{"cpus=8 mem=64G"}, 100)...), rand.New(rand.NewPCG(1, 2))
			const waiting = 100_000
			for from := 0; from < waiting; from += 1000 {
				var entry []*wire.Command
				for n := range 1000 {
					s := job()
					if s.Weight = math.Exp(2 * luck.NormFloat64()); needs {
						s.Need = []*wire.Amount{{Name: "cpus", Amount: 1000 * (1 + luck.Uint64N(4))}, {Name: "mem", Amount: 1<<30 + luck.Uint64N(16<<30)}}
					}
					id := core.MintTaskID(int64(from+n+1), [10]byte{})
					entry = append(entry, &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: s}}})
				}
				d.apply(entry...)
				d.settle()
			}
			for b.Loop() {
				open := d.state.OpenGrants()
				t := open[luck.IntN(len(open))]
				d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: t.Id, Fence: ledger.OpenAttempt(t).Fence, Result: &wire.Result{}}}})
				d.settle()
			}
		})
	}
}

// checkKeptForOwnLane lets a large task wait until a member is kept for it, and takes it out of its
// lane. After putBack, the member must be kept for that task, and from others.
func checkKeptForOwnLane(t *testing.T, putBack func(*Machine, *queue.Entry)) {
	d := stocked(t, "cpus=8 mem=32G")
	small := d.needing("mem=8G")
	for n := 2; n < 100 && d.reservationIn("").Host == nil; n++ {
		if d.submit(n, small); n == 5 { // there is room for four
			d.submit(1, d.needing("mem=20G"))
		}
		if d.settle(); n > 5 {
			first := d.state.OpenGrants()[0]
			d.apply(finish(number(first.Id), core.Fence(ledger.OpenAttempt(first).Fence), &wire.Result{}))
			d.settle()
		}
		d.after(time.Second)
		d.settle()
	}
	if d.reservationIn("").Host == nil {
		t.Fatal("no member is kept for it")
	}
	before := d.queue.Lane(d.reservationIn("").Lane)
	e := before.Take(0)
	if d.trim(before) {
		t.Fatal("there are more like it")
	}
	putBack(d.Machine, e)
	res := d.reservationIn("")
	after := d.queue.Lane(res.Lane)
	if after == nil || after == before || !d.chooser.MayKeep(d.request(d.now, after, e), res.Host) {
		t.Error("the member is kept from the task for which it is kept")
	}
	if d.chooser.MayKeep(d.chooser.Plain(&task.Info{Spec: small}, task.Lane{}), res.Host) {
		t.Error("the member is not kept from another task")
	}
}

// While a task waits for a better member, its lane is made anew each time that it is looked at.
func TestAMemberStaysKeptForTheTasksOfALaneThatIsMadeAnew(t *testing.T) {
	checkKeptForOwnLane(t, func(m *Machine, e *queue.Entry) { m.queue.Push(e) })
}

// A task whose grant was refused pauses, and may then belong to another lane.
func TestAMemberStaysKeptForATaskThatReturnsToAnotherLane(t *testing.T) {
	checkKeptForOwnLane(t, func(m *Machine, e *queue.Entry) {
		e.StepAsideForFailures()
		m.queue.SetAside(e, 0)
		m.wake(0)
	})
}

func TestAKeptMemberRunsWhatDoesNotNeedTheScarceThing(t *testing.T) {
	d := stocked(t, "gpu=2 lic=2")
	d.overtake(1, d.needing("gpu=2"), d.needing("gpu=1"))
	if r := d.reservationIn(""); r.Task.ID != tid(1) {
		t.Fatalf("the member is kept for %v, want %v", r.Task.ID, tid(1))
	}
	d.wantPlaced(4, job(), 1)
	d.wantPlaced(5, d.needing("lic=1"), 1)
	d.wantPlaced(6, d.needing("gpu=1"), 0)
}

// The later runs are overtaken and overdue, but what is kept for them would only hold up the first.
func TestNoKeyIsKeptForARunThatWaitsForAnEarlierOne(t *testing.T) {
	d := stocked(t, "cpus=8 mem=32G")
	sc := &wire.Schedule{Name: "s", Cron: "@daily", Overlap: ledger.OverlapQueue, CatchUp: ledger.CatchUpOnce, Spec: job()}
	sc.Spec.Array = 2
	d.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}})
	for n := range 2 {
		id := core.TaskID{0: byte(1 + n)}
		d.apply(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "s", Task: id[:]}}})
		d.settle()
	}
	d.after(time.Second)
	later := slices.IndexFunc(d.queue.Lanes(), func(l *queue.Lane) bool { return l.First().Parent == core.TaskID{0: 2} })
	if later < 0 {
		t.Fatal("the second run has no lane, want one")
	}
	l := d.queue.Lanes()[later]
	for !l.IsStarving() {
		d.queue.CountOvertaken(d.now, queue.Start{Spec: job()}, func(*task.Info) bool { return true })
	}
	p := &pass{Machine: d.Machine, now: d.now.Add(time.Hour)}
	if p.deservesRoom(l, d.fleet.Hosts()) {
		t.Error("deservesRoom = true for the second run, want false while the first is open")
	}
}
