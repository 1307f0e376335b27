package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestAnAlertMayReadOnlyTheTaskThatFiredIt(t *testing.T) {
	u := newUsers(t, core.FeaturesNow, true)
	u.addJob("nightly", u.spec("sam", "sh", "sh"))
	other := u.runJob("nightly", 0)
	forged := []string{EnvSchedule + "=page", EnvEventKind + "=failing", EnvEventSubject + "=" + Name(other), EnvFailedTask + "=" + Name(other)}
	page := u.spec("root", "page", "page")
	page.Env = forged
	u.ask(page, onEvent("page", "failing:*", page))
	failed := u.runJob("nightly", 1)
	alert := u.QueuedTasks()[0]
	u.runs(alert, exit(0))

	again := submit(100, alert.Spec)
	again.GetSubmit().Schedule = alert.Schedule
	retry := u.ask(page, again).Task
	byHand := u.ask(page, fireByHand("page", 101)).Task
	plain := u.ask(page, submit(102, alert.Spec)).Task
	element := &wire.Task{Id: make([]byte, len(failed.Id)), Parent: failed.Id, N: 1, Spec: failed.Spec}
	closed := &wire.Task{Id: failed.Id, Spec: &wire.Spec{By: "root", User: "postgres"}}
	of := func(user, kind string) *wire.Task {
		env := []string{EnvSchedule + "=x", EnvEventKind + "=" + kind, EnvEventSubject + "=" + Name(failed)}
		return &wire.Task{Schedule: "x", Spec: &wire.Spec{By: user, Env: env}}
	}
	hookOf := func(user string) *wire.Task {
		return &wire.Task{Spec: &wire.Spec{By: user, Env: []string{EnvFailedTask + "=" + Name(failed)}}}
	}
	for _, c := range []struct {
		what           string
		reader, target *wire.Task
		want           bool
	}{
		{"the alert", alert, failed, true},
		{"the alert, an element", alert, element, true},
		{"its retry", retry, failed, true},
		{"the user's own alert", of("sam", JobFailing), failed, true},
		{"the user's own chain", of("sam", EndSucceeded), failed, true},
		{"the user's hook", hookOf("sam"), failed, true},
		{"the alert, another run", alert, other, false},
		{"the alert, a task with --user", alert, closed, false},
		{"a run by hand, with forged variables", byHand, other, false},
		{"a task with the alert's variables", plain, failed, false},
		{"another user's alert", of("sue", JobFailing), failed, false},
		{"root's chain", of("root", EndSucceeded), failed, false},
		{"an alert about a schedule that is named like the ID", of("root", JobOverdue), failed, false},
		{"a task of root that poses as a hook", hookOf("root"), failed, false},
		{"no task", nil, failed, false},
	} {
		if got := MayReadTrigger(c.reader, c.target); got != c.want {
			t.Errorf("%s: may read is %t, want %t", c.what, got, c.want)
		}
	}
}
