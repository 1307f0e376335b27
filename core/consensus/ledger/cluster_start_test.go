package ledger

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
)

// workFor lets a cluster with a leader run. Like the timetable, it writes to the log only if a review is due.
func (b *book) workFor(d time.Duration) {
	b.Helper()
	for end := b.now + int64(d); b.now < end; b.later(time.Second) {
		outages := Outages{b.State}
		if outages.Possible() && outages.Due(b.now, nil) {
			b.reviewAfter(0)
		}
	}
}

// A startScene is a cluster that is stopped and started, and knows which machines it has outlived.
// Machine 1 leads, and machine 3 is a worker.
type startScene struct {
	*book
	random    *rand.Rand
	instances map[uint64]uint32
	up        []uint64 // without the leader
	off       []uint64
	story     []string
}

func newStartScene(t *testing.T, seed uint64) *startScene {
	s := &startScene{book: chained(t), random: rand.New(rand.NewPCG(seed, 0)), instances: map[uint64]uint32{1: 1, 3: 1}, up: []uint64{3}}
	s.withWorker(core.FeaturesNow)
	s.yes(makeToken(1, time.Hour, 0))
	for _, id := range []uint64{2, 4, 5, 6} {
		s.yes(admitting(1, id, sceneName(id)))
		s.boot(id)
	}
	s.scheduled(onMachine(""))
	return s
}

func sceneName(id uint64) string {
	if id == 3 {
		return "w"
	}
	return fmt.Sprint("web", id)
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (s *startScene) tell(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf(format, args...))
}

func (s *startScene) work(choices ...time.Duration) {
	d := oneOf(s.random, choices...)
	s.tell("the cluster works for %v", d)
	s.workFor(d)
}

func (s *startScene) boot(id uint64) {
	s.tell("%s boots", sceneName(id))
	s.instances[id]++
	c := restarted(id, sceneName(id))
	c.GetMemberUp().Rows[0].Instance = s.instances[id]
	s.yes(c)
	s.off = slices.DeleteFunc(s.off, func(other uint64) bool { return other == id })
	if id != 1 {
		s.up = append(s.up, id)
	}
}

// loseSome puts some machines down, a few seconds apart.
func (s *startScene) loseSome() {
	s.random.Shuffle(len(s.up), func(i, j int) { s.up[i], s.up[j] = s.up[j], s.up[i] })
	for range s.random.IntN(len(s.up) + 1) {
		id := s.up[0]
		reason := oneOf(s.random, Crash, Shutdown, Restart)
		s.tell("%s is down: %s", sceneName(id), reason)
		s.yes(down(reason, id, s.instances[id]))
		s.up = s.up[1:]
		s.off = append(s.off, id)
		if id == 3 && reason == Crash { // it has taken five seconds longer to notice that
			s.work(0, 2*time.Second)
		} else {
			s.work(0, 2*time.Second, 7*time.Second)
		}
	}
}

// rewriteRows changes the records of some machines that are down.
func (s *startScene) rewriteRows() {
	for _, id := range s.off {
		c := oneOf(s.random, nil, drainMember(id, false), down(Overdue, id, s.instances[id]))
		if c != nil {
			s.tell("the log gets %v", c)
			s.yes(c)
		}
	}
}

// restart stops all machines, and starts the leader. The log lists some of the others as up until then.
func (s *startScene) restart() {
	s.tell("the cluster stops")
	s.later(oneOf(s.random, 3*time.Minute, 24*time.Hour))
	s.reload()
	s.yes(offers(1, s.random.IntN(2) == 0)) // the leader's own entry need not be the first
	s.boot(1)
	for _, id := range s.up {
		s.yes(down(Crash, id, s.instances[id]))
	}
	s.off = append(s.off, s.up...)
	s.up = nil
}

func TestAStartWaitsOnlyForTheMachinesThatStoppedWithTheCluster(t *testing.T) {
	for seed := range uint64(200) {
		s := newStartScene(t, seed)
		for range 3 {
			s.loseSome()
			s.work(15*time.Second, time.Minute, 10*time.Minute)
			s.rewriteRows()
			dead := slices.Clone(s.off)
			s.loseSome()
			s.restart()
			s.work(0, 30*time.Second, 2*time.Minute)
			for _, id := range slices.Clone(s.off) {
				got := Outages{s.State}.isBooting(s.directory.Find(core.NodeID(id)))
				if want := !slices.Contains(dead, id); got != want {
					t.Fatalf("seed %d: runs wait for %s: %t, want %t\n%s", seed, sceneName(id), got, want, strings.Join(s.story, "\n"))
				}
				if s.random.IntN(3) > 0 {
					s.boot(id)
				}
			}
		}
	}
}

func TestNoRunWaitsForAMachineThatDiedBeforeTheStop(t *testing.T) {
	for name, job := range jobsOnlyForWeb2() {
		beginsAt(t, 15, name, func(b *book) bool {
			b.watchJob(job)
			b.yes(down(Crash, 2, 1))
			b.reviewAfter(15 * time.Second)
			b.yes(restarted(1, "web1"))
			b.jobIsDue()
			return len(Runs{b.State}.open("job")) == 0
		})
	}
}

func TestTheSilenceOfAWorkerCountsTowardsStayingDown(t *testing.T) {
	for reason, want := range map[string]bool{Crash: true, Shutdown: false} {
		s := newStartScene(t, 0)
		s.yes(down(reason, 3, 1))
		s.workFor(7 * time.Second)
		if got := s.directory.Find(3).StayedDown; got != want {
			t.Errorf("%s: the worker has stayed down: %t, want %t", reason, got, want)
		}
	}
}

func TestAMachineThatStaysDownCostsOneEntry(t *testing.T) {
	b := chained(t)
	b.watchJob(onMachine(""))
	b.yes(down(Crash, 2, 1))
	before := b.applied
	b.workFor(time.Hour)
	if got := b.applied - before; got != 1 {
		t.Errorf("the log has grown by %d entries, want 1", got)
	}
}

func TestTheWaitForABootingMachineMakesNoJobWithSkipDownOverdue(t *testing.T) {
	beginsAt(t, 15, "in time", func(b *book) bool {
		b.watchJob(onMachine("", skipDown))
		b.yes(down(Crash, 2, 1))
		b.yes(restarted(1, "web1"))
		for range 2 {
			part := core.TaskID(b.Elements(core.TaskID(b.jobIsDue().Id))[0].Id)
			b.yes(finishOf(part, b.yes(assignTo(part, 1, 1, 2)).Fence, exit(0)))
		}
		job, _ := b.Schedule("job")
		return len(Runs{b.State}.open("job")) == 1 && job.SucceededNanos != 0 && job.BusyOn == ""
	})
}
