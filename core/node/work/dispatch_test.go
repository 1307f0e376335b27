package work_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/part/parttest"
	"hb/core/node/work"
	"hb/core/wire"
)

func done(fence uint64) *wire.Done {
	return &wire.Done{Task: task[:], Fence: fence, Result: &wire.Result{}}
}

func (f *fixture) acks() int { return len(parttest.Sent[*wire.Envelope_DoneAck](f.Cluster)) }

func TestATaskOnTheLeaderRunsWithoutAFrame(t *testing.T) {
	f := newFixture(t, 1)
	fence := f.grantTo(1)
	f.start(fence)
	if len(f.execs) != 1 || f.execs[0].Fence != fence || !f.part.Busy() || !f.part.HasAttempts() {
		t.Fatalf("started %v; Busy = %t, HasAttempts = %t", f.execs, f.part.Busy(), f.part.HasAttempts())
	}
	f.exit(fence)
	if status := f.record().Status; status != ledger.Succeeded || f.part.HasAttempts() || len(f.Frames) != 0 {
		t.Errorf("status %s, HasAttempts = %t, frames %v", status, f.part.HasAttempts(), f.Frames)
	}
}

func TestGrantsAndKillsAreSentToTheirMember(t *testing.T) {
	f := newFixture(t, 1)
	fence := f.grantTo(2)
	f.Apply(&wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: task[:]}}})
	if len(f.Frames) != 2 || f.Frames[0].To != 2 || f.Frames[0].GetGrant().GetFence() != fence ||
		f.Frames[1].To != 2 || f.Frames[1].GetKill().GetFence() != fence {
		t.Errorf("frames %v, want a grant and a kill to 2", f.Frames)
	}
}

func TestOnlyTheLeaderAddsAGrantToASubmit(t *testing.T) {
	for leader, want := range map[core.NodeID]int{1: 2, 2: 1} {
		f := newFixture(t, leader)
		f.part.HandleLoad(3, core.Load{Slots: 2})
		if got := f.part.WithGrants([]*wire.Command{submit("n3")}); len(got) != want || want == 2 && got[1].GetAssign().GetNode() != 3 {
			t.Errorf("with leader %v: commands %v, want %d", leader, got, want)
		}
	}
}

func TestAResultIsProposedOnceAndAcknowledgedAfterItsCommit(t *testing.T) {
	f := newFixture(t, 1)
	fence := f.grantTo(2)
	f.Committed, f.NoQuorum = nil, true
	f.part.HandleDone(2, done(fence))
	f.part.HandleDone(2, done(fence))
	f.Settle()
	if f.acks() != 0 {
		t.Fatal("the result was acknowledged before its commit")
	}
	f.NoQuorum = false
	f.Settle()
	f.part.HandleDone(2, done(fence)) // as if the acknowledgement was lost
	f.Settle()
	if len(f.Committed) != 1 || f.acks() != 2 || f.record().Status != ledger.Succeeded {
		t.Errorf("committed %v with %d acknowledgements, want one command and two", f.Committed, f.acks())
	}
}

func TestAResultWhoseProposalTimesOutIsNotAcknowledged(t *testing.T) {
	f := newFixture(t, 1)
	fence := f.grantTo(2)
	f.NoQuorum = true
	f.part.HandleDone(2, done(fence))
	f.Pass(6 * time.Second)
	if f.acks() != 0 {
		t.Errorf("%d acknowledgements", f.acks())
	}
}

func TestResultsThatTheLeaderMustNotProposeAreIgnored(t *testing.T) {
	for name, report := range map[string]func(f *fixture, fence uint64){
		"another member's":  func(f *fixture, fence uint64) { f.part.HandleDone(3, done(fence)) },
		"malformed task ID": func(f *fixture, fence uint64) { f.part.HandleDone(2, &wire.Done{Task: []byte{1}, Fence: fence}) },
		"not the leader": func(f *fixture, fence uint64) {
			f.Leader = 3
			f.part.HandleDone(2, done(fence))
		},
	} {
		f := newFixture(t, 1)
		report(f, f.grantTo(2))
		if open, _ := f.Commit.Pending(); open != 0 || f.acks() != 0 {
			t.Errorf("%s: %d proposals and %d acknowledgements", name, open, f.acks())
		}
	}
}

func TestTheResultOfAnUnknownTaskIsAcknowledgedUnlessALaterLeaderGrantedIt(t *testing.T) {
	for ahead, want := range map[uint64]int{0: 1, 1: 0} {
		f := newFixture(t, 1)
		f.part.HandleDone(2, done(uint64(core.NewFence(f.Ledger.Applied()+ahead, 0))))
		if f.acks() != want {
			t.Errorf("a fence %d entries ahead got %d acknowledgements, want %d", ahead, f.acks(), want)
		}
	}
}

func TestARunnerRepeatsItsResultToANewLeaderUntilTheLedgerHasIt(t *testing.T) {
	f := newFixture(t, 1)
	fence := f.grantTo(1)
	f.start(fence)
	f.part.Deposed()
	f.Leader = 2
	f.exit(fence)
	f.Leader = 3
	f.part.Resend()
	f.Settle()
	f.Apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: task[:], Fence: fence, Result: &wire.Result{}}}})
	f.Pass(2 * time.Second)
	if sent := parttest.Sent[*wire.Envelope_Done](f.Cluster); len(sent) != 2 || sent[0].To != 2 || sent[1].To != 3 {
		t.Errorf("results %v, want one to 2 and one to 3", sent)
	}
}

func TestANodeThatLeavesOrStopsAcceptsNoGrant(t *testing.T) {
	for _, test := range []struct{ leaving, stopping, want bool }{{true, false, false}, {false, true, false}, {false, false, true}} {
		f := newFixture(t, 2)
		f.leaving, f.stopping = test.leaving, test.stopping
		f.part.HandleGrant(&wire.Grant{Task: task[:], Attempt: 1, Fence: 7, Instance: 1, Spec: spec("")})
		if got := f.part.HasAttempts(); got != test.want {
			t.Errorf("%+v: HasAttempts = %t", test, got)
		}
	}
}

func TestOnlyTheOpenGrantsOfAMemberAreRenewed(t *testing.T) {
	f := newFixture(t, 1)
	fence := f.grantTo(2)
	ask := &wire.LeaseAsk{Fences: []uint64{fence + 1, fence}}
	if own, other := f.part.RenewLeases(2, ask), f.part.RenewLeases(3, ask); !slices.Equal(own, []uint64{fence}) || other != nil {
		t.Errorf("renewed %v for the runner and %v for another member", own, other)
	}
}

func TestTheLeaderKnowsSinceWhenAttemptsRun(t *testing.T) {
	f := newFixture(t, 1)
	fence := f.grantTo(2)
	f.part.HandleRunning(2, 1, &wire.Running{Fences: []uint64{fence}, Begun: []uint64{fence}, BegunNanos: []int64{42}})
	body, _ := f.Answer(f.ask(work.GetRuns{Tasks: []core.TaskID{task, {2}}}))
	if want := (work.RunsView{core.Fence(fence): 42}); !maps.Equal(body.(work.RunsView), want) {
		t.Errorf("runs %v, want %v", body, want)
	}
}

func TestAReportFromBeforeTheFirstCommitOfALeaderCountsInThatTerm(t *testing.T) {
	for _, isSameTerm := range []bool{true, false} {
		f := newFixture(t, 1)
		fence := f.grantTo(2)
		f.part.Deposed()
		f.part.HandleRunning(2, 1, &wire.Running{Fences: []uint64{fence}, Begun: []uint64{fence}, BegunNanos: []int64{42}})
		if !isSameTerm {
			f.part.Resend()
		}
		f.part.Led()
		body, _ := f.Answer(f.ask(work.GetRuns{Tasks: []core.TaskID{task}}))
		if got := body.(work.RunsView)[core.Fence(fence)] == 42; got != isSameTerm {
			t.Errorf("the report counts = %v, want %v", got, isSameTerm)
		}
	}
}

func TestAFollowerAsksTheLeaderWhichAttemptsRun(t *testing.T) {
	f := newFixture(t, 2)
	id := f.ask(work.GetRuns{Tasks: []core.TaskID{task}})
	ask := parttest.Sent[*wire.Envelope_RunsAsk](f.Cluster)[0].GetRunsAsk()
	f.part.HandleRuns(2, &wire.Runs{Id: ask.Id, Leading: true, Fences: []uint64{7, 8}, SinceNanos: []int64{42}})
	if body, _ := f.Answer(id); !maps.Equal(body.(work.RunsView), work.RunsView{7: 42, 8: 0}) {
		t.Errorf("runs %v", body)
	}
	f.Leader = 0
	if body, ok := f.Answer(f.ask(work.GetRuns{Tasks: []core.TaskID{task}})); !ok || len(body.(work.RunsView)) != 0 {
		t.Errorf("runs %v (%t) without a leader, want an empty answer at once", body, ok)
	}
}

func TestOnlyTheLeaderExplainsAPlacement(t *testing.T) {
	for leader, want := range map[core.NodeID]uint64{1: 3, 2: 0} {
		f := newFixture(t, leader)
		f.part.HandleLoad(3, core.Load{Slots: 2})
		f.part.HandleExplain(2, &wire.Explain{Id: 5, Spec: spec("n3")})
		f.Clients.ServeReport()
		if e := parttest.Sent[*wire.Envelope_Explained](f.Cluster)[0].GetExplained(); e.Id != 5 || e.Leading != (leader == 1) || e.Choice != want {
			t.Errorf("with leader %v: %v, want the choice %d", leader, e, want)
		}
	}
}

func TestAnExplanationDoesNotRepeatLongOptionsForEachMember(t *testing.T) {
	f := newFixture(t, 1)
	long := spec("")
	long.Where = []string{"rack=" + strings.Repeat("x", 60<<10)}
	candidates := f.part.Explain(&wire.Explain{Spec: long}).Candidates
	if len(candidates) == 0 {
		t.Fatal("got no candidates, want one for each member")
	}
	for _, c := range candidates {
		if len(c.Why) > 1<<10 || !strings.Contains(c.Why, "rack=") {
			t.Errorf("%s: got a reason of %d bytes, %.40q; want at most 1 KiB about the rack", c.Name, len(c.Why), c.Why)
		}
	}
}
