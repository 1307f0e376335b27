package ledger

import (
	"cmp"

	"hb/core"
	"hb/core/wire"
)

// This file has the ledger's rules for hb exec. Those about time are in core/tasks/dispatch.

// CheckExec returns an error if a spec combines Exec with an option that would make the command
// wait, run twice, or need a lease.
func CheckExec(spec *wire.Spec) *core.Fault {
	if !spec.GetExec() {
		return nil
	}
	var rule string
	switch {
	case len(spec.Argv) == 0:
		rule = "is for a command, a script or a copy"
	case !spec.All:
		rule = "needs all; on then lists the machines"
	case !spec.Once || spec.Rerun || spec.Retries > 0:
		rule = "runs a command at most once, so it takes neither rerun nor retries"
	case spec.Leased():
		rule = "outlasts an outage, so it takes no at_most"
	case Waits(spec) || len(spec.Need) > 0 || spec.Drains():
		rule = "starts at once, so it waits for no task, time, resource or drain"
	default:
		return nil
	}
	return core.Faultf(core.CodeUsage, "exec %s", rule)
}

// CheckRolloutLevel returns an error if a spec has an option that needs core.FeaturesRollouts, and the cluster's
// level is lower.
func CheckRolloutLevel(spec *wire.Spec, level core.Features) *core.Fault {
	var what string
	switch {
	case level >= core.FeaturesRollouts:
		return nil
	case len(spec.From) > 0:
		what = "--from"
	case takesKey(spec):
		what = "--exclusive for hb exec"
	case spec.Exec && spec.Place != nil:
		what = "a copy without a slot"
	case spec.GetTurns().GetUndrained():
		what = "--check without --drain"
	case spec.GetTurns().GetCheckDir() != "":
		what = "a directory for a check"
	case spec.Columns != nil: // core.FeaturesColumns is the same level
		what = "--colsep"
	default:
		return nil
	}
	return NotYetForRollouts(what)
}

// NotYetForRollouts returns the refusal of something that needs core.FeaturesRollouts.
func NotYetForRollouts(what string) *core.Fault {
	return core.Faultf(core.CodeBusy, "not all members support %s yet", what).WithHint("hb status names those that run an older hb")
}

// judgeExec is the part of judgeSpec about hb exec.
func judgeExec(spec *wire.Spec, level core.Features) *wire.Verdict {
	if spec.Exec && level < core.FeaturesExec {
		return refuse(core.CodeBusy, "not every member's hb supports hb exec yet")
	}
	fault := cmp.Or(CheckExec(spec), CheckRolloutLevel(spec, level))
	if fault != nil {
		return wire.VerdictOf(fault)
	}
	return nil
}

// tooOldForExec is the objection to a worker that does not know the rules of hb exec.
const tooOldForExec = "needs hb 0.8 for hb exec"

// ignoresExec reports whether a machine is such a worker, and the task is one of hb exec.
func ignoresExec(spec *wire.Spec, row *wire.Row) bool {
	return spec.GetExec() && row.Features < uint32(core.FeaturesExec)
}

// ignoresDrain reports whether a task for all machines also selects the drained ones. The --skip-down of a copy
// leaves them out.
func ignoresDrain(spec *wire.Spec) bool {
	return spec.GetExec() && (spec.Place == nil || !spec.SkipDown)
}

// DelaysDrain reports whether a drain of the machine m waits for one of its open tasks. An eviction
// does not end a command of hb exec, so it ends the wait instead.
func DelaysDrain(t *wire.Task, m *wire.Agreed) bool { return !t.Spec.Exec || !m.GetEvict() }
