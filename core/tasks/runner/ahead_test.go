package runner

import (
	"fmt"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// waiting is what the last step told of what has not started.
func (b *bench) waiting() []core.Fence {
	for _, f := range b.seen {
		if h, ok := f.(Held); ok {
			return h.Waiting
		}
	}
	return nil
}

func TestWhatMustNotRunTwiceWaitsHereAndNothingOvertakesIt(t *testing.T) {
	b := newBench(t, 1)
	b.running(1)
	b.grant(2)
	b.once(3)
	b.grant(4)
	b.want("journal intent 4;")
	b.sync()
	b.want("queue at 1 2;")
	b.do(ended(1, &wire.Result{}))
	b.want("")
	b.do(ended(2, &wire.Result{}))
	b.want("report 1 exit 0;report 2 exit 0;journal intent 3 ended 1 ended 2;")
	b.sync()
	b.want("exec 3;queue at 1 4;")
}

func TestWhatWaitsForASlotHasItsIntentOnDiskAndMayBeTakenBack(t *testing.T) {
	b := newBench(t, 1)
	b.running(1)
	b.grant(2)
	b.want("journal intent 2;")
	b.once(3)
	b.want("") // its intent would make an end of it that nobody can undo
	b.sync()
	b.want("queue at 1 2;")
	b.after(heldEvery)
	if got := fmt.Sprint(b.waiting()); got != "[2]" {
		t.Fatalf("it would give back %s", got)
	}
	for _, n := range []int{1, 2} {
		k := kill(n, n)
		k.Kill.Unstarted = true
		b.do(k)
		b.want(map[int]string{1: "", 2: "recall 2;"}[n])
	}
	b.do(unbegun(2))
	b.want("refuse 2;")
	b.grant(2)
	b.want("refuse 2;")
	b.do(ended(1, &wire.Result{}))
	b.want("report 1 exit 0;journal forgotten 2 intent 3 ended 1;")
	b.sync()
	b.want("exec 3;")
}

func TestWhatHasBegunMeanwhileIsNotTakenBack(t *testing.T) {
	b := newBench(t, 1)
	b.running(1)
	for n := 2; n <= 3; n++ {
		b.grant(n)
	}
	b.sync()
	b.do(kill(2, 2))
	b.want("recall 2;")
	b.do(kill(3, 3))
	b.want("recall 3;")
	b.do(kill(3, 3)) // again
	b.want("")
	b.do(ended(1, &wire.Result{})) // and 2 begins before it hears of that
	b.do(started(2, 102))
	b.want("terminate 2 after 5s;journal started 2;")
	b.do(unbegun(3))
	b.want("refuse 3;report 1 exit 0;journal forgotten 3 ended 1;")
	b.do(unbegun(2))
	b.want("")
	b.do(ended(2, &wire.Result{Cancelled: true}))
	b.sync()
	b.want("report 2 cancelled;")
}

func TestWhoPartsGivesBackWhatHasNotStarted(t *testing.T) {
	b := newBench(t, 1)
	b.running(1)
	b.grant(2)
	b.sync()
	b.grant(3)
	b.do(Parting{})
	b.want("recall 2;refuse 3;")
	b.do(unbegun(2))
	b.want("refuse 2;")
	if got := fmt.Sprint(b.Fences()); got != "[1]" {
		t.Fatalf("it holds %s", got)
	}
}

func TestEndsGatherWhileOthersAreReady(t *testing.T) {
	b := newBench(t, 1)
	b.running(1)
	for n := 2; n <= 5; n++ {
		b.grant(n)
	}
	b.sync()
	b.do(ended(1, &wire.Result{}))
	b.want("")
	b.after(endsFor - 1)
	b.want("")
	b.do(ended(2, &wire.Result{}))
	b.want("")
	b.after(1)
	b.want("report 1 exit 0;report 2 exit 0;journal ended 1 ended 2;")
	b.sync()
	b.want("")
	b.do(ended(3, &wire.Result{}))
	b.do(ended(4, &wire.Result{}))
	b.want("report 3 exit 0;report 4 exit 0;journal ended 3 ended 4;") // nothing waits any more
}

func TestWhatThisMachineCannotBeginIsGivenBack(t *testing.T) {
	b := newBench(t, 1)
	b.once(1)
	b.want("journal intent 1;")
	b.sync()
	b.want("exec 1;")
	b.do(unbegun(1))
	b.want("refuse 1;")
	b.grant(2)
	b.want("journal forgotten 1 intent 2;")
}

func TestWhatHadToWaitForItsFilesIsNotTakenBackForThat(t *testing.T) {
	b := newBench(t, 1)
	held := func(want string) {
		t.Helper()
		b.after(heldEvery)
		if got := fmt.Sprint(b.waiting()); got != want {
			t.Errorf("it would give back %s, not %s", got, want)
		}
	}
	for n := 1; n <= 2; n++ {
		g := grant(n, 1, n)
		g.Spec.Files = &wire.Blob{Id: make([]byte, 32)}
		b.do(Granted{Grant: g})
	}
	held("[]")
	b.do(Fetched{Fence: 1})
	held("[]") // it begins once its intent is on disk
	b.sync()
	b.want("exec 1;")
	b.do(Fetched{Fence: 2})
	held("[2]") // for a slot
}

// The leader asks for it only when the member is late, and it may move only after a refusal.
func TestATaskThatRunsOnceIsGivenBackOnRequestUntilItHasBegun(t *testing.T) {
	b := newBench(t, 1)
	b.running(1)
	b.once(2)
	k := kill(2, 2)
	k.Kill.Unstarted = true
	b.do(k)
	b.want("refuse 2;")
	b.do(ended(1, &wire.Result{}))
	b.want("report 1 exit 0;journal ended 1;")
	b.once(2)
	b.want("refuse 2;")
}
