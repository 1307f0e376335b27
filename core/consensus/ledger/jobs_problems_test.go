package ledger

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

// addChannel adds the three alerts of a channel, which are named like mail-failing.
func (b *book) addChannel(name string) {
	b.Helper()
	for _, kind := range []string{JobFailing, JobOverdue, JobRecovered} {
		b.yes(onEvent(name+"-"+kind, kind+":*", spec(name)))
	}
}

// deliver runs the alerts and hooks until none is left, and returns what those of the channel mail have said.
// The channels in broken fail.
func (b *book) deliver(broken ...string) (mails []string) {
	b.Helper()
	for {
		queued := b.QueuedTasks()
		at := slices.IndexFunc(queued, func(t *wire.Task) bool { return t.Cause != 0 })
		if at < 0 {
			return mails
		}
		t := queued[at]
		if slices.Contains(broken, t.Spec.Name) {
			b.runs(t, exit(1))
			continue
		}
		b.runs(t, exit(0))
		if t.Spec.Name == "mail" {
			mails = append(mails, eventVariable(t.Spec, EnvEventKind)+" "+eventVariable(t.Spec, EnvEventName)+": "+eventVariable(t.Spec, EnvEventDetail))
		}
	}
}

func (b *book) wantMails(want ...string) {
	b.Helper()
	if got := b.deliver(); !slices.Equal(got, want) {
		b.Fatalf("the mails are %q, want %q", got, want)
	}
	b.reload()
}

// mailed returns a book at a level with the members web1 and web2, the channel mail, and a job.
func mailed(t *testing.T, level core.Features, job *wire.Schedule) *book {
	b := newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
	b.yes(raise(uint32(level)))
	b.addChannel("mail")
	b.scheduled(job)
	return b
}

func (b *book) web2Returns() {
	b.Helper()
	b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
}

// endsOnWeb2 runs the job by hand, as task n.
func (b *book) endsOnWeb2(n byte, r *wire.Result) {
	b.Helper()
	b.yes(fireByHand("job", n))
	b.yes(finish(n, b.again(n, 2), r))
}

// endsOn runs the job, which has --all, as task n with a result for each machine that it reaches.
func (b *book) endsOn(n byte, results ...*wire.Result) {
	b.Helper()
	b.yes(fireByHand("job", n))
	for i, r := range results {
		b.run(n, uint32(i+1), uint64(i+1), r)
	}
}

func (b *book) jobIsOverdue() {
	b.Helper()
	b.later(2 * time.Hour)
	b.yes(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "job", Overdue: true}}})
}

func skipDown(sc *wire.Schedule) { sc.Spec.SkipDown = true }

func overdueAfter(d time.Duration) func(*wire.Schedule) {
	return func(sc *wire.Schedule) { sc.OverdueAfterNanos = int64(d) }
}

const (
	mailNoMachine = "failing job: failed: not started: no member that may run it is up"
	mailExit3     = "failing job: failed: exit 3"
	mailRecovered = "recovered job: succeeded"
	mailOverdue   = "overdue job: no success for 1h"
)

func TestAFailedCommandIsNewsAfterEachKindOfAbsence(t *testing.T) {
	for name, absence := range map[string]func(*book){
		"missed": func(b *book) {
			b.yes(down(Crash, 2, 1))
			b.jobIsDue()
			b.web2Returns()
		},
		"interrupted": func(b *book) { b.endsOnWeb2(1, &wire.Result{Cancelled: true}) },
		"lost":        func(b *book) { b.endsOnWeb2(1, &wire.Result{Lost: true}) },
	} {
		beginsAt(t, 15, name, func(at *book) bool {
			b := mailed(t, at.Features(), onMachine("web2", imported))
			absence(b)
			first := b.deliver()
			b.endsOnWeb2(2, exit(3))
			b.endsOnWeb2(3, exit(3))
			return len(first) == 1 && slices.Equal(b.deliver(), []string{mailExit3})
		})
	}
}

func TestAMachineThatComesAndGoesSendsNothingMore(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine("web2", imported))
	flap := func() {
		for range 3 {
			b.yes(down(Crash, 2, 1))
			b.jobIsDue()
			b.web2Returns()
		}
	}
	flap()
	b.wantMails(mailNoMachine)
	b.endsOnWeb2(1, exit(3))
	flap()
	b.endsOnWeb2(2, exit(3))
	b.wantMails(mailExit3)
	b.endsOnWeb2(3, exit(0))
	b.wantMails(mailRecovered)
}

func TestANewAlertHearsOfTheFailedCommandWhileItsMachineIsDown(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine("web2", imported))
	b.yes(dropSchedule("mail-failing"))
	b.endsOnWeb2(1, exit(3))
	b.addChannel("mail")
	b.yes(down(Crash, 2, 1))
	b.jobIsDue()
	if env := b.lastOf("mail-failing").Spec.Env; !slices.Contains(env, "HB_EVENT_SUBJECT="+tid(1).String()) || !slices.Contains(env, "HB_EVENT_NODES=web2") {
		t.Errorf("the alert has %q, want task 1 on web2", env)
	}
	b.wantMails(mailExit3)
}

func TestAMachineThatIsNotReachedUsesUpNoAlarm(t *testing.T) {
	for code, want := range map[int32]string{0: oneFailure, 3: "failed failing failing hook"} {
		beginsAt(t, 15, want, func(b *book) bool {
			b.watchJob(onMachine(""))
			b.yes(upAt(3, "web3", uint32(core.FeaturesNow)))
			b.yes(down(Crash, 3, 1))
			b.yes(fireByHand("job", 1))
			b.reviewAfter(20 * time.Second)
			early := b.alarmsMade()
			b.run(1, 1, 1, exit(code))
			b.reviewAfter(20 * time.Second)
			b.run(1, 2, 2, exit(0))
			return early == JobFailing && b.alarmsMade() == want
		})
	}
}

func TestAnEarlyReportNamesTheFailedCommandBeforeAnAbsence(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine(""))
	b.yes(upAt(3, "web3", uint32(core.FeaturesNow)))
	b.yes(down(Crash, 3, 1))
	b.endsOn(1, exit(3))
	b.reviewAfter(10 * time.Second)
	b.wantMails("failing job: failed: web1: exit 3; the run has not ended on all machines; it has begun to fail on web1, web3")
}

func TestWhatALaterSuccessEndsWithSkipDown(t *testing.T) {
	recoversAfter := func(level core.Features, last *wire.Result) bool {
		b := mailed(t, level, onMachine("", skipDown))
		b.endsOn(1, exit(0), last)
		b.deliver()
		b.yes(down(Crash, 2, 1))
		b.endsOn(2, exit(0))
		return slices.Equal(b.deliver(), []string{mailRecovered})
	}
	beginsAt(t, 15, "a lost part", func(b *book) bool { return recoversAfter(b.Features(), &wire.Result{Lost: true}) })
	if recoversAfter(core.FeaturesNow, exit(3)) {
		t.Error("the job has recovered without the machine on which its command has failed")
	}
}

func TestTheProblemOfAFormerMachineEndsAtTheNextSuccess(t *testing.T) {
	onlyWeb1 := func(sc *wire.Schedule) { sc.Spec.Among = []uint64{1} }
	for _, change := range []*wire.Command{forget(2, 1, true), setSchedule(onMachine("", onlyWeb1), true)} {
		b := mailed(t, core.FeaturesNow, onMachine(""))
		b.endsOn(1, exit(0), exit(3))
		b.deliver()
		b.yes(change)
		b.wantMails()
		b.endsOn(2, exit(0))
		b.wantMails(mailRecovered)
	}
}

func TestAnEditInventsNoFailureAndLosesNoRecovery(t *testing.T) {
	for _, limit := range []time.Duration{0, 24 * time.Hour} {
		beginsAt(t, 15, limit.String(), func(at *book) bool {
			b := mailed(t, at.Features(), onMachine("web2", overdueAfter(time.Hour)))
			b.jobIsOverdue()
			b.wantMails(mailOverdue)
			b.yes(setSchedule(onMachine("web2", overdueAfter(limit)), true))
			b.wantMails()
			job, _ := b.Schedule("job")
			b.endsOnWeb2(1, exit(0))
			return len(StateOf(job).GetProblems()) == 0 && slices.Equal(b.deliver(), []string{mailRecovered})
		})
	}
}

func TestTheRemovalOfAFailingJobIsAnEventAndNoRecovery(t *testing.T) {
	isRemoval := func(ev Event) bool { return ev.Kind == ScheduleRemoved && ev.Subject == "job" }
	many := &wire.Command{Body: &wire.Command_ChangeSchedules{ChangeSchedules: &wire.ChangeSchedules{Drop: []string{"job"}}}}
	for _, removal := range []*wire.Command{dropSchedule("job"), many} {
		for code := range int32(2) {
			b := mailed(t, core.FeaturesNow, onMachine("web2"))
			b.endsOnWeb2(1, exit(code))
			b.deliver()
			if got := slices.ContainsFunc(b.yes(removal).Events, isRemoval); got != (code != 0) {
				t.Errorf("after exit %d, the removal is an event: %t", code, got)
			}
			b.wantMails()
		}
	}
}

func TestAJobRecoversByRunsThatEachSkipABusyMachine(t *testing.T) {
	beginsAt(t, 15, "recovered", func(at *book) bool {
		b := mailed(t, at.Features(), onMachine(""))
		b.endsOn(1, exit(3))
		b.reviewAfter(time.Minute)
		b.deliver()
		b.runs(b.Elements(core.TaskID(b.jobIsDue().Id))[0], exit(0))
		return slices.Equal(b.deliver(), []string{mailRecovered})
	})
}

func TestANamedTaskHasProblemsForEachOwner(t *testing.T) {
	b := chained(t)
	of := func(user string, s *wire.Spec) *wire.Spec {
		s.By = user
		s.OwnersOnly = true
		return s
	}
	b.yes(onEvent("page", "failing:job", of("ann", spec("mail"))))
	b.yes(onEvent("clear", "recovered:job", of("ann", spec("mail"))))
	b.runs(b.yes(submit(1, of("ann", once(spec("job"))))).Task, &wire.Result{Lost: true})
	b.deliver()
	b.runs(b.yes(submit(2, of("bob", spec("job")))).Task, exit(0))
	b.runs(b.yes(submit(3, of("bob", spec("job")))).Task, exit(3))
	b.wantMails()
	b.runs(b.yes(submit(4, of("ann", spec("job")))).Task, exit(3))
	b.wantMails(mailExit3)
	b.runs(b.yes(submit(5, of("ann", spec("job")))).Task, exit(0))
	b.wantMails(mailRecovered)
	if len(b.taskJobs) > 0 {
		t.Errorf("the states %v are left", b.taskJobs)
	}
}

func TestTheOpenRunOfARemovedScheduleReportsItsFailedCommand(t *testing.T) {
	beginsAt(t, 15, "early", func(b *book) bool {
		b.watchJob(onMachine(""))
		b.endsOn(1, exit(3))
		b.yes(dropSchedule("job"))
		b.reviewAfter(10 * time.Second)
		return Outages{b.State}.Possible() && b.alarmsMade() == oneFailure
	})
}

func TestASlowMachineRecoversWhileAnotherKeepsFailing(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine(""))
	b.endsOn(1, exit(0), exit(3))
	b.endsOn(2, exit(3))
	b.runs(b.Elements(core.TaskID(b.jobIsDue().Id))[0], exit(3))
	b.run(2, 2, 2, exit(0))
	job, _ := b.Schedule("job")
	if got := jobstate.Machines(job.State, jobstate.Failed); !slices.Equal(got, []uint64{1}) {
		t.Errorf("the job fails on %v, want only machine 1", got)
	}
}

func TestAFailureIsNotReportedAfterTheSuccessThatFollowsIt(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine(""))
	b.endsOn(1, exit(3))
	b.runs(b.Elements(core.TaskID(b.jobIsDue().Id))[0], exit(0))
	b.run(1, 2, 2, exit(0))
	b.wantMails("failing job: failed: web1: exit 3; the run has not ended on all machines; it has begun to fail on web1", mailRecovered)
	if job, _ := b.Schedule("job"); job.State != nil {
		t.Errorf("the job has the state %v, want none", job.State)
	}
}

func TestACancellationHidesNoFailedCommand(t *testing.T) {
	for code, want := range map[int32][]string{0: nil, 3: {"failing job: failed: web1: exit 3; the run was then cancelled; it has begun to fail on web1"}} {
		b := mailed(t, core.FeaturesNow, onMachine(""))
		b.endsOn(1, exit(code))
		b.yes(cancel(1))
		b.wantMails(want...)
	}
}

func TestAnAbsenceHasItsOwnReasonBesideAFailedCommand(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine(""))
	b.yes(down(Crash, 2, 1))
	b.endsOn(1, exit(3))
	job, _ := b.Schedule("job")
	if cause := jobstate.FirstOn(job.State, []uint64{2}).GetCause(); cause.GetReason() != "web2 was not reached: down" || cause.GetExit() != 0 {
		t.Errorf("the cause on web2 is %v, want that it was not reached", cause)
	}
}

func TestACancelledRunThatHadFailedInPartStillFiresItsAlarms(t *testing.T) {
	for name, part := range map[string]func(*book){
		"not reached": func(b *book) {
			b.yes(down(Crash, 2, 1))
			b.yes(fireByHand("job", 1))
			b.reviewAfter(time.Minute)
		},
		"failed": func(b *book) { b.endsOn(1, exit(3)) },
		"reported": func(b *book) {
			b.endsOn(1, exit(3))
			b.reviewAfter(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := chained(t)
			b.watchJob(onMachine(""))
			part(b)
			b.yes(cancel(1))
			b.wantAlarmsMade(oneFailure)
		})
	}
}

func TestForgettingASilentMachineIsNoRecovery(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine(""))
	b.endsOn(1, exit(0))
	fence := b.yes(assignTo(ElementID(tid(1), 2), 1, 2, 1)).Fence
	b.yes(down(Crash, 2, 1))
	b.reviewAfter(time.Minute)
	b.deliver()
	b.yes(forget(2, 1, true))
	b.do(finishOf(ElementID(tid(1), 2), fence, &wire.Result{Lost: true}))
	if job, _ := b.Schedule("job"); b.task(1).Status != Failed || !jobstate.IsFailing(job.State) {
		t.Fatalf("the run is %s, and the job has the state %v; want both failed", b.task(1).Status, job.State)
	}
	b.endsOn(2, exit(0))
	b.wantMails(mailRecovered)
}
