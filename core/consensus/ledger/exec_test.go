package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

// submitExec returns an administrator's hb exec, after change has had its way with it.
func submitExec(change func(*wire.Command, *wire.Spec)) *wire.Command {
	id := tid(1)
	spec := &wire.Spec{Name: "df", Argv: []string{"df"}, Exec: true, All: true, Once: true, By: "sue", Admin: true}
	c := &wire.Command{Admin: true, Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: spec}}}
	change(c, spec)
	return c
}

func TestTheLogTakesExecOnlyFromAdministratorsAndWithoutLeases(t *testing.T) {
	plain := submitExec(func(*wire.Command, *wire.Spec) {})
	bookAt(t, 10).no(core.CodeBusy, plain)
	b := chained(t)
	b.no(core.CodeDenied, submitExec(func(_ *wire.Command, s *wire.Spec) { s.Admin = false }))
	b.no(core.CodeDenied, submitExec(func(c *wire.Command, _ *wire.Spec) { c.Admin = false })) // a retry
	b.no(core.CodeUsage, submitExec(func(_ *wire.Command, s *wire.Spec) { s.AtMost = []*wire.Amount{{Name: "k", Amount: 1}} }))
	bookAt(t, 15).no(core.CodeBusy, submitExec(func(_ *wire.Command, s *wire.Spec) { s.Exclusive = "k" }))
	b.no(core.CodeUsage, submitExec(func(_ *wire.Command, s *wire.Spec) { s.Once = false }))
	b.no(core.CodeUsage, submitExec(func(_ *wire.Command, s *wire.Spec) { s.AtNanos = 1 }))
	b.no(core.CodeUsage, submitExec(func(_ *wire.Command, s *wire.Spec) { s.Argv = nil }))
	set := setSchedule(schedule("s", plain.GetSubmit().Spec), false)
	set.Admin = true
	b.no(core.CodeBadInput, set)
	b.yes(plain)
}

func TestTheHookOfExecIsAnOrdinaryCommand(t *testing.T) {
	b := chained(t)
	b.yes(submitExec(func(_ *wire.Command, s *wire.Spec) { s.OnFailure = "page" }))
	b.run(1, 1, 1, exit(1))
	hook, _ := b.Task(FollowUpID(tid(1)))
	if spec := hook.GetSpec(); spec.GetExec() || !spec.GetClosed() {
		t.Errorf("the hook is %v, want it closed to other users, and without exec", spec)
	}
}
