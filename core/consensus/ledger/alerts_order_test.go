package ledger

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

// timesFired repeats the alerts that are due within a minute, and returns how many tasks a schedule has made.
func (b *book) timesFired(name string) uint64 {
	b.Helper()
	b.later(time.Minute)
	b.yes(&wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}})
	sc, _ := b.Schedule(name)
	return sc.Fired
}

func TestWhichSuccessIsNoRecovery(t *testing.T) {
	retry := func(b *book, n byte, spec *wire.Spec) *wire.Task {
		c := submit(n, spec)
		c.GetSubmit().Schedule = "job"
		return b.yes(c).Task
	}
	beginsAt(t, 13, "that of an older run", func(b *book) bool {
		b.watchJob(onMachine("web1", imported))
		b.yes(fireByHand("job", 1))
		b.runByHand("job", 2, exit(1))
		b.runs(b.task(1), exit(0))
		early := b.timesFired(JobRecovered)
		b.runByHand("job", 3, exit(0))
		return early == 0 && b.timesFired(JobRecovered) == 1
	})
	beginsAt(t, 13, "that of an older command", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.runByHand("job", 1, exit(1))
		b.yes(setSchedule(onMachine("web1", func(sc *wire.Schedule) { sc.Spec.Cwd = "/new" }), true))
		b.runByHand("job", 2, exit(1))
		b.runs(retry(b, 3, b.task(1).Spec), exit(0))
		return b.timesFired(JobRecovered) == 0
	})
	beginsAt(t, 13, "that on another machine", func(b *book) bool {
		b.watchJob(onMachine(""))
		b.yes(fireByHand("job", 1))
		b.run(1, 1, 1, exit(1))
		b.run(1, 2, 2, exit(1))
		repair := func(n byte, machine uint64) uint64 {
			retry(b, n, onMachine("", func(sc *wire.Schedule) { sc.Spec.Among = []uint64{machine} }).Spec)
			b.run(n, 1, machine, exit(0))
			return b.timesFired(JobRecovered)
		}
		return repair(2, 1) == 0 && repair(3, 2) == 1
	})
}

func TestATrueAlertGoesOutWhenItCan(t *testing.T) {
	alertOn := func(machine string) *wire.Command {
		sc := schedule(JobFailing, &wire.Spec{Name: "mail", Argv: []string{"mail"}, On: machine, Once: true})
		sc.Cron = ""
		sc.Event = "failing:job"
		return setSchedule(sc, true)
	}
	beginsAt(t, 13, "after a pause", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.yes(pauseSchedule(JobFailing, true))
		b.runByHand("job", 1, exit(1))
		early := b.timesFired(JobFailing)
		b.yes(pauseSchedule(JobFailing, false))
		return early == 0 && b.timesFired(JobFailing) == 1
	})
	beginsAt(t, 13, "after a move", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.yes(alertOn("web2"))
		b.yes(down(Crash, 2, 1))
		b.runByHand("job", 1, exit(1))
		b.yes(alertOn("web1"))
		return b.timesFired(JobFailing) == 2
	})
	beginsAt(t, 13, "after a repair", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.yes(alertOn("web1"))
		b.runByHand("job", 1, exit(1))
		b.runs(b.lastOf(JobFailing), exit(1))
		b.yes(alertOn("web2"))
		return b.timesFired(JobFailing) == 2
	})
	beginsAt(t, 13, "after a failed start", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.yes(alertOn("web1"))
		b.runByHand("job", 1, exit(1))
		b.runs(b.lastOf(JobFailing), &wire.Result{Exit: 127, Error: "no such file", Unstarted: true})
		return b.timesFired(JobFailing) == 2
	})
}

func TestTheLastAlertIsTheTrueOne(t *testing.T) {
	beginsAt(t, 13, "a queued one is cancelled", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.runByHand("job", 1, exit(1))
		b.runByHand("job", 2, exit(0))
		b.runs(b.lastOf(JobRecovered), exit(0))
		return b.lastOf(JobFailing).Status == Cancelled
	})
	beginsAt(t, 13, "a slow one is corrected", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.runByHand("job", 1, exit(1))
		slow := core.TaskID(b.lastOf(JobFailing).Id)
		fence := b.yes(assignTo(slow, 1, 1, 1)).Fence
		b.runByHand("job", 2, exit(0))
		b.runs(b.lastOf(JobRecovered), exit(0))
		early := b.timesFired(JobRecovered)
		b.yes(finishOf(slow, fence, exit(0)))
		return early == 1 && b.timesFired(JobRecovered) == 2
	})
	holdsBetween(t, 13, 14, "a dropped one is no failure", func(b *book) bool {
		b.watchJob(onMachine("web1"))
		b.runByHand("job", 1, exit(1))
		b.runs(b.lastOf(JobFailing), exit(1))
		b.runByHand("job", 2, exit(0))
		sc, _ := b.Schedule(JobFailing)
		return !jobstate.IsFailing(StateOf(sc))
	})
}

func TestAnAlertThatWasGivenUpDoesNotHaveTheLastWord(t *testing.T) {
	kinds := []string{JobFailing, JobRecovered}
	results := []*wire.Result{exit(1), exit(0)}
	// The job fails and recovers in turn, and one of the alerts reports its end after all others.
	for _, test := range []struct {
		changes, late int
		want          [2]uint64
	}{
		{1, 0, [2]uint64{1, 0}},
		{2, 0, [2]uint64{1, 2}},
		{3, 0, [2]uint64{2, 1}},
		{3, 1, [2]uint64{3, 1}},
	} {
		b := chained(t)
		b.watchJob(onMachine("web1"))
		var late *wire.Command
		for n := range test.changes {
			b.runByHand("job", byte(n+1), results[n%2])
			id := core.TaskID(b.lastOf(kinds[n%2]).Id)
			fence := b.yes(assignTo(id, 1, 2, 1)).Fence
			if n == test.late {
				late = finishOf(id, fence, exit(0))
				b.yes(down(Crash, 2, 1))
				b.yes(&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: id[:], Fence: uint64(fence)}}})
				fence = b.yes(assignTo(id, 2, 1, 1)).Fence
				b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
			}
			b.yes(finishOf(id, fence, exit(0)))
		}
		b.yes(late)
		if got := [2]uint64{b.timesFired(JobFailing), b.timesFired(JobRecovered)}; got != test.want {
			t.Errorf("%+v: the alerts have fired %v times", test, got)
		}
	}
}
