package ledger

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/authority"
	"hb/core/wire"
)

func resume(n byte, f core.Fence) *wire.Command {
	id := tid(n)
	return &wire.Command{Body: &wire.Command_ResumeAttempt{ResumeAttempt: &wire.ResumeAttempt{Task: id[:], Fence: uint64(f)}}}
}

// back brings member 1 up again.
func back(instance uint32) *wire.Command {
	r := row(1, instance)
	r.Features = uint32(core.FeaturesNow)
	return up(r)
}

// bookWithTwoMembers returns a ledger at a feature level, in which member 1 has two GPUs.
func bookWithTwoMembers(t *testing.T, level core.Features) *book {
	b := newBook(t)
	b.up(2)
	b.raiseTo(level)
	offer := &wire.Offer{Node: 1, Free: true, Has: []*wire.Amount{{Name: "gpu", Amount: 2}}}
	b.yes(&wire.Command{Proposer: 1, Body: &wire.Command_Offer{Offer: offer}})
	return b
}

// suspend grants task 1 to member 1, and takes it back while that is down.
func (b *book) suspend(s *wire.Spec) core.Fence {
	b.Helper()
	fence := b.out(1, s)
	b.yes(down(Crash, 1, 1))
	b.yes(requeue(1, fence))
	return fence
}

func TestASuspendedAttemptContinuesOnceItsMemberIsUp(t *testing.T) {
	b := bookWithTwoMembers(t, core.FeaturesResume)
	fence := b.suspend(spec("work"))
	b.no(core.CodeBusy, resume(1, fence))
	b.yes(back(1))
	b.no(core.CodeNo, resume(1, fence+1))
	b.yes(resume(1, fence))
	b.no(core.CodeNo, resume(1, fence))
	if _, open := b.OpenGrant(fence); !open || b.wantStatus(1, Assigned, "").Attempts[0].Lost {
		t.Errorf("the attempt is %v", b.task(1).Attempts)
	}
	b.yes(finish(1, fence, exit(0)))
	b.wantStatus(1, Succeeded, "")
}

func TestNoAttemptIsSuspendedBelowItsFeatureLevel(t *testing.T) {
	b := bookWithTwoMembers(t, core.FeaturesResume-1)
	fence := b.suspend(spec("work"))
	b.yes(finish(1, fence, exit(0)))
	if a := b.task(1).Attempts[0]; a.Outcome != Superseded || b.task(1).Status != Queued {
		t.Errorf("the task is %v", b.task(1))
	}
}

func TestOnlyTheLastAttemptOfAQueuedTaskComesBack(t *testing.T) {
	b := bookWithTwoMembers(t, core.FeaturesResume)
	first := b.suspend(spec("work"))
	second := b.again(1, 2)
	b.yes(back(1))
	b.no(core.CodeNo, resume(1, first))
	b.yes(down(Crash, 2, 1))
	b.yes(requeue(1, second))
	b.no(core.CodeNo, resume(1, first))
	b.yes(finish(1, first, exit(0)))
	if task := b.task(1); task.Status != Queued || task.Attempts[0].Outcome != Superseded {
		t.Fatalf("after the result of an earlier attempt: %v", task)
	}
	b.yes(finish(1, second, exit(0)))
	b.wantStatus(1, Succeeded, "")
}

func TestWhatVoidsASuspendedAttempt(t *testing.T) {
	drain := func(on, evict bool) *wire.Command {
		return &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 1, On: on, Evict: evict}}}
	}
	for name, void := range map[string]func(*book){
		"a cancel":    func(b *book) { b.yes(cancel(1)) },
		"an eviction": func(b *book) { b.do(drain(true, true), drain(false, false)) },
		"hb forget": func(b *book) {
			b.yes(&wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: 1, Instance: 1}}})
		},
		"a new epoch": func(b *book) { b.Begin(core.Epoch(1<<48), b.applied+1000, 2, 9) },
	} {
		t.Run(name, func(t *testing.T) {
			b := bookWithTwoMembers(t, core.FeaturesResume)
			fence := b.suspend(spec("work"))
			void(b)
			b.do(back(1))
			b.no(core.CodeNo, resume(1, fence))
			b.yes(finish(1, fence, exit(0)))
			if task := b.task(1); task.Status == Succeeded {
				t.Errorf("the late result has counted: %v", task)
			}
		})
	}
}

func TestAnAttemptContinuesOnlyWithWhatItHad(t *testing.T) {
	b := bookWithTwoMembers(t, core.FeaturesResume)
	withGPU := func() *wire.Spec {
		s := spec("work")
		s.Need = []*wire.Amount{{Name: "gpu", Amount: 1}}
		return s
	}
	fence := b.suspend(withGPU())
	b.yes(back(1))
	other := b.out(2, withGPU()) // it gets the same card, although another is free
	b.no(core.CodeBusy, resume(1, fence))
	b.yes(finish(2, other, exit(0)))
	b.yes(resume(1, fence))
}

func TestAnElementContinuesOnlyWithinItsTasksParallelism(t *testing.T) {
	b := bookWithTwoMembers(t, core.FeaturesResume)
	array := spec("work")
	array.Array, array.Parallel = 2, 1
	b.yes(submit(1, array))
	first, second := ElementID(tid(1), 1), ElementID(tid(1), 2)
	grant := func(id core.TaskID, node uint64) uint64 {
		return uint64(b.yes(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: id[:], Attempt: 1, Node: node, Instance: 1}}}).Fence)
	}
	fence := grant(first, 1)
	b.yes(down(Crash, 1, 1))
	b.yes(&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: first[:], Fence: fence}}})
	grant(second, 2)
	b.yes(back(1))
	b.no(core.CodeBusy, &wire.Command{Body: &wire.Command_ResumeAttempt{ResumeAttempt: &wire.ResumeAttempt{Task: first[:], Fence: fence}}})
	b.yes(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: first[:], Fence: fence, Result: exit(0)}}})
	if parent := b.task(1); parent.Done != 1 || b.Running(tid(1)) != 1 {
		t.Errorf("after a late result, %d elements have ended and %d run", parent.Done, b.Running(tid(1)))
	}
}

func TestCheckDownAfter(t *testing.T) {
	for _, tt := range []struct {
		down, forget time.Duration
		valid        bool
	}{
		{0, 0, true}, {10 * time.Second, 0, true}, {time.Hour, time.Hour, true},
		{-1, 0, false}, {9 * time.Second, 0, false}, {8 * 24 * time.Hour, 0, false}, {time.Hour, time.Minute, false},
	} {
		token := &wire.CreateToken{Worker: &wire.WorkerRights{DownAfterNanos: int64(tt.down)}, ForgetAfterNanos: int64(tt.forget)}
		if err := authority.CheckDownAfter(token); (err == nil) != tt.valid {
			t.Errorf("--down-after %v --forget-after %v: %v", tt.down, tt.forget, err)
		}
	}
}

func TestARowCountsTheTasksWhoseResultsWereNotCopied(t *testing.T) {
	b := bookWithTwoMembers(t, core.FeaturesResultCopies)
	end := func(n byte, s *wire.Spec, r *wire.Result) uint32 {
		b.yes(finish(n, b.out(n, s), r))
		m, _ := b.directory.Member(1)
		return m.Uncopied.GetTasks()
	}
	retried := spec("work")
	retried.Retries = 1
	if end(1, spec("work"), &wire.Result{Copies: 2}) != 0 || end(2, retried, &wire.Result{Exit: 1, NotCopied: "full"}) != 0 {
		t.Error("a task counts that has copies, or runs again")
	}
	end(3, spec("work"), &wire.Result{NotCopied: "full"})
	b.do(down(Crash, 1, 1), back(2))
	if n := end(4, spec("work"), &wire.Result{NotCopied: "full"}); n != 2 {
		t.Errorf("%d tasks after a restart, want 2", n)
	}
	b.now += int64(25 * time.Hour)
	if n := end(5, spec("work"), &wire.Result{NotCopied: "full"}); n != 1 {
		t.Errorf("%d tasks a day later, want 1", n)
	}
}

func copyReport(r *wire.CopyReport) *wire.Command {
	return &wire.Command{Body: &wire.Command_ReportCopies{ReportCopies: r}}
}

func TestAnAuditReplacesTheLastOneButNoNewerNote(t *testing.T) {
	b := bookWithTwoMembers(t, core.FeaturesCopyReport)
	row := func(id core.NodeID) *wire.Agreed {
		m, _ := b.directory.Member(id)
		return m
	}
	b.yes(finish(1, b.out(1, spec("work")), &wire.Result{NotCopied: "full"}))
	stale := &wire.UncopiedChange{Node: 1, From: row(1).Uncopied, To: &wire.Uncopied{}}
	b.yes(finish(2, b.out(2, spec("work")), &wire.Result{NotCopied: "full"}))
	b.yes(copyReport(&wire.CopyReport{Node: 1, LostResults: &wire.ResultSet{Count: 3}, Uncopied: []*wire.UncopiedChange{stale}}))
	b.yes(copyReport(&wire.CopyReport{Node: 1, FewCopies: &wire.ResultSet{Count: 5}}))
	b.do(down(Crash, 1, 1), back(2))
	if m := row(1); m.Uncopied.GetTasks() != 2 || m.LostResults.GetCount() != 3 || m.FewCopies.GetCount() != 5 {
		t.Errorf("got %v, want 2 uncopied results, 3 lost ones, and 5 with few copies", m)
	}
	fresh := &wire.UncopiedChange{Node: 1, From: row(1).Uncopied, To: &wire.Uncopied{}}
	b.yes(copyReport(&wire.CopyReport{Node: 2, LostResults: &wire.ResultSet{Count: 4}, Uncopied: []*wire.UncopiedChange{fresh}}))
	if row(1).Uncopied.GetTasks()+row(1).LostResults.GetCount() != 0 || row(2).LostResults.GetCount() != 4 {
		t.Errorf("got %v and %v, want only the second member's 4 lost results", row(1), row(2))
	}
}
