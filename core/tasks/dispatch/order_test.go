package dispatch

import (
	"math/rand/v2"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func after(s *wire.Spec, n int) *wire.Spec {
	id := tid(n)
	s.After = append(s.After, id[:])
	return s
}

func TestWhatWaitsForAnotherIsAssignedWhenThatHasSucceeded(t *testing.T) {
	d := newDesk(t, 4)
	d.submit(1, job())
	d.settle()
	d.submit(2, after(job(), 1))
	if planned, ok := d.PlanFor(d.now, submit(3, after(job(), 1)).GetSubmit()); ok {
		t.Fatalf("it is planned before it may begin: %v", planned)
	}
	d.settle()
	if d.on(2) != 0 {
		t.Fatal("it is assigned before the other has ended")
	}
	d.do(Deposed{})
	d.do(Led{})
	d.hear(1, 4, 0)
	d.settle()
	if d.on(2) != 0 {
		t.Fatal("the next leader assigns it")
	}
	d.apply(finish(1, d.fence(1), &wire.Result{}))
	d.settle()
	if d.on(2) != 1 {
		t.Fatalf("it is %v", d.task(2))
	}
}

// BenchmarkManyWaitForOne is the end of a task for which 50,000 wait: from the entry
// that says so until the dispatcher has them all.
func BenchmarkManyWaitForOne(b *testing.B) {
	const many = 50_000
	for b.Loop() {
		b.StopTimer()
		state := ledger.New(core.ClusterID{1}, "bench")
		apply := func(c ...*wire.Command) []ledger.Outcome {
			return state.Apply(state.Applied()+1, &wire.Entry{WallNanos: 1, Commands: c})
		}
		m := New(Options{Self: 1, Ledger: func() *ledger.State { return state }, Rand: rand.New(rand.NewPCG(1, 2))})
		apply(up(1, 1))
		apply(submit(1, job()))
		first := tid(1)
		fence := apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: first[:], Attempt: 1, Node: 1, Instance: 1}}})[0].Fence
		for n := range many {
			apply(submit(n+2, after(job(), 1)))
		}
		m.Step(0, Led{})
		b.StartTimer()
		m.Step(0, Applied{apply(finish(1, fence, &wire.Result{}))})
		if has := m.queue.Len() + m.fleet.NumPlans(); has != many {
			b.Fatalf("the dispatcher has %d", has)
		}
	}
}
