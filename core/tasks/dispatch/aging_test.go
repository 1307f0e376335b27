package dispatch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// A stream keeps two tasks of one kind waiting.
type stream struct {
	spec    *wire.Spec
	waiting []int
}

// traffic runs streams of tasks that take 5 to 20 seconds each.
type traffic struct {
	*desk
	rand    *rand.Rand
	streams []*stream
	last    int              // the number of the last task
	endless map[int]bool     // tasks that never end
	began   func(*wire.Task) // is told of each task of a stream that has started
}

func newTraffic(d *desk, seed uint64, specs ...*wire.Spec) *traffic {
	tr := &traffic{desk: d, rand: rand.New(rand.NewPCG(seed, 1)), endless: map[int]bool{}, began: func(*wire.Task) {}}
	for _, spec := range specs {
		tr.streams = append(tr.streams, &stream{spec: spec})
	}
	return tr
}

func (tr *traffic) next(spec *wire.Spec) int {
	tr.last++
	tr.add(tr.last, proto.CloneOf(spec))
	return tr.last
}

// step lets five seconds pass. Tasks end one at a time, so that no two things are freed at once.
func (tr *traffic) step() {
	tr.after(5 * time.Second)
	tr.settle()
	for _, t := range tr.state.OpenGrants() {
		if n := number(t.Id); !tr.endless[n] && (tr.rand.IntN(2) == 0 || tr.now.Sub(tr.grants.Of(tid(n)).Granted) >= 20*time.Second) {
			tr.apply(finish(n, tr.fence(n), &wire.Result{}))
			tr.settle()
		}
	}
	for _, s := range tr.streams {
		var waiting []int
		for _, n := range s.waiting {
			if t, ok := tr.state.Task(tid(n)); ok && t.Status == ledger.Queued {
				waiting = append(waiting, n)
			} else if ok {
				tr.began(t)
			}
		}
		for len(waiting) < 2 {
			waiting = append(waiting, tr.next(s.spec))
		}
		s.waiting = waiting
	}
}

// await runs until a task has started, and returns how long that took, or the limit.
func (tr *traffic) await(n int, limit time.Duration) time.Duration {
	from := tr.now
	for tr.task(n).Status == ledger.Queued && tr.now.Sub(from) < limit {
		tr.step()
	}
	return tr.now.Sub(from)
}

func keyed(user, key string) *wire.Spec {
	s := by(user, job())
	s.Exclusive = key
	return s
}

// anyConstraints returns a task that may want a key, a limit, a GPU, memory and a member.
func anyConstraints(d *desk, r *rand.Rand, user string) *wire.Spec {
	s := by(user, d.needing([]string{"", "", "", "gpu=1", "mem=6G", "cpus=3"}[r.IntN(6)]))
	s.Exclusive = []string{"", "", "a", "b"}[r.IntN(4)]
	s.AtMost = things(d.T, []string{"", "", "", "c=1"}[r.IntN(4)])
	s.On = []string{"", "", "web1", "web2"}[r.IntN(4)]
	s.Priority = []int32{-1, 0, 0, 0, 1}[r.IntN(5)]
	return s
}

func TestWaitingIsBoundedWhateverATaskWaitsFor(t *testing.T) {
	seeds := uint64(150)
	if testing.Short() {
		seeds = 30
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 2))
		d := stocked(t, "cpus=4 mem=8G gpu=1", "cpus=4 mem=8G gpu=1")
		d.hear(1, 4, 0)
		d.hear(2, 4, 0)
		var specs []*wire.Spec
		for i := range 2 + r.IntN(4) {
			specs = append(specs, anyConstraints(d, r, fmt.Sprint("user", i%3)))
		}
		tr := newTraffic(d, seed, specs...)
		for _, on := range []string{"web1", "web2"} { // so that the others mostly have fewer slots
			tr.endless[tr.next(by("sue", jobOn(on)))] = true
		}
		for range 5 {
			tr.step()
		}
		spec := anyConstraints(d, r, "sue")
		limit := 15 * time.Minute
		for _, other := range specs {
			limit = max(limit, 15*time.Minute+time.Duration(other.Priority-spec.Priority)*task.PriorityWorth)
		}
		if tr.await(tr.next(spec), limit) >= limit {
			t.Errorf("seed %d: %v still waits after %v beside %v", seed, spec, limit, specs)
		}
		if d.refused > 0 {
			t.Errorf("seed %d: the ledger has refused %d assignments", seed, d.refused)
		}
	}
}

func TestAKeyOrAGPUIsLostOnlySoOften(t *testing.T) {
	for _, name := range []string{"key", "gpu"} {
		d := stocked(t, "cpus=8 gpu=1")
		spec := func(user string) *wire.Spec {
			if name == "gpu" {
				return by(user, d.needing("gpu=1"))
			}
			return keyed(user, "db")
		}
		tr := newTraffic(d, 1, spec("sam"))
		tr.endless[tr.next(by("sue", job()))] = true
		tr.step()
		tr.step()
		overtaken := 0
		tr.began = func(*wire.Task) { overtaken++ }
		// Tasks take five seconds or more, so that patience allows for twelve.
		waited := tr.await(tr.next(spec("sue")), time.Hour)
		if overtaken > 13 {
			t.Errorf("%s: overtaken %d times in %v", name, overtaken, waited)
		}
	}
}

func TestAgingDoesNotHandAllSlotsToAUserWithLongTasks(t *testing.T) {
	d := sharedDesk(t, 8)
	tr := newTraffic(d, 1, slices.Repeat([]*wire.Spec{by("sam", job())}, 8)...)
	tr.step()
	for range 8 {
		tr.endless[tr.next(by("sue", job()))] = true
	}
	for range 15 * time.Minute / (5 * time.Second) {
		tr.step()
	}
	if got := d.queue.Slots(task.User{Name: "sue"}); got < 5 || got > 6 {
		t.Errorf("after 15 minutes: %s; want 5 or 6 of sue", d.slotsByUser())
	}
}

func TestAKeyThatIsNeverFreedLetsTheReservationOfAnotherLapse(t *testing.T) {
	d := sharedDesk(t, 8)
	limited := by("sam", job())
	limited.AtMost = things(t, "c=1")
	tr := newTraffic(d, 1, limited)
	tr.endless[tr.next(keyed("sue", "a"))] = true
	both := keyed("sue", "a")
	both.AtMost = limited.AtMost
	tr.next(both)
	reserved := time.Duration(0)
	for range time.Hour / (5 * time.Second) {
		tr.step()
		if d.reservationIn("").KeysUntil != 0 {
			reserved += 5 * time.Second
		}
	}
	if reserved == 0 || reserved > 8*time.Minute {
		t.Errorf("the key was reserved for %v of an hour", reserved)
	}
}

func TestTasksWithKeysOfTheirOwnShareALane(t *testing.T) {
	d := sharedDesk(t, 2)
	for n := 1; n <= 600; n++ {
		d.add(n, keyed("sam", fmt.Sprint("customer-", (n+1)/2)))
	}
	for range 600 {
		if lanes := len(d.queue.Lanes()); lanes > 3 {
			t.Fatalf("%d lanes", lanes)
		}
		d.finishOldest(time.Second)
	}
}
