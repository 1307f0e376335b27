package dispatch

import (
	"fmt"
	"maps"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/place"
	"hb/core/wire"
)

// jammed returns a desk whose only slot is taken.
func jammed(t *testing.T) *desk {
	d := newDesk(t)
	member := up(1, 1)
	member.GetMemberUp().Rows[0].Features = uint32(core.FeaturesNow)
	d.apply(member, &wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	d.hear(1, 1, 0)
	d.submit(1, job())
	d.settle()
	return d
}

// raiseAlarms adds a schedule for an event, and starts it a number of times.
func (d *desk) raiseAlarms(user, name, event string, times int) {
	sc := &wire.Schedule{Name: name, Event: event, Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce, Spec: job()}
	sc.Spec.By = user
	d.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}})
	for range times {
		id := tid(100 + int(d.state.Applied()))
		d.apply(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: name, Task: id[:]}}})
		d.settle()
	}
}

// inReserve returns the tasks that hold slots of the reserve, and their number by user.
func (d *desk) inReserve() (tasks []*wire.Task, users map[string]int) {
	users = map[string]int{}
	for _, t := range d.state.OpenGrants() {
		if ledger.OpenAttempt(t).Reserve {
			tasks = append(tasks, t)
			users[t.Spec.By]++
		}
	}
	return tasks, users
}

func TestUsersShareTheReserve(t *testing.T) {
	d := jammed(t)
	d.raiseAlarms("dave", "next", "succeeded:x", 1) // no alarm
	for i := range 3 {
		d.raiseAlarms("alice", fmt.Sprint("alice", i), "failed:*", 5)
	}
	d.raiseAlarms("bob", "bob", "overdue:*", 5)
	d.raiseAlarms("carol", "carol", "agreed-down", 5)
	d.raiseAlarms("erin", "erin", "recovered:*", 5)
	d.do(Led{}) // a new leader counts the same
	d.hear(1, 1, 0)
	d.settle()
	tasks, users := d.inReserve()
	if want := map[string]int{"alice": 2, "bob": 1, "carol": 1}; !maps.Equal(users, want) || len(d.state.OpenGrants()) != 1+place.AlarmSlots {
		t.Fatalf("the reserve has %v of %d grants, want %v", users, len(d.state.OpenGrants()), want)
	}
	for turn := 0; users["erin"] == 0; turn++ {
		if turn == place.AlarmSlots {
			t.Fatalf("erin has had no turn: %v", users)
		}
		d.apply(finish(number(tasks[0].Id), core.Fence(ledger.OpenAttempt(tasks[0]).Fence), &wire.Result{}))
		d.settle()
		tasks, users = d.inReserve()
	}
}

func TestAHookRunsAlthoughItsJobsSlotIsTakenAgain(t *testing.T) {
	d := jammed(t)
	failing, urgent := job(), job()
	failing.OnFailure, urgent.Priority = "page", 1
	d.apply(submit(2, failing), finish(1, d.fence(1), &wire.Result{}))
	d.settle()
	d.apply(submit(3, urgent), submit(4, job()), finish(2, d.fence(2), &wire.Result{Exit: 1}))
	got := 0
	for _, f := range d.settle() {
		if g, ok := f.(Grant); ok && g.Grant.Reserve && g.Grant.Spec.Name == "page" {
			got++
		}
	}
	if got != 1 || d.on(3) != 1 || d.on(4) != 0 {
		t.Errorf("%d hooks run in extra slots, and the jobs are on %d and %d; want 1, 1 and 0", got, d.on(3), d.on(4))
	}
}
