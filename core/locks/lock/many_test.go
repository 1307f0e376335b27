package lock

import (
	"fmt"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

// The machine reads the ledger a few times for each session that it reviews.
func TestOtherLocksAddNothingToTheCostOfOne(t *testing.T) {
	reads := func(others int) (n int) {
		l := newLab(1, t.Fatalf)
		for i := range others {
			l.open(0, fmt.Sprint("other", i), false)
		}
		l.nodes[0].opt.Ledger = func() *ledger.State { n++; return l.state }
		first, second := l.open(0, "db", true), l.open(0, "db", true)
		l.do(0, Heard{Session: first.session})
		l.close(l.next - 1)
		if !has(second, l) {
			t.Fatalf("the second is %+v", second)
		}
		return n
	}
	if alone, beside := reads(0), reads(300); alone != beside {
		t.Errorf("%d reads of the ledger alone, %d beside other locks", alone, beside)
	}
}

func TestAShortLeaseIsRenewedInTimeAndHurriesNoOther(t *testing.T) {
	l := newLab(2, t.Fatalf)
	long := l.open(1, "long", false)
	short := l.openFor(core.LeaseShortest, 1, "short", false)
	for range 150 {
		l.pass(100 * time.Millisecond)
		if short.until.Sub(l.now) < core.LeaseShortest*4/5 {
			t.Fatalf("only %v of the short lease is left", short.until.Sub(l.now))
		}
	}
	if most := 1 + int(15*time.Second/core.LeaseEvery); long.lines > most || !has(long, l) {
		t.Errorf("the long lease was renewed %d times, want at most %d: %+v", long.lines, most, long)
	}
}

func TestAGrantLastsOneLeaseUnlessItIsConfirmed(t *testing.T) {
	for _, confirms := range []bool{false, true} {
		l := newLab(2, t.Fatalf)
		l.open(0, "db", true)
		waiter := &outside{node: 1, name: "db", session: Session{1}}
		l.clients[100] = waiter
		l.do(1, Open{Client: 100, Session: waiter.session, Name: "db", Wait: true, Confirm: true})
		l.do(1, Heard{Session: waiter.session}) // too early to count
		next := l.open(0, "db", true)
		l.pass(time.Minute)
		l.close(1)
		l.pass(core.Lease - time.Millisecond)
		if confirms {
			l.do(1, Heard{Session: waiter.session})
		}
		if !has(waiter, l) || has(next, l) {
			t.Fatalf("within the lease the waiter is %+v", waiter)
		}
		for _, d := range []time.Duration{core.LeaseEvery, time.Minute} {
			l.pass(d)
			if has(waiter, l) != confirms || has(next, l) == confirms {
				t.Fatalf("confirms = %t: the waiter is %+v, the next %+v", confirms, waiter, next)
			}
		}
	}
}

func TestOnlyANewSessionNeedsNoQuestionAfterABriefWait(t *testing.T) {
	for _, x := range []struct {
		wait             time.Duration
		returns, granted bool
	}{{0, false, true}, {core.LeaseEvery, false, false}, {0, true, false}} {
		l := newLab(2, t.Fatalf)
		l.open(0, "db", true)
		waiter := l.open(1, "db", true)
		l.pass(x.wait)
		if x.returns { // its request finds the session, whose lease began earlier
			l.nodes[1] = l.newMachine(2)
			l.do(1, Open{Client: 2, Session: waiter.session, Name: "db", Wait: true})
		}
		l.cut[1] = true
		l.close(1)
		l.do(1, Changed{})
		if has(waiter, l) != x.granted {
			t.Errorf("%+v: without the leader the waiter is %+v", x, waiter)
		}
	}
}
