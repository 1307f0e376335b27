package hold

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hb/core"
)

const start = core.Instant(time.Hour)

// bench drives a machine, and records its effects with the time since its start.
type bench struct {
	expired  bool
	warnings []string
	*testing.T
	m    *Machine
	now  core.Instant
	log  []string
	link string // the problem that CheckLink finds
}

func newBench(t *testing.T, o Options) *bench {
	b := &bench{T: t, m: New(o), now: start}
	b.step(Tick{})
	return b
}

func (b *bench) step(ev Event) {
	for _, f := range b.m.Step(b.now, ev) {
		text := strings.TrimPrefix(fmt.Sprintf("%T", f), "hold.")
		switch f := f.(type) {
		case CheckLink:
			defer b.step(Link{Problem: b.link})
			continue
		case Note:
			b.expired = b.expired || f.Expired
			if f.Warn {
				b.warnings = append(b.warnings, f.Text)
			}
			continue
		case Deadline, Renew, Announce, Unfit:
			continue
		case Start:
			text += roleName(f.Role)
		case Terminate:
			text += roleName(f.Role)
		case Kill:
			text += roleName(f.Role)
		case Exit:
			text += [...]string{"Finished", "Conflict", "Stopped", "Failed"}[f.Cause]
		}
		b.log = append(b.log, fmt.Sprintf("%s@%v", text, b.now.Sub(start)))
	}
}

func roleName(r Role) string { return [...]string{"Command", "Standby", "Check", "Ready"}[r] }

func (b *bench) pass(d time.Duration) {
	end := b.now.Add(d)
	for b.m.Next() <= end {
		b.now = max(b.now, b.m.Next())
		b.step(Tick{})
	}
	b.now = end
}

// renew gives the machine a whole lease from now.
func (b *bench) renew() { b.step(Renewed{Sent: b.now, Fence: 7, Left: core.Lease}) }

// keep lets time pass, with a renewal each second.
func (b *bench) keep(d time.Duration) {
	for range d / time.Second {
		b.pass(time.Second)
		b.renew()
	}
}

// want checks the effects since the last call.
func (b *bench) want(want string) {
	b.Helper()
	if got := strings.Join(b.log, " "); got != want {
		b.Fatalf("the effects are %q, want %q", got, want)
	}
	b.log = nil
}

func TestTheCommandEndsBeforeTheLease(t *testing.T) {
	b := newBench(t, Options{Command: "job", Wait: true})
	b.renew()
	b.pass(time.Minute)
	b.want("Acquire@0s StartCommand@0s TerminateCommand@8s KillCommand@9.5s")
	b.step(Exited{Role: Command, Failure: "killed"})
	b.step(Released{})
	b.want("Release@1m0s ExitFailed@1m0s")
}

func TestTheLeaseCountsFromTheRequest(t *testing.T) {
	b := newBench(t, Options{Command: "job", Wait: true})
	b.pass(20 * time.Second)
	b.step(Granted{Fence: 7, Left: core.Lease}) // it may have been on its way all that time
	b.want("Acquire@0s")
	sent := b.now
	b.pass(3 * time.Second)
	b.step(Renewed{Sent: sent, Fence: 7, Left: core.Lease})
	b.pass(time.Minute)
	b.want("StartCommand@23s TerminateCommand@28s KillCommand@29.5s")
}

// A grant counts from the request, so little of it may be left after a wait.
func TestAWaiterIsNotEndedAsItStarts(t *testing.T) {
	for waited := time.Duration(0); waited < 2*core.Lease; waited += 50 * time.Millisecond {
		b := newBench(t, Options{Command: "job", Wait: true})
		b.pass(waited)
		b.step(Granted{Fence: 7, Left: core.Lease})
		sent := b.now
		b.pass(2 * time.Second)
		b.step(Renewed{Sent: sent, Fence: 7, Left: core.Lease})
		b.keep(core.Lease)
		if len(b.log) != 2 || !strings.HasPrefix(b.log[1], "StartCommand") {
			t.Fatalf("after a wait of %v the effects are %q", waited, b.log)
		}
	}
}

func TestAHolderOnASlowLinkStarts(t *testing.T) {
	b := newBench(t, Options{Command: "job", Wait: true})
	for range 20 {
		b.step(Renewed{Sent: b.now, Fence: 7, Left: 4 * time.Second})
		b.pass(time.Second)
	}
	b.want("Acquire@0s StartCommand@10s")
}

func TestAnotherFenceEndsTheCommand(t *testing.T) {
	b := newBench(t, Options{Command: "job", Wait: true})
	b.renew()
	b.step(Renewed{Sent: b.now, Fence: 9, Left: core.Lease})
	b.want("Acquire@0s StartCommand@0s TerminateCommand@0s")
}

func TestAWaiterThatLosesItsPlaceAsksAgainWithinItsLimit(t *testing.T) {
	b := newBench(t, Options{Command: "job", Wait: true, WaitLimit: 30 * time.Second})
	b.pass(20 * time.Second)
	b.step(Lost{Fault: core.Faultf(core.CodeTaskLost, "ended")})
	b.step(Released{})
	b.pass(time.Second)
	b.step(Queued{})
	b.pass(9 * time.Second)
	b.step(Released{})
	b.want("Acquire@0s Release@20s Acquire@21s Release@30s ExitConflict@30s")
}

func TestASilentNodeIsNoConflict(t *testing.T) {
	for want, o := range map[string]Options{
		"Acquire@0s Release@30s ExitFailed@2m0s":  {Command: "job"},
		"Acquire@0s Release@1m0s ExitFailed@2m0s": {Command: "job", Timeout: time.Minute},
		"Acquire@0s ExitFailed@7s":                {Command: "job", Wait: true, WaitLimit: 2 * time.Second},
		"Acquire@0s":                              {Command: "job", Wait: true},
	} {
		b := newBench(t, o)
		b.pass(2 * time.Minute)
		b.step(Released{Unanswered: true})
		b.want(want)
	}
}

func TestAServiceStartsAndStopsInOrder(t *testing.T) {
	b := newBench(t, Options{Command: "db", Standby: "replica", Address: "10.0.0.9", Wait: true, Service: true})
	b.renew()
	b.step(Exited{Role: Standby})
	b.step(Probed{Conflict: "in use"})
	b.pass(pollEvery)
	b.step(Probed{})
	b.step(AddressSet{}) // duplicate address detection
	b.pass(pollEvery)
	b.step(AddressSet{Usable: true})
	b.want("StartStandby@0s Acquire@0s TerminateStandby@0s Probe@0s Probe@50ms SetAddress@50ms SetAddress@100ms StartCommand@100ms")
	b.step(Renewed{Sent: b.now, Fence: 7, Left: core.Lease, Yield: "moved"})
	b.want("TerminateCommand@100ms SetAddress@100ms")
	b.step(Exited{Role: Command})
	b.step(Released{})
	b.pass(time.Second)
	b.want("RemoveAddress@100ms Release@100ms StartStandby@1.1s Acquire@1.1s")
}

func TestABrokenLinkReleasesTheLockUntilItIsRepaired(t *testing.T) {
	b := newBench(t, Options{Address: "10.0.0.9", Wait: true, Service: true})
	b.renew()
	b.step(Probed{})
	b.step(AddressSet{Usable: true})
	b.link = "no carrier"
	b.pass(linkEvery)
	b.step(Released{})
	b.pass(time.Minute)
	b.want("Acquire@0s Probe@0s SetAddress@0s RemoveAddress@250ms Release@250ms")
	b.link = ""
	b.pass(time.Second)
	b.want("Acquire@1m0.5s")
}

func TestAnAddressThatStaysInUseIsGivenUp(t *testing.T) {
	b := newBench(t, Options{Address: "10.0.0.9", Wait: true, Service: true})
	b.renew()
	b.keep(conflictWithin)
	b.step(Released{})
	b.want("Acquire@0s Probe@0s Release@12s ExitFailed@12s")
}

func TestACheckMayFailWhileTheCommandStartsAndOnceLater(t *testing.T) {
	b := newBench(t, Options{Command: "web", Wait: true, Service: true, Checks: Checks{Health: "check"}})
	b.renew()
	for _, failure := range []string{"no", "no", "no", "", "no", "", "no"} {
		b.keep(time.Second)
		b.step(Exited{Role: Check, Failure: failure})
	}
	if strings.Contains(strings.Join(b.log, " "), "Terminate") {
		t.Fatalf("the command was ended: %v", b.log)
	}
	b.log = nil
	b.keep(6 * time.Second)
	b.step(Exited{Role: Check, Failure: "killed"})
	b.want("StartCheck@8s KillCheck@13s TerminateCommand@13s")
}

func TestAWaiterWhoseCheckFailsLeavesTheQueue(t *testing.T) {
	b := newBench(t, Options{Address: "10.0.0.9", Wait: true, Service: true, Checks: Checks{Health: "check"}})
	for _, failure := range []string{"no", "", "no", "no"} {
		b.step(Exited{Role: Check, Failure: failure})
		b.pass(time.Second)
	}
	b.want("StartCheck@0s StartCheck@1s Acquire@1s StartCheck@2s StartCheck@3s Release@3s")
}

func TestAHolderGivesUpOnAPreferredMemberThatKeepsFailing(t *testing.T) {
	b := newBench(t, Options{Command: "web", Prefer: "b", Wait: true, Service: true})
	var handovers []time.Duration
	for range 600 {
		b.log = nil
		if b.keep(time.Second); strings.Contains(strings.Join(b.log, " "), "FindPreferred") {
			handovers = append(handovers, b.now.Sub(start))
			b.step(Preferred{})
			b.step(Exited{Role: Command})
			b.step(Released{})
		}
	}
	if got := fmt.Sprint(handovers); got != "[1s 32s]" {
		t.Errorf("it hands over at %s", got)
	}
}

func TestASuspendedCommandContinuesOnlyWithALease(t *testing.T) {
	for want, news := range map[string]Event{
		"Continue@1m0s":    Renewed{Sent: start.Add(time.Minute), Fence: 7, Left: core.Lease},
		"KillCommand@1m0s": Lost{Fault: core.Faultf(core.CodeTaskLost, "ended")},
		"KillCommand@1m2s": Tick{},
	} {
		b := newBench(t, Options{Command: "job", Wait: true})
		b.renew()
		b.step(Suspended{})
		b.pass(time.Minute)
		b.step(Resumed{})
		b.want("Acquire@0s StartCommand@0s Suspend@0s")
		b.step(news)
		b.pass(resumeWithin)
		b.want(want)
	}
}

func TestACommandThatTheUserStopsMayTakeItsTime(t *testing.T) {
	b := newBench(t, Options{Command: "db", Wait: true, Service: true, Checks: Checks{Health: "check"}})
	b.renew()
	b.step(Stop{})
	b.keep(time.Minute)
	b.step(Exited{Role: Command})
	b.step(Released{})
	b.want("Acquire@0s StartCommand@0s Release@1m0s ExitFinished@1m0s")
}
