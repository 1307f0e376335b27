package ledger

import (
	"strings"

	"hb/core"
	"hb/core/wire"
)

// An event fires a schedule with --user only if no ordinary user had a hand in its cause. A task is
// tainted if such a user has submitted, retried, started or cancelled it or one of its elements, has
// resumed its schedule, has taken its retries away, or has tainted a task or an event that it waited for.

// isTainted reports whether an ordinary user had a hand in a task.
func isTainted(t *wire.Task) bool { return t.ByNonAdmin || !ByAdmin(t.Spec) }

// provenance tracks and limits the influence of ordinary users on the tasks of administrators.
type provenance struct{ state *State }

func (p provenance) enabled() bool { return p.state.features >= core.FeaturesProvenance }

// byOrdinaryUser reports whether a command comes neither from an administrator nor from hb itself.
func (p provenance) byOrdinaryUser(c *wire.Command) bool {
	return p.enabled() && c.GetUser() != "" && !c.Admin
}

// taint marks a task, unless it has ended.
func (p provenance) taint(e *entry) {
	if e.task == nil || isTainted(e.task) {
		return
	}
	t := revise(e.task)
	t.ByNonAdmin = true
	p.state.tasks.set(e, t)
}

// taintsWaiters reports whether the end of a task or an element taints the tasks that wait for it.
func (p provenance) taintsWaiters(ended *wire.Task) bool {
	if !p.enabled() {
		return false
	}
	if parent := p.state.lookup(ended.Parent); parent != nil {
		return isTainted(parent.record())
	}
	return isTainted(ended)
}

// userCausedMiss reports whether an ordinary user has helped to make a schedule miss a run: by
// resuming the schedule, or by starting the run that is in the way.
func (p provenance) userCausedMiss(sc *wire.Schedule) bool {
	last := p.state.lookup(sc.Task)
	blocked := last != nil && last.task != nil && last.task.ByNonAdmin
	return sc.ResumedBy != "" || p.enabled() && blocked
}

// admitCancel taints an administrator's task that an ordinary user cancels. It refuses the command
// instead if that would start or cancel a task with --user.
func (p provenance) admitCancel(c *wire.Command, e *entry) *wire.Verdict {
	if !p.byOrdinaryUser(c) || e.task == nil || !ByAdmin(e.task.Spec) {
		return nil
	}
	whole := p.state.tasks.taskOf(e.task)
	if waiter := p.closedWaiter(whole); waiter != nil {
		return refuse(core.CodeDenied, "only administrators may cancel task %s, because task %s waits for it and has --user", Name(e.task), Name(waiter))
	}
	p.taint(whole)
	return nil
}

// closedWaiter returns a task with --user that waits for an open task or one of its elements, directly
// or through other tasks. It returns nil if there is none.
func (p provenance) closedWaiter(start *entry) *wire.Task {
	waiters := p.state.tasks.order.after
	if len(waiters) == 0 {
		return nil
	}
	ids := []core.TaskID{start.id()}
	for n := range start.task.Elements {
		if id := ElementID(start.id(), n+1); waiters[id] != nil {
			ids = append(ids, id)
		}
	}
	seen := map[*entry]bool{}
	for i := 0; i < len(ids); i++ {
		row := waiters[ids[i]]
		if row == nil {
			continue
		}
		for e := range row.each() {
			if Closed(e.task.Spec) {
				return e.task
			}
			if !seen[e] {
				seen[e] = true
				ids = append(ids, e.id())
			}
		}
	}
	return nil
}

// judgeKeys refuses an ordinary user's task or schedule that would hold the key by which the runs of
// a schedule wait for each other, if that user may not pause the schedule either.
func (p provenance) judgeKeys(c *wire.Command, spec *wire.Spec) *wire.Verdict {
	if !p.byOrdinaryUser(c) {
		return nil
	}
	return p.judgeKeysOf(spec)
}

// judgeRunKeys is judgeKeys for a run of a schedule, which may be older than the one that has the key.
func (p provenance) judgeRunKeys(sc *wire.Schedule) *wire.Verdict {
	if !p.enabled() || sc.Spec.By == "" || ByAdmin(sc.Spec) {
		return nil
	}
	return p.judgeKeysOf(sc.Spec)
}

func (p provenance) judgeKeysOf(spec *wire.Spec) *wire.Verdict {
	keys := []string{spec.GetExclusive()}
	for _, key := range spec.GetAtMost() {
		keys = append(keys, key.Name)
	}
	for _, key := range keys {
		name, reserved := strings.CutPrefix(key, overlapPrefix)
		sc, known := p.state.Schedule(name)
		if !reserved || !known {
			continue
		}
		if Closed(sc.Spec) || audience(p).apart(sc.Spec, spec) {
			return refuse(core.CodeDenied, "the key %q belongs to the schedule %s of %s", key, name, sc.Spec.By)
		}
	}
	return nil
}

// resumer returns the ResumedBy of a schedule after a command that resumes it.
func (p provenance) resumer(o *Outcome, sc *wire.Schedule) string {
	switch {
	case !p.byOrdinaryUser(o.Command) || !ByAdmin(sc.Spec):
		return ""
	case sc.Paused:
		return o.By
	}
	return sc.ResumedBy
}

// eventBudget returns how many tasks one command may have made before a schedule is skipped.
// Administrators have a budget of their own, so that other users' schedules cannot crowd theirs out.
func (p provenance) eventBudget(sc *wire.Schedule, usual uint64) uint64 {
	if p.enabled() && ByAdmin(sc.Spec) {
		return 2 * usual
	}
	return usual
}
