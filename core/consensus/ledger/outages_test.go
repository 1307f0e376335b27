package ledger

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// onMachine returns the schedule job for one machine, or for all if the name is empty.
func onMachine(name string, changes ...func(*wire.Schedule)) *wire.Schedule {
	sc := schedule("job", spec("job"))
	sc.Spec.On = name
	sc.Spec.All = name == ""
	sc.Spec.Once = true
	sc.Spec.OnFailure = "hook"
	for _, change := range changes {
		change(sc)
	}
	return sc
}

func imported(sc *wire.Schedule) {
	sc.Overlap = OverlapAllow
	sc.Spec.NoQueue = true
}

func rerun(sc *wire.Schedule) { sc.Spec.Once = false }

// watchJob adds the member web2, a job, and alarms that are named after their events.
func (b *book) watchJob(sc *wire.Schedule) {
	b.Helper()
	b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
	for _, kind := range []string{JobFailing, EndFailed, JobRecovered} {
		b.onEvent(kind, kind+":job")
	}
	b.scheduled(sc)
}

// alarmsMade returns the sorted names of all alarms and hooks so far.
func (b *book) alarmsMade() string {
	var names []string
	for _, t := range b.Tasks() {
		if t.Cause != 0 && t.N == 0 {
			names = append(names, t.Spec.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

const oneFailure = "failed failing hook"

func (b *book) wantAlarmsMade(want string) {
	b.Helper()
	if got := b.alarmsMade(); got != want {
		b.Fatalf("the alarms are %q, want %q", got, want)
	}
}

// reviewAfter lets time pass, and has the outages reviewed. Afterwards no review may be due.
func (b *book) reviewAfter(d time.Duration, unfit ...uint64) {
	b.Helper()
	b.later(d)
	b.yes(&wire.Command{Body: &wire.Command_Release{Release: &wire.Release{Outages: true, Unfit: unfit}}})
	if (Outages{b.State}).Due(b.now, unfit) {
		b.Fatal("a review is still due after a review")
	}
}

func (b *book) jobIsDue() *wire.Task {
	b.Helper()
	sc, _ := b.Schedule("job")
	return b.yes(fireAt(sc, b.now+1)).Task
}

// cutDuringRun starts run 1 on web2, which then falls silent.
func (b *book) cutDuringRun() core.Fence {
	b.Helper()
	b.yes(fireByHand("job", 1))
	fence := b.again(1, 2)
	b.yes(down(Crash, 2, 1))
	return fence
}

func TestWhichRunsKeepTheirGrants(t *testing.T) {
	keeps := func(b *book, changes ...func(*wire.Schedule)) bool {
		b.watchJob(onMachine("web2", changes...))
		b.cutDuringRun()
		return Outages{b.State}.KeepsGrant(b.task(1))
	}
	beginsAt(t, 13, "--on", func(b *book) bool { return keeps(b) })
	beginsAt(t, 13, "--overlap queue", func(b *book) bool { return keeps(b, func(sc *wire.Schedule) { sc.Overlap = OverlapQueue }) })
	for name, change := range map[string]func(*wire.Schedule){
		"any machine": func(sc *wire.Schedule) { sc.Spec.On = "" },
		"the leader":  func(sc *wire.Schedule) { sc.Spec.On = OnLeader },
		"--exclusive": func(sc *wire.Schedule) { sc.Spec.Exclusive = "schedule/job" },
		"--at-most":   func(sc *wire.Schedule) { sc.Spec.AtMost = []*wire.Amount{amount("db", 2)} },
		"an alarm": func(sc *wire.Schedule) {
			sc.Cron = ""
			sc.Event = "agreed-down"
		},
	} {
		if keeps(chained(t), change) {
			t.Errorf("%s: the run keeps its grant, want it given up", name)
		}
	}
}

func TestWhatEndsTheWaitForASilentMachine(t *testing.T) {
	for _, test := range []struct {
		command *wire.Command
		keeps   bool
	}{
		{cancel(1), false},
		{upAt(3, "web2", uint32(core.FeaturesNow)), false},
		{&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 2, On: true}}}, false},
		{setSchedule(onMachine("web1"), true), false},
		{setSchedule(onMachine("web2", imported), true), true},
		{dropSchedule("job"), true},
	} {
		b := chained(t)
		b.watchJob(onMachine("web2"))
		b.cutDuringRun()
		b.yes(test.command)
		if got := (Outages{b.State}).KeepsGrant(b.task(1)); got != test.keeps {
			t.Errorf("after %v the run keeps its grant: %t, want %t", test.command, got, test.keeps)
		}
	}
}

func TestASilenceIsReportedOnce(t *testing.T) {
	for result, want := range map[*wire.Result]string{exit(0): oneFailure + " recovered", exit(3): "failed failed failing failing hook", {Lost: true}: oneFailure} {
		b := chained(t)
		b.watchJob(onMachine("web2"))
		fence := b.cutDuringRun()
		b.reviewAfter(20 * time.Second)
		b.wantAlarmsMade("")
		b.reviewAfter(20 * time.Second)
		b.wantAlarmsMade(oneFailure)
		hook, _ := b.Task(FollowUpID(tid(1)))
		if want := []string{"hook", "job", Unknown, tid(1).String()}; !slices.Equal(hook.Spec.Argv, want) {
			t.Errorf("the hook is %q, want %q", hook.Spec.Argv, want)
		}
		b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
		b.yes(down(Crash, 2, 1))
		b.reviewAfter(time.Minute)
		b.yes(finish(1, fence, result))
		b.wantAlarmsMade(want)
	}
}

func TestASilentMachineHoldsUpNoOther(t *testing.T) {
	b := chained(t)
	b.watchJob(onMachine(""))
	b.yes(fireByHand("job", 1))
	b.yes(assignTo(ElementID(tid(1), 2), 1, 2, 1))
	b.yes(down(Crash, 2, 1))
	b.reviewAfter(time.Minute)
	b.wantAlarmsMade(oneFailure)
	b.run(1, 1, 1, exit(1))
	b.reviewAfter(0)
	b.wantAlarmsMade("failed failed failing failing hook")
	if env := b.lastOf(JobFailing).Spec.Env; !slices.Contains(env, "HB_EVENT_NODES=web1") {
		t.Errorf("the second alert has %q, want only web1", env)
	}
	b.yes(fireByHand("job", 2))
}

func TestARunWaitsAMinuteForARestart(t *testing.T) {
	// From level 14 on, a run with --all reports the machine that was shut down before that minute is over.
	for machine, last := range map[string]core.Features{"web2": core.FeaturesNow, "": 13} {
		holdsBetween(t, 13, last, "on "+machine, func(b *book) bool {
			b.watchJob(onMachine(machine, imported))
			b.yes(down(Shutdown, 1, 1))
			b.yes(down(Restart, 2, 1))
			b.jobIsDue()
			b.reviewAfter(50 * time.Second)
			waited := b.alarmsMade() == ""
			b.reviewAfter(10 * time.Second)
			b.wantAlarmsMade(oneFailure)
			return waited
		})
	}
}

func TestRunsForAnUnfitMachineAreReportedAndDoNotPileUp(t *testing.T) {
	beginsAt(t, 13, "unfit", func(b *book) bool {
		b.watchJob(onMachine("web2", imported))
		b.yes(&wire.Command{Body: &wire.Command_SetHealth{SetHealth: &wire.Health{Members: []*wire.Impaired{{Node: 2, Reason: "is full"}}}}})
		b.jobIsDue()
		b.reviewAfter(30 * time.Second)
		b.wantAlarmsMade("")
		b.reviewAfter(30*time.Second, 2)
		return b.jobIsDue() == nil && b.alarmsMade() == oneFailure
	})
}

func TestARunWithoutAnAccountIsReportedAtOnce(t *testing.T) {
	beginsAt(t, 16, "no account", func(b *book) bool {
		b.watchJob(onMachine("web2", func(sc *wire.Schedule) {
			sc.Spec.On = ""
			sc.Spec.By = "rita"
			sc.Spec.OnFailure = ""
		}))
		lacks := func(node uint64) {
			b.yes(&wire.Command{Proposer: node, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: node, Free: true, UnknownUsers: []string{"rita"}}}})
		}
		b.jobIsDue()
		lacks(1)
		b.reviewAfter(time.Second)
		b.wantAlarmsMade("")
		lacks(2)
		possible := Outages{b.State}.Possible()
		b.reviewAfter(time.Second)
		return possible && b.alarmsMade() == "failed failing"
	})
}

func TestSomeWaitsAreNoFailure(t *testing.T) {
	for _, change := range []func(*wire.Schedule){
		func(sc *wire.Schedule) { sc.OverdueAfterNanos = int64(time.Hour) },
		func(sc *wire.Schedule) { sc.JitterNanos = int64(MaxDelay) },
		func(sc *wire.Schedule) { sc.Spec.On = "web1" },
	} {
		b := chained(t)
		b.watchJob(onMachine("web2", change))
		b.yes(down(Crash, 2, 1))
		b.jobIsDue()
		b.reviewAfter(2 * time.Minute)
		b.wantAlarmsMade("")
	}
}

func TestAScheduleStopsWaitingForItsFormerMachine(t *testing.T) {
	anywhere := func(sc *wire.Schedule) { sc.Spec.All = false }
	for _, change := range []*wire.Command{setSchedule(onMachine("web1"), true), setSchedule(onMachine("", anywhere), true), dropSchedule("job")} {
		beginsAt(t, 13, "queued", func(b *book) bool {
			b.watchJob(onMachine("web2"))
			b.yes(down(Crash, 2, 1))
			b.yes(fireByHand("job", 1))
			b.yes(change)
			return b.task(1).Status == Cancelled
		})
		beginsAt(t, 13, "queued again", func(b *book) bool {
			b.watchJob(onMachine("web2", rerun))
			fence := b.cutDuringRun()
			b.yes(change)
			b.yes(requeue(1, fence))
			return b.task(1).Status == Cancelled && b.alarmsMade() == oneFailure
		})
	}
}

func TestAnOrdinaryUserReleasesNoTaskOfRootByMovingASchedule(t *testing.T) {
	for _, change := range []*wire.Command{setSchedule(onMachine("web1"), true), dropSchedule("job")} {
		b := chained(t)
		b.watchJob(onMachine("web2", rerun, func(sc *wire.Schedule) { sc.Spec.Admin = true }))
		b.yes(byRoot(fireByHand("job", 1)))
		fence := b.again(1, 2)
		waiter := ofRoot("deploy", "root")
		waiter.AfterEnded = idBytes(tid(1))
		b.yes(byRoot(submit(2, waiter)))
		b.yes(down(Crash, 2, 1))
		b.yes(bySam(change))
		kept := Outages{b.State}.KeepsGrant(b.task(1))
		b.yes(requeue(1, fence))
		b.reviewAfter(time.Hour)
		if !kept || !b.task(2).Held {
			t.Errorf("after %v: grant kept %t, waiter held %t; want both", change, kept, b.task(2).Held)
		}
	}
}

func TestAChangeOfAScheduleHidesNoFailure(t *testing.T) {
	retries := func(sc *wire.Schedule) { sc.Spec.Retries = 1 }
	newCommand := func(sc *wire.Schedule) { sc.Spec.Env = []string{"RELEASE=2"} }
	for _, change := range []*wire.Command{setSchedule(onMachine("web1", newCommand), true), dropSchedule("job")} {
		beginsAt(t, 13, "a retry", func(b *book) bool {
			b.watchJob(onMachine("web1", rerun, retries))
			b.runByHand("job", 1, exit(3))
			b.now -= int64(time.Second) // the retry's delay is not over
			b.yes(change)
			return ExitOf(b.task(1)) == 3 && b.alarmsMade() == oneFailure
		})
		beginsAt(t, 13, "an interruption", func(b *book) bool {
			b.watchJob(onMachine("web1", rerun))
			b.yes(fireByHand("job", 1))
			b.yes(change)
			b.runs(b.task(1), &wire.Result{Cancelled: true})
			return b.task(1).Status == Cancelled && b.alarmsMade() == oneFailure
		})
	}
	beginsAt(t, 13, "an element", func(b *book) bool {
		b.watchJob(onMachine("", func(sc *wire.Schedule) { sc.JitterNanos = int64(MaxDelay) }))
		first := ElementID(core.TaskID(b.jobIsDue().Id), 1)
		b.yes(finishOf(first, b.yes(assignTo(first, 1, 1, 1)).Fence, exit(1)))
		b.yes(dropSchedule("job"))
		return b.alarmsMade() == oneFailure
	})
}

func TestTheLevelsOfSkipReasons(t *testing.T) {
	beginsAt(t, 13, "a skip", func(b *book) bool {
		b.watchJob(onMachine("web2"))
		b.jobIsDue()
		b.jobIsDue()
		sc, _ := b.Schedule("job")
		return sc.SkippedNanos == b.now && strings.Contains(sc.SkippedWhy, "has not finished")
	})
	beginsAt(t, 13, "a restore", func(b *book) bool {
		b.watchJob(onMachine("web2", func(sc *wire.Schedule) { sc.Cron = "@hourly" }))
		b.EndMayHaveRun(b.now + int64(3*time.Hour))
		sc, _ := b.Schedule("job")
		return sc.Skipped == 3
	})
	beginsAt(t, 13, "a lost lease", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.runByHand("job", 1, &wire.Result{Lost: true, Error: "the lease expired"})
		return b.task(1).Reason == "lost: the lease expired"
	})
}

func TestAMoveBeforeTheMachineIsDownEndsTheWait(t *testing.T) {
	for machine, keeps := range map[string]bool{"web1": false, "web2": true} {
		b := chained(t)
		b.watchJob(onMachine("web2"))
		b.yes(fireByHand("job", 1))
		b.again(1, 2)
		b.yes(setSchedule(onMachine(machine, imported), true))
		b.later(4 * time.Second)
		b.yes(down(Crash, 2, 1))
		if got := (Outages{b.State}).KeepsGrant(b.task(1)); got != keeps {
			t.Errorf("with the schedule on %s, the run keeps its grant: %t, want %t", machine, got, keeps)
		}
	}
}
