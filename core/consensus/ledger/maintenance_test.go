package ledger

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

// restarted returns the command with which the leader web1 enters a new instance of a member.
func restarted(id uint64, name string) *wire.Command {
	c := upAt(id, name, uint32(core.FeaturesNow))
	c.Proposer = 1
	c.GetMemberUp().Rows[0].Instance = 2
	return c
}

func drainMember(id uint64, evict bool) *wire.Command {
	return &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: id, On: true, Evict: evict}}}
}

// jobsOnlyForWeb2 returns the kinds of jobs that do not wait for a machine that is down.
func jobsOnlyForWeb2() map[string]*wire.Schedule {
	only := func(sc *wire.Schedule) { sc.Spec.Among = []uint64{2} }
	return map[string]*wire.Schedule{
		"--no-queue":  onMachine("web2", imported),
		"--all":       onMachine("", only, func(sc *wire.Schedule) { sc.Overlap = OverlapAllow }),
		"--skip-down": onMachine("", only, func(sc *wire.Schedule) { sc.Spec.SkipDown = true }),
	}
}

func TestOneRunWaitsForAMachineThatBootsLater(t *testing.T) {
	for name, job := range jobsOnlyForWeb2() {
		beginsAt(t, 14, name, func(b *book) bool {
			b.watchJob(job)
			b.yes(down(Shutdown, 2, 1))
			b.yes(restarted(1, "web1"))
			b.reload()
			for range 4 {
				b.jobIsDue()
				b.reviewAfter(30 * time.Second)
			}
			b.yes(restarted(2, "web2"))
			b.reviewAfter(time.Minute)
			return b.alarmsMade() == "" && len(Runs{b.State}.open("job")) == 1
		})
	}
}

func TestTheWaitAfterAPowerCutEnds(t *testing.T) {
	for name, job := range jobsOnlyForWeb2() {
		b := chained(t)
		b.watchJob(job)
		b.yes(restarted(1, "web1"))
		b.jobIsDue()
		b.later(5 * time.Second)
		b.yes(down(Crash, 2, 1))
		b.reviewAfter(2 * time.Minute)
		b.wantAlarmsMade("")
		b.reviewAfter(30 * time.Second)
		b.wantAlarmsMade(oneFailure)
		if open := (Runs{b.State}).open("job"); len(open) > 0 {
			t.Errorf("%s: %d runs still wait, want none", name, len(open))
		}
	}
}

func TestNoRunWaitsAfterTheRestartOfAFollower(t *testing.T) {
	b := chained(t)
	b.watchJob(onMachine("web2", imported))
	b.yes(upAt(3, "web3", uint32(core.FeaturesNow)))
	b.yes(down(Crash, 2, 1))
	b.yes(restarted(3, "web3"))
	b.jobIsDue()
	b.wantAlarmsMade(oneFailure)
}

func TestADrainThatRefusesAJobIsAnOutage(t *testing.T) {
	reported := func(b *book) bool {
		b.reviewAfter(time.Minute, Outages{b.State}.Unavailable()...)
		return b.alarmsMade() == oneFailure
	}
	beginsAt(t, 14, "--on", func(b *book) bool {
		b.watchJob(onMachine("web2", imported))
		b.yes(drainMember(2, true))
		b.jobIsDue()
		return reported(b) && b.jobIsDue() == nil
	})
	beginsAt(t, 14, "any machine", func(b *book) bool {
		b.watchJob(onMachine("", anywhere))
		b.yes(drainMember(1, false))
		b.yes(drainMember(2, false))
		b.jobIsDue()
		return reported(b)
	})
	beginsAt(t, 14, "--all", func(b *book) bool {
		b.watchJob(jobsOnlyForWeb2()["--all"])
		b.jobIsDue()
		b.yes(drainMember(2, true))
		return reported(b)
	})
	b := chained(t)
	b.watchJob(onMachine("web2", imported))
	b.yes(drainMember(2, false))
	b.jobIsDue()
	if reported(b) || b.jobIsDue() == nil {
		t.Error("a drain that admits the job counts as an outage")
	}
}

func anywhere(sc *wire.Schedule) { sc.Spec.All = false }

func TestARunWithOnceOutlastsAnOutageUntilItBlocksOthers(t *testing.T) {
	beginsAt(t, 14, "--once", func(b *book) bool {
		b.watchJob(onMachine("", anywhere, imported))
		b.cutDuringRun()
		kept := Outages{b.State}.KeepsGrant(b.task(1))
		b.yes(setSchedule(onMachine("", anywhere), true))
		return kept && !Outages{b.State}.KeepsGrant(b.task(1))
	})
	if (Outages{chained(t).State}).Outlasts(onMachine("", anywhere, imported, rerun)) {
		t.Error("a run that may be repeated elsewhere waits for its machine")
	}
}

func TestARealFailureReopensAnIncident(t *testing.T) {
	beginsAt(t, 14, "exit 3", func(b *book) bool {
		b.watchJob(onMachine("web2", imported))
		fence := b.cutDuringRun()
		b.reviewAfter(time.Minute)
		b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
		b.yes(fireByHand("job", 2))
		b.yes(finish(2, b.again(2, 2), exit(0)))
		b.wantAlarmsMade(oneFailure + " recovered")
		b.yes(finish(1, fence, exit(3)))
		job, _ := b.Schedule("job")
		return jobstate.IsFailing(StateOf(job)) && eventVariable(b.lastOf(JobFailing).Spec, EnvEventDetail) == "failed: exit 3"
	})
}

func TestAFailedPartIsReportedOnceAndEarly(t *testing.T) {
	beginsAt(t, 14, "--all", func(b *book) bool {
		b.watchJob(onMachine(""))
		b.yes(fireByHand("job", 1))
		b.run(1, 1, 1, exit(3))
		b.reviewAfter(time.Second)
		b.wantAlarmsMade("")
		b.reviewAfter(10 * time.Second)
		early := Outages{b.State}.Possible() && b.alarmsMade() == oneFailure
		job, _ := b.Schedule("job")
		if _, machines := (Outages{b.State}).PartlyFailed(job); early && strings.Join(machines, " ") != "web1" {
			t.Errorf("the open run has failed on %q, want web1", machines)
		}
		b.run(1, 2, 2, exit(0))
		b.wantAlarmsMade(oneFailure)
		return early
	})
}

func TestTheFailureOfAnAlertIsTakenBack(t *testing.T) {
	holdsBetween(t, 14, 14, "recovered", func(b *book) bool {
		b.onEvent(JobFailing, "failing:alert")
		b.onEvent(JobRecovered, "recovered:alert")
		b.alerted(JobFailing, spec("chat"))
		alert := b.lastOf("alert").Id
		fence := b.yes(assignTo(core.TaskID(alert), 1, 1, 1)).Fence
		b.yes(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: alert, Fence: uint64(fence), Result: exit(1)}}})
		b.runByHand("job", 2, exit(0))
		return b.repeats() && strings.Contains(b.alarmsMade(), JobRecovered)
	})
}

func TestABootingMachineHoldsUpNoRunOnOthers(t *testing.T) {
	for name, change := range map[string]func(*wire.Schedule){
		"--parallel":      func(sc *wire.Schedule) { sc.Spec.Parallel = 1 },
		"--overlap queue": func(sc *wire.Schedule) { sc.Overlap = OverlapQueue },
	} {
		b := chained(t)
		b.watchJob(onMachine("", change))
		b.yes(fireByHand("job", 1))
		b.run(1, 1, 1, exit(0))
		b.yes(restarted(1, "web1"))
		b.yes(down(Crash, 2, 1))
		b.reviewAfter(time.Minute)
		b.wantAlarmsMade("")
		next := b.jobIsDue()
		if next == nil {
			t.Fatalf("%s: the next run is skipped, want it to start on web1", name)
		}
		b.yes(assignTo(ElementID(core.TaskID(next.Id), 1), 1, 1, 2))
		b.wantAlarmsMade(oneFailure)
	}
}

func TestRestartsOfADrainedMachinePileUpNoRuns(t *testing.T) {
	for _, reason := range []string{Shutdown, Restart} {
		b := chained(t)
		b.watchJob(onMachine("web2", imported))
		b.yes(drainMember(2, true))
		b.jobIsDue()
		b.yes(down(reason, 2, 1))
		b.later(time.Second)
		b.jobIsDue()
		b.yes(restarted(2, "web2"))
		b.later(time.Second)
		b.jobIsDue()
		if open := (Runs{b.State}).open("job"); len(open) != 1 {
			t.Errorf("%s: %d runs wait, want 1", reason, len(open))
		}
	}
}

// startWithoutWorker starts the whole cluster again, except for the only worker of a job's pool.
func (b *book) startWithoutWorker(job *wire.Schedule, admit ...func(*wire.Admit)) {
	b.Helper()
	job.Spec.Pool = "gpu"
	b.watchJob(job)
	b.withWorker(core.FeaturesNow, admit...)
	b.yes(down(Shutdown, 3, 1))
	b.yes(restarted(1, "web1"))
	b.reload()
}

func TestOneRunWaitsForAWorkerThatBootsLater(t *testing.T) {
	for name, job := range map[string]*wire.Schedule{
		"--no-queue": onMachine("", anywhere, imported),
		"--on":       onMachine("w", imported),
		"--all":      onMachine(""),
	} {
		beginsAt(t, 14, name, func(b *book) bool {
			b.startWithoutWorker(job)
			for range 4 {
				b.jobIsDue()
				b.reviewAfter(30 * time.Second)
			}
			b.yes(restarted(3, "w"))
			b.reviewAfter(time.Minute)
			return b.alarmsMade() == "" && len(Runs{b.State}.open("job")) == 1
		})
		b := chained(t)
		b.startWithoutWorker(job)
		b.jobIsDue()
		if !(Outages{b.State}).Possible() {
			t.Errorf("%s: the leader does not watch the wait", name)
		}
		b.reviewAfter(150 * time.Second)
		b.wantAlarmsMade(oneFailure)
	}
}

func TestNoRunWaitsForAnEphemeralWorker(t *testing.T) {
	b := chained(t)
	b.startWithoutWorker(onMachine(""), func(a *wire.Admit) { a.Ephemeral = true })
	b.jobIsDue()
	b.wantAlarmsMade(oneFailure)
}
