package rolling

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/locktable"
	"hb/core/wire"
)

func (c *crew) serve(session byte, node uint64, needsReady bool) {
	c.apply(&wire.Command{Body: &wire.Command_AcquireLock{AcquireLock: &wire.AcquireLock{
		Name: "db", Session: append(make([]byte, 15), session), Node: node, Wait: true, Service: &wire.LockService{NeedsReady: needsReady},
	}}})
}

func (c *crew) unserve(session byte) {
	c.apply(&wire.Command{Body: &wire.Command_ReleaseLock{ReleaseLock: &wire.ReleaseLock{Session: append(make([]byte, 15), session), Lost: true}}})
}

func (c *crew) wantWait(id core.TaskID, want string) {
	c.Helper()
	if got := c.machine.Waits(id); got != want {
		c.Fatalf("after %v it waits because of %q, want %q", c.order, got, want)
	}
}

// step runs an element, which ends with an exit code.
func (c *crew) step(e *wire.Task, exit int32) {
	o := c.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: e.Id, Attempt: ledger.NextAttempt(e), Node: e.Target, Instance: 1}}})
	if o.Verdict == nil && exit >= 0 {
		c.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: e.Id, Fence: uint64(o.Fence), Result: &wire.Result{Exit: exit}}}})
	}
}

func (c *crew) submit(id core.TaskID, turns *wire.Turns) {
	c.apply(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: &wire.Spec{
		Name: "restart", Argv: []string{"restart"}, All: true, Once: true, Parallel: 1, Turns: turns,
	}}}})
}

func TestAHoldersTurnWaitsForItsStandby(t *testing.T) {
	for _, needsReady := range []bool{false, true} {
		c := newCrew(t, 4, 1) // n2 has its turn already; n3, n4 and n1 follow
		c.serve(1, 4, needsReady)
		c.serve(2, 3, needsReady)
		c.works()
		c.works()
		c.unserve(2) // n3 has its turn, and its service restarts
		c.pass(time.Minute)
		c.lead(2)
		c.pass(time.Minute)
		c.wantWait(task, "n4 is needed for the lock db, since n3 does not wait for it again yet")
		c.serve(3, 3, needsReady)
		if needsReady {
			c.pass(time.Minute)
			c.wantWait(task, "n4 is needed for the lock db, since n3 is not ready to take it over")
			fence := locktable.Holder(c.state.Locks().All()[0]).Fence
			c.apply(&wire.Command{Body: &wire.Command_SetLockReady{SetLockReady: &wire.SetLockReady{Name: "db", Node: 3, Fence: fence, Ready: true}}})
		} else {
			c.pass(settleFor / 2)
			c.wantWait(task, "n4 is needed for the lock db, since n3 has been back for less than 10s")
		}
		c.pass(settleFor)
		c.ends(ledger.Succeeded)
	}
}

func TestAWaitForAStandbyEndsAtTheTimeLimit(t *testing.T) {
	c := newCrew(t, 4, 1)
	c.serve(1, 4, true)
	c.serve(2, 3, true)
	c.pass(14 * time.Minute)
	c.ends(ledger.Running)
	c.pass(2 * time.Minute)
	c.ends(ledger.Failed)
	if last := c.warned[len(c.warned)-1]; last != "hb: gave up after 15m: n4 is needed for the lock db, since n3 is not ready to take it over" {
		t.Errorf("it says %q", last)
	}
}

func TestASecondRunWaitsForTheFirstAndMissesNoMember(t *testing.T) {
	c, second := newCrew(t, 5, 1), core.TaskID{0, 1}
	c.submit(second, &wire.Turns{})
	c.wantWait(second, "task "+task.String()+" goes over the members first")
	if c.pass(0); c.most != 1 || len(c.state.Elements(second)) != 5 {
		t.Errorf("%d members were drained at once, and the second run is for %d", c.most, len(c.state.Elements(second)))
	}
	c.pass(time.Minute)
	if turns := c.state.Turns(second); !turns[0].Given && !turns[1].Given && !turns[2].Given {
		t.Errorf("the second run has not begun after the first: %+v", turns)
	}
}

func TestAMemberToldToRebootIsAwayEvenAfterACancel(t *testing.T) {
	for name, back := range map[string]*wire.Command{
		"back":    {Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{{Id: 2, Name: "n2", Instance: 2, Features: uint32(core.FeaturesNow)}}}}},
		"resumed": {Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 2}}},
	} {
		c, first, second := newCrew(t, 3, 1), core.TaskID{2}, core.TaskID{3}
		c.pass(time.Minute)
		c.lead(1)
		for node := range uint64(3) {
			c.apply(&wire.Command{Proposer: node + 1, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: node + 1, Free: true, Reboots: true}}})
		}
		c.submit(first, &wire.Turns{Bare: true, Reboot: true})
		c.step(c.state.Elements(first)[1], -1)
		c.apply(&wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: first[:]}}})
		e := c.state.Elements(first)[1]
		c.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: e.Id, Fence: ledger.OpenAttempt(e).Fence, Result: &wire.Result{Cancelled: true}}}})
		c.submit(second, &wire.Turns{})
		c.pass(time.Minute)
		c.wantWait(second, "n2 was told to reboot, and is not back; hb resume NODE overrides that")
		c.apply(back)
		if name == "back" {
			c.now = c.now.Add(stableAfter)
			c.do(Tick{})
		}
		if m, _ := c.state.Directory().Member(3); !m.Drained {
			t.Errorf("%s: the next member does not get its turn", name)
		}
	}
}

func TestARunUndoesOnlyItsOwnDrains(t *testing.T) {
	c := newCrew(t, 4, 1)
	for _, node := range []uint64{2, 3} { // during its turn, and before
		c.apply(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: node, On: true}}})
	}
	c.pass(time.Minute)
	var drained []string
	for _, m := range c.state.Directory().Members() {
		if _, stopped := c.state.StoppedRun(m); m.Drained && !stopped {
			drained = append(drained, m.Row.Name)
		}
	}
	if run, _ := c.state.Task(task); run.Status != ledger.Succeeded || strings.Join(drained, " ") != "n2 n3" {
		t.Errorf("it is %s, and %v are drained", run.Status, drained)
	}
}

func TestACheckIsRepeatedForAMinute(t *testing.T) {
	for wellAfter, want := range map[time.Duration]string{50 * time.Second: ledger.Succeeded, 70 * time.Second: ledger.Failed} {
		c := newCrew(t, 3, 1)
		c.now = core.Instant(time.Hour)
		c.works()
		check := func() *wire.Task { return c.state.Elements(task)[3] } // of n2
		for began := c.now; !ledger.IsFinal(check().Status); c.now = c.now.Add(again) {
			if c.do(Tick{}); c.now.Sub(began) < wellAfter {
				c.step(check(), 1)
			} else {
				c.step(check(), 0)
			}
		}
		if check().Status != want || check().Failures > 31 {
			t.Errorf("a check that passes after %v is %s after %d failures", wellAfter, check().Status, check().Failures)
		}
	}
}

func TestAnotherUsersWaiterIsNoStandby(t *testing.T) {
	c := newCrew(t, 4, 1) // n2 has its turn already; n3, n4 and n1 follow
	c.serve(1, 4, false)
	c.serve(2, 3, false)
	c.works()
	c.works()
	c.unserve(2) // n3 has its turn, and its service restarts
	c.apply(&wire.Command{User: "sam", OwnersOnly: true, Body: &wire.Command_AcquireLock{AcquireLock: &wire.AcquireLock{
		Name: "db", Session: append(make([]byte, 15), 3), Node: 3, Wait: true, Service: &wire.LockService{},
	}}})
	c.pass(2 * time.Minute)
	c.wantWait(task, "n4 is needed for the lock db, since n3 does not wait for it again yet")
}
