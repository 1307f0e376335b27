package balance

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// The cluster of every Scenario.
const (
	ScenarioMembers = 3
	ScenarioSlots   = 2 // of each member
)

// A Fault is what is wrong with the last member of a Scenario.
type Fault int

// The faults.
const (
	Healthy   Fault = iota
	Busy            // it reports that other programs use 90% of its processors
	TurnsSlow       // tasks that start between SlowFrom and SlowUntil take SlowBy times as long
	Missing         // it lacks the program
	Fails           // tasks exit 1 at once
	Hangs           // tasks run until HangLimit, their time limit
)

// The figures of the faults.
const (
	SlowFrom  = time.Second
	SlowUntil = 4 * time.Second
	SlowBy    = 4
	HangLimit = 2 * time.Second
)

// A Scenario is a small workload that runs both here and, in scripts/bench, on real nodes.
// Nothing tells the dispatcher how long its tasks take, or how fast its members are.
type Scenario struct {
	Name      string
	Seconds   []float64 // of each task, on the fastest member
	Unequal   bool      // the members take 1, 2 and 4 times as long
	Named     bool      // single tasks, with a name for each length; otherwise one list
	Computes  bool      // the tasks use the processor; otherwise they wait
	Recurring bool      // it has run twice just before
	Bad       int       // so many of ten tasks exit 1 at their end, on any member
	Fault     Fault
	Retries   int
}

// Scenarios returns all of them. The seed draws the lengths of the tasks that differ.
func Scenarios(seed uint64) []Scenario {
	luck := rand.New(rand.NewPCG(seed, 0x5ce))
	same := func(n int, seconds float64) []float64 { return slices.Repeat([]float64{seconds}, n) }
	mixed := make([]float64, 48) // from 0.05 to 3 seconds
	for i := range mixed {
		mixed[i] = math.Round(5*math.Pow(60, luck.Float64())) / 100
	}
	return []Scenario{
		{Name: "equal members, waiting", Seconds: same(60, 0.5)},
		{Name: "equal members, computing", Seconds: same(48, 0.25), Computes: true},
		{Name: "equal members, mixed lengths", Seconds: mixed},
		{Name: "unequal members", Seconds: same(34, 0.5), Unequal: true},
		{Name: "unequal members, short list", Seconds: same(20, 0.75), Unequal: true},
		{Name: "unequal members, mixed lengths", Seconds: mixed[:30], Unequal: true},
		{Name: "unequal members, recurring list", Seconds: same(20, 1), Unequal: true, Recurring: true},
		{Name: "unequal members, recurring names", Seconds: slices.Repeat([]float64{0.25, 0.5, 1.5}, 10), Unequal: true, Named: true, Recurring: true},
		{Name: "one member busy", Seconds: same(60, 0.5), Fault: Busy},
		{Name: "one turns slow and recovers", Seconds: same(90, 0.5), Fault: TurnsSlow},
		{Name: "one lacks the program", Seconds: same(60, 0.4), Fault: Missing},
		{Name: "one fails", Seconds: same(60, 0.4), Fault: Fails},
		{Name: "one fails, one retry", Seconds: same(60, 0.4), Fault: Fails, Retries: 1},
		{Name: "one hangs, one retry", Seconds: same(60, 0.4), Fault: Hangs, Retries: 1},
		{Name: "3 of 10 lines fail anywhere", Seconds: mixed, Bad: 3},
		{Name: "all lines fail anywhere", Seconds: mixed, Bad: 10},
	}
}

// Slowness returns how many times as long as on the first member tasks take on a member.
func (s *Scenario) Slowness(member int) float64 {
	if s.Unequal {
		return float64(int(1) << member)
	}
	return 1
}

// Exit returns the exit code of a task on a healthy member.
func (s *Scenario) Exit(task int) int {
	if task*7%10 < s.Bad {
		return 1
	}
	return 0
}

// Rounds returns how often the workload runs. The last round is measured.
func (s *Scenario) Rounds() int {
	if s.Recurring {
		return 3
	}
	return 1
}

// Working returns how many members can complete a task.
func (s *Scenario) Working() int {
	if s.Fault >= Missing {
		return ScenarioMembers - 1
	}
	return ScenarioMembers
}

// Bound returns a time in which no policy completes all tasks.
func (s *Scenario) Bound() time.Duration {
	w := s.workload()
	w.members, w.tasks = w.members[:s.Working()], w.tasks[:len(s.Seconds)]
	return w.bound()
}

// FirstFree returns how long it takes to give each task in turn to the first free slot. It leaves
// out a broken member, which would save time by failing most tasks.
func (s *Scenario) FirstFree() time.Duration {
	free := make([]time.Duration, s.Working()*ScenarioSlots)
	for i := range s.Seconds {
		slot := slices.Index(free, slices.Min(free))
		took, _ := s.attempt(i, slot/ScenarioSlots, free[slot])
		free[slot] += took
	}
	return slices.Max(free)
}

// Allowance returns how many times as long as on the first free slot the scenario may take.
func (s *Scenario) Allowance() float64 {
	if s.Fault == Hangs { // each trial there costs a whole time limit
		return 1.4
	}
	return 1.05
}

// Run lets the dispatcher place the tasks, and returns how long that took and how many failed.
func (s *Scenario) Run(seed uint64) (took time.Duration, failed int) {
	l := newLeader(&Case{Members: ScenarioMembers, Slots: ScenarioSlots, Stale: time.Second, Seed: seed}, s.workload())
	for round := range s.Rounds() {
		first, began := round*len(s.Seconds), l.now
		l.attempt = func(i, member int, start time.Duration) (time.Duration, *wire.Result) {
			return s.attempt(i-first, member, start)
		}
		if s.Named {
			for i := range s.Seconds {
				l.at(began.Add(time.Duration(i)*2*syncTime), func() { l.submit(first + i) })
			}
		} else {
			l.submitSpec(first, &wire.Spec{Name: "job", Argv: []string{"job"}, Array: uint32(len(s.Seconds)), Retries: uint32(s.Retries)})
		}
		for l.failed = 0; l.ended < first+len(s.Seconds); {
			l.next()
		}
		took = l.now.Sub(began)
	}
	return took, l.failed
}

func (s *Scenario) workload() *workload {
	w := &workload{straggler: -1, has: amounts{ScenarioSlots * processor}}
	for i := range ScenarioMembers {
		w.members = append(w.members, machine{slots: ScenarioSlots, speed: 1 / s.Slowness(i), told: s.Slowness(i), spells: []spell{{rate: 1, slow: 1}}})
	}
	if s.Fault == Busy {
		w.members[ScenarioMembers-1].spells[0].others = 0.9
	}
	for _, seconds := range slices.Repeat(s.Seconds, s.Rounds()) {
		w.tasks = append(w.tasks, task{size: seconds, name: fmt.Sprint("job", seconds), need: amounts{processor}})
	}
	return w
}

// attempt returns how long a task takes on a member, and its result.
func (s *Scenario) attempt(task, member int, start time.Duration) (time.Duration, *wire.Result) {
	took := time.Duration(s.Seconds[task] * s.Slowness(member) * float64(time.Second))
	took += time.Duration(task%2) * 2 * syncTime // real tasks do not end in step
	switch {
	case member < ScenarioMembers-1:
	case s.Fault == TurnsSlow && start >= SlowFrom && start < SlowUntil:
		took *= SlowBy
	case s.Fault == Missing:
		return time.Millisecond, &wire.Result{Exit: int32(core.CodeNotFound), Error: "job: command not found", Unstarted: true}
	case s.Fault == Fails:
		return time.Millisecond, &wire.Result{Exit: 1}
	case s.Fault == Hangs:
		return HangLimit, &wire.Result{Exit: 143, Signal: 15, TimedOut: true}
	}
	r := &wire.Result{Exit: int32(s.Exit(task)), CpuNanos: int64(time.Millisecond)}
	if s.Computes {
		r.CpuNanos = int64(took)
	}
	return took, r
}
