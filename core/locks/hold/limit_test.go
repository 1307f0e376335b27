package hold

import (
	"strings"
	"testing"
	"time"
)

func TestAShortWaitLastsUntilTheNodeAnswers(t *testing.T) {
	o := Options{Command: "job", Wait: true, WaitLimit: time.Millisecond}
	free := newBench(t, o)
	free.pass(time.Second)
	free.renew()
	free.want("Acquire@0s StartCommand@1s")

	taken := newBench(t, o)
	taken.pass(time.Second)
	taken.step(Queued{})
	taken.step(Released{})
	taken.want("Acquire@0s Release@1s ExitConflict@1s")
}

func TestAQueuedWaiterWhoseNodeHangsIsNoConflict(t *testing.T) {
	b := newBench(t, Options{Command: "job", Wait: true, WaitLimit: 2 * time.Second})
	b.step(Queued{})
	b.pass(7 * time.Second)
	b.step(Released{Unanswered: true})
	b.want("Acquire@0s Release@2s ExitFailed@7s")
}

func TestTheWaitLimitWarnsOfASlowStandbyAndDoesNotKillIt(t *testing.T) {
	b := newBench(t, Options{Command: "db", Standby: "replica", Wait: true, WaitLimit: 2 * time.Second})
	b.keep(6 * time.Second)
	if len(b.warnings) != 0 {
		t.Errorf("warnings within the limit: %q", b.warnings)
	}
	b.keep(25 * time.Second)
	b.step(Exited{Role: Standby, Failure: "killed"})
	b.want("StartStandby@0s Acquire@0s TerminateStandby@1s KillStandby@31s StartCommand@31s")
	if len(b.warnings) != 1 || !strings.Contains(b.warnings[0], "--standby-timeout") {
		t.Errorf("warnings = %q, want one that names --standby-timeout", b.warnings)
	}
}

func TestAHangingNodeIsNotBlamedOnTheStandby(t *testing.T) {
	b := newBench(t, Options{Command: "db", Standby: "replica", Wait: true, WaitLimit: 2 * time.Second})
	b.pass(8 * time.Second)
	b.step(Exited{Role: Standby})
	b.want("StartStandby@0s Acquire@0s TerminateStandby@7s ExitFailed@8s")
	if len(b.warnings) != 0 {
		t.Errorf("warnings = %q, want none", b.warnings)
	}
}

func TestTheStandbyTimeoutBoundsTheEndOfTheStandby(t *testing.T) {
	o := Options{Command: "db", Standby: "replica", Wait: true, WaitLimit: 2 * time.Second, StandbyTimeout: 5 * time.Second}
	granted := newBench(t, o)
	granted.keep(6 * time.Second)
	granted.step(Exited{Role: Standby, Failure: "killed"})
	granted.want("StartStandby@0s Acquire@0s TerminateStandby@1s KillStandby@6s StartCommand@6s")

	refused := newBench(t, o)
	refused.step(Queued{})
	refused.pass(2 * time.Second)
	refused.step(Released{})
	refused.pass(5 * time.Second)
	refused.step(Exited{Role: Standby, Failure: "killed"})
	refused.want("StartStandby@0s Acquire@0s Release@2s TerminateStandby@2s KillStandby@7s ExitConflict@7s")
}

func TestTheWaitLimitBoundsAnAddressInUse(t *testing.T) {
	b := newBench(t, Options{Address: "10.0.0.9", Wait: true, Service: true, WaitLimit: time.Second})
	b.renew()
	b.keep(6 * time.Second)
	b.step(Released{})
	b.want("Acquire@0s Probe@0s Release@6s ExitFailed@6s")
}

func TestAHolderThatDoesNotWaitNeedsNoStandby(t *testing.T) {
	b := newBench(t, Options{Command: "db", Standby: "replica"})
	b.renew()
	b.want("Acquire@0s StartCommand@0s")
}

func TestTheWatchdogIsArmedBeforeTheWorkBegins(t *testing.T) {
	for _, o := range []Options{{Command: "db", Standby: "replica", Wait: true}, {Address: "10.0.0.9", Wait: true}} {
		b := newBench(t, o)
		effects := b.m.Step(b.now, Renewed{Sent: b.now, Fence: 7, Left: 10 * time.Second})
		if d, ok := effects[0].(Deadline); !ok || d.Last != b.now.Add(10*time.Second-lastBefore) {
			t.Errorf("%+v: the effects of the grant are %#v", o, effects)
		}
	}
}

func TestAStandbyThatIsStillEndingIsStartedAgain(t *testing.T) {
	b := newBench(t, Options{Command: "db", Standby: "replica", Wait: true})
	b.renew()
	b.pass(8 * time.Second) // the lease is not renewed
	b.step(Released{})
	b.pass(4 * time.Second)
	b.step(Exited{Role: Standby})
	b.want("StartStandby@0s Acquire@0s TerminateStandby@0s Release@8s StartStandby@12s Acquire@12s")
}

func TestOnlyAHolderThatWaitsSaysSo(t *testing.T) {
	for want, wait := range map[string]bool{"Acquire@0s Impatient@1s": true, "Acquire@0s": false} {
		b := newBench(t, Options{Command: "job", Wait: wait, Patience: time.Second})
		b.pass(2 * time.Second)
		b.want(want)
	}
}
