package dispatch

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/queue"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// sharedDesk leads one member of today's level with so many slots and as many processors.
func sharedDesk(t *testing.T, slots int) *desk {
	d := stocked(t, fmt.Sprintf("cpus=%d", slots))
	d.hear(1, slots, 0)
	return d
}

func by(user string, s *wire.Spec) *wire.Spec {
	s.By = user
	return s
}

// listBy is a task with so many lines.
func listBy(user string, lines uint32) *wire.Spec {
	s := by(user, job())
	s.Array, s.Items, s.MaxFailures = lines, &wire.Blob{Id: make([]byte, 32)}, -1
	return s
}

func (d *desk) add(n int, s *wire.Spec) {
	d.Helper()
	d.submit(n, s)
	d.settle()
}

// finishOldest ends the attempt that was granted first, after so much time.
func (d *desk) finishOldest(after time.Duration) {
	d.Helper()
	d.after(after)
	d.settle()
	t := d.state.OpenGrants()[0]
	d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: t.Id, Fence: ledger.OpenAttempt(t).Fence, Result: &wire.Result{}}}})
	d.settle()
}

func (d *desk) slotsByUser() string {
	counts := map[string]int{}
	for _, t := range d.state.OpenGrants() {
		counts[t.Spec.By]++
	}
	return countsByUser(counts)
}

func TestATaskAndAScheduleGetTheNextTwoSlotsBehindALongList(t *testing.T) {
	for _, slots := range []int{1, 4} {
		for _, owner := range []string{"sam", "root"} {
			d := sharedDesk(t, slots)
			d.add(1, listBy("sam", 50_000))
			d.finishOldest(time.Hour)
			d.add(2, by("sue", job()))
			sc := &wire.Schedule{Name: "s", Cron: "@daily", Overlap: ledger.OverlapSkip, CatchUp: ledger.CatchUpOnce, Spec: by(owner, job())}
			due := tid(3)
			d.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}},
				&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "s", Task: due[:]}}})
			d.finishOldest(time.Second)
			d.finishOldest(time.Second)
			if len(d.task(2).Attempts) != 1 || len(d.task(3).Attempts) != 1 {
				t.Errorf("%d slots, a schedule of %s: the task is %s, the schedule's %s", slots, owner, d.task(2).Status, d.task(3).Status)
			}
		}
	}
}

func TestSlotsAreSharedAmongUsersWhateverTheirJobs(t *testing.T) {
	d := sharedDesk(t, 8)
	for n := range 2 * queue.MaxJobs {
		d.add(n+1, listBy("sam", 20))
	}
	d.add(100, listBy("sue", 100))
	for range 20 {
		d.finishOldest(time.Second)
	}
	if got := d.slotsByUser(); got != "4 (sam), 4 (sue)" || len(d.queue.Lanes()) > queue.MaxJobs+2 {
		t.Errorf("slots: %s, in %d lanes", got, len(d.queue.Lanes()))
	}
	d.add(101, by("rita", job()))
	d.add(102, by("rita", job()))
	if got := d.Explain(d.now, d.task(102).Spec, tid(102)).Waits; !strings.Contains(got, "1 (rita)") || !strings.HasSuffix(got, "slots in use: 4 (sam), 4 (sue)") {
		t.Errorf("the second task of rita waits because %q", got)
	}
}

func TestPriorityGoesBeforeFairShareForWhatItIsWorth(t *testing.T) {
	d := sharedDesk(t, 4)
	urgent := listBy("sam", 1000)
	urgent.Priority = 1
	d.add(1, urgent)
	d.add(2, by("sue", job()))
	for len(d.task(2).Attempts) == 0 && d.now < core.Instant(time.Hour) {
		d.finishOldest(time.Minute)
	}
	if d.now != core.Instant(task.PriorityWorth) {
		t.Errorf("the task of normal priority began after %v", time.Duration(d.now))
	}
}

func TestAWideTaskGetsRoomByHowLongItHasWaited(t *testing.T) {
	for priority, wait := range map[int32]time.Duration{0: queue.Patience, 1: queue.PatienceHigh} {
		d := sharedDesk(t, 4)
		d.add(1, listBy("sam", 1000))
		wide := by("sue", d.needing("cpus=4"))
		wide.Priority = priority
		d.add(2, wide)
		for d.on(2) == 0 && d.now < core.Instant(10*time.Minute) {
			d.finishOldest(2 * time.Second)
		}
		if took := time.Duration(d.now); took < wait || took > wait+10*time.Second {
			t.Errorf("with priority %d it began after %v, want soon after %v", priority, took, wait)
		}
	}
}

// Whatever mix of users, jobs, widths and priorities waits, each user is served again within a
// bounded number of ends, although all keep submitting.
func TestNobodyStarves(t *testing.T) {
	const users, ends, bound = 4, 400, 80
	for seed := range uint64(12) {
		luck := rand.New(rand.NewPCG(seed, 1))
		d := sharedDesk(t, 1<<luck.IntN(3))
		specs, served, waits, n := make([]*wire.Spec, users), make([]int, users), make([]int, users), 0
		for u := range specs {
			specs[u] = by(fmt.Sprint(u), job())
			specs[u].Priority, specs[u].Array = int32(luck.IntN(3)-1), uint32(luck.IntN(2)*30)
			if luck.IntN(3) == 0 {
				specs[u].Need = things(t, fmt.Sprintf("cpus=%d", d.fleet.Hosts()[0].Slots()))
			}
		}
		for end, last := 0, uint64(0); end < ends; end++ {
			clear(waits)
			for _, task := range d.state.QueuedTasks() {
				waits[task.Spec.By[0]-'0']++
			}
			for u := range specs {
				for k := waits[u]; k < 1+u; k += 1 + int(specs[u].Array) {
					n++
					d.add(n, specs[u])
				}
			}
			for _, task := range d.state.OpenGrants() {
				if fence := ledger.OpenAttempt(task).Fence; fence > last {
					served[task.Spec.By[0]-'0'], last = end, fence
				}
			}
			for u, at := range served {
				if end-at > bound {
					t.Fatalf("seed %d: user %d has had no slot for %d ends: %v", seed, u, bound, specs)
				}
			}
			d.finishOldest(30 * time.Second)
		}
		for len(d.state.OpenGrants()) > 0 {
			d.finishOldest(30 * time.Second)
		}
		d.do(Tick{})
		if d.state.Open() > 0 || d.queue.NumShares() > 0 {
			t.Errorf("seed %d: %d tasks are left, and %d shares", seed, d.state.Open(), d.queue.NumShares())
		}
	}
}

func TestCancelledTasksAreNotAhead(t *testing.T) {
	d := sharedDesk(t, 1)
	for n := 1; n <= 4; n++ {
		d.add(n, by("alice", job()))
	}
	d.add(5, listBy("bob", 10))
	d.add(6, by("alice", job()))
	for _, n := range []int{2, 3, 5} {
		d.apply(cancel(n))
	}
	if got, want := d.aheadText(d.task(6)), "; tasks ahead of it: about 1 (alice); slots in use: 1 (alice)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLargerLinesAreAhead(t *testing.T) {
	d := sharedDesk(t, 2)
	d.add(1, by("alice", listOf(1<<20, 2<<20, 4<<20, 8<<20, 16<<20, 32<<20)))
	for _, line := range d.state.QueuedTasks() {
		want := ""
		if line.N < 4 { // the last two run
			want = fmt.Sprintf("; tasks ahead of it: about %d (alice); slots in use: 2 (alice)", 4-line.N)
		}
		if got := d.aheadText(line); got != want {
			t.Errorf("line %d: got %q, want %q", line.N, got, want)
		}
	}
	if got := len(d.state.QueuedTasks()); got != 4 {
		t.Errorf("%d lines wait, want 4", got)
	}
}

func TestLargerLinesAreAheadBeforeAnyHasStarted(t *testing.T) {
	d := sharedDesk(t, 2)
	d.add(1, by("alice", job()))
	d.add(2, by("alice", job()))
	d.add(3, by("alice", listOf(1<<20, 4<<20, 16<<20)))
	lines := d.state.QueuedTasks()
	if len(lines) != 3 {
		t.Fatalf("%d lines wait, want 3", len(lines))
	}
	for _, line := range lines {
		want := ""
		if line.N < 3 {
			want = fmt.Sprintf("; tasks ahead of it: about %d (alice); slots in use: 2 (alice)", 3-line.N)
		}
		if got := d.aheadText(line); got != want {
			t.Errorf("line %d: got %q, want %q", line.N, got, want)
		}
	}
}
