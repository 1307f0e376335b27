package node

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// However a task is asked for, it is refused where no member could ever run it: it would
// wait for ever.
func TestWhatNobodyMayRunIsRefusedHoweverItIsAskedFor(t *testing.T) {
	s := found(t)
	s.one(SetTags{Set: map[string]string{"disk": "big"}})
	spec := func(where ...string) *wire.Spec {
		return &wire.Spec{Name: "true", Argv: []string{"true"}, Where: where}
	}
	here := spec("disk=big", "zone!=a")
	s.one(tasks.Submit{Task: core.TaskID{1}, Spec: here})
	s.until("has the task", func() bool { return len(s.execs) == 1 })
	s.ended(&wire.Result{})
	schedule := &wire.Schedule{Name: "x", Cron: "0 0 * * *", Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce, Spec: here}
	if f, _ := s.one(tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: schedule}}}}).(*core.Fault); f != nil {
		t.Fatal(f)
	}
	s.one(SetTags{Drop: []string{"disk"}})

	by := core.TaskID{2}
	s.fault(tasks.Submit{Task: by, Spec: here}, core.CodeDenied)
	s.fault(tasks.Explain{Spec: here}, core.CodeDenied)
	s.fault(tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: schedule, Replace: true}}}}, core.CodeDenied)
	s.fault(tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "x", Task: by[:]}}}}, core.CodeDenied)
	for on, code := range map[string]core.Code{"n9": core.CodeUnheard, "n1": core.CodeDenied, ledger.OnLeader: core.CodeDenied} {
		elsewhere := spec("disk=big")
		elsewhere.On = on
		s.fault(tasks.Submit{Task: by, Spec: elsewhere}, code)
	}
	if _, known := s.n.ledger.Task(by); known {
		t.Error("the log has a task that was refused")
	}
}
