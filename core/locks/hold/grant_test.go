package hold

import (
	"slices"
	"testing"
	"time"

	"hb/core"
)

func renews(effects []Effect) bool {
	return slices.ContainsFunc(effects, func(f Effect) bool { _, is := f.(Renew); return is })
}

func TestACommandStartsOnceItsGrantIsConfirmed(t *testing.T) {
	b := newBench(t, Options{Command: "job", Wait: true})
	if f := b.m.Step(b.now, Granted{Fence: 7, Left: core.Lease, Until: b.now.Add(core.Lease), Confirm: true}); len(f) != 1 || !renews(f) {
		t.Fatalf("the effects are %#v, want one Renew", f)
	}
	b.renew()
	b.want("Acquire@0s StartCommand@0s")
	for range 20 { // with the node's clock it needs no more
		b.pass(core.LeaseEvery)
		if f := b.m.Step(b.now, Granted{Fence: 7, Left: core.Lease, Until: b.now.Add(core.Lease)}); renews(f) {
			t.Fatal("it renews")
		}
	}
	b.want("")
}

func TestAWaiterThatWasStoppedQueuesAgain(t *testing.T) {
	for _, eager := range []bool{false, true} {
		b := newBench(t, Options{Command: "job", Wait: true, StartUnconfirmed: eager})
		b.pass(time.Minute)
		b.step(Granted{Fence: 7, Left: core.Lease, Until: start.Add(30 * time.Second), Confirm: true})
		b.step(Lost{Fault: core.Faultf(core.CodeTaskLost, "too late")})
		b.step(Released{})
		b.pass(retryAfter)
		b.want("Acquire@0s Release@1m0s Acquire@1m1s")
	}
}

func TestAFunctionConfirmsWhileItRuns(t *testing.T) {
	b := newBench(t, Options{Command: "f", StartUnconfirmed: true})
	b.step(Granted{Fence: 7, Left: core.Lease, Until: b.now.Add(core.Lease), Confirm: true})
	b.want("Acquire@0s StartCommand@0s")
	if at := b.m.Next(); at.Sub(b.now) > renewGap || !renews(b.m.Step(at, Tick{})) {
		t.Errorf("it has not confirmed after %v", at.Sub(b.now))
	}
}

func TestWithoutWaitAFailingCheckEndsTheHolder(t *testing.T) {
	b := newBench(t, Options{Address: "address", Service: true, Checks: Checks{Health: "false"}})
	b.step(Exited{Role: Check, Failure: "exit status 1"})
	b.pass(time.Second)
	b.step(Exited{Role: Check, Failure: "exit status 1"})
	b.want("StartCheck@0s StartCheck@1s ExitFailed@1s")
}
