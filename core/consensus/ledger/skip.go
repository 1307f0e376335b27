package ledger

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/wire"
)

// skips reports whether a queued element of --all --skip-down gives up its member for a drain. The
// steps of a rolling run do not, and a drain by such a run is brief.
func skips(level core.Features, m *wire.Agreed, t *wire.Task) bool {
	return level >= core.FeaturesKeepGoing && t.Target == m.Row.Id && t.Spec.SkipDown && !outlastsOutage(t) && !t.Spec.Exec && settingsOf(m).Drained
}

// skipDrained ends the elements that wait for a drained member, and would hold up their schedule.
func skipDrained(s *State, o *Outcome, m *wire.Agreed) {
	var waiting []*entry
	for e := range s.tasks.queued.each() {
		if skips(s.features, m, e.task) && !s.inDelay(e.task) {
			waiting = append(waiting, e)
		}
	}
	for _, e := range waiting {
		if e.status() == Queued {
			skipElement(s, o, e, revise(e.task), Drained)
		}
	}
}

// leaveOut ends a queued element whose machine, as the leader has found, does not start it. The machine
// then counts like one that was down when the task began, unless the leader fails the element.
func leaveOut(s *State, o *Outcome, e *entry, c *wire.Requeue) {
	t := o.Task
	if s.features < core.FeaturesEachMachine || t.Status != Queued || t.Target == 0 || t.Spec.Drains() {
		o.Verdict = refuse(core.CodeNo, "task %s does not wait for one machine of --all", Name(t))
		return
	}
	t = revise(t)
	if c.Fails && s.features >= core.FeaturesRollouts {
		r := &wire.Result{Exit: int32(core.CodeNo), Error: core.Shorten(c.Reason, KeepTail)}
		s.end(o, e, t, Failed, r.Error, r)
		return
	}
	skipElement(s, o, e, t, strings.ToValidUTF8(c.Reason[:min(len(c.Reason), maxLeftOut)], ""))
	o.Task = t
}

// maxLeftOut limits the bytes of the reason for leaveOut, which a worker may have written.
const maxLeftOut = 200

// skipElement cancels an element, and lists its member as left out. That is no failure, unless the
// element is a check or has failed before, or a schedule's task would succeed without having run anywhere.
func skipElement(s *State, o *Outcome, e *entry, t *wire.Task, why string) {
	parent, name := s.tasks.taskOf(t), s.directory.NameOf(core.NodeID(t.Target))
	p, left := revise(parent.task), parent.task.Elements
	for _, m := range p.Missing {
		if m.SinceNanos > p.SubmittedNanos {
			left--
		}
	}
	if t.Failures > 0 || IsCheck(t) || left == 1 && p.Schedule != "" {
		s.unreached(o, e, t, why)
		return
	}
	s.seal(o, t, Cancelled, "left out: "+name+" is "+why, nil)
	s.tasks.set(e, t)
	o.Also = append(o.Also, t)
	p.Done++
	failure := Requires(p.Spec, core.NodeID(t.Target))
	p.Missing = append(slices.Clone(p.Missing), &wire.Missing{Node: t.Target, Name: name, Why: why, SinceNanos: s.wall, Failure: failure})
	s.skipLaterSteps(o, p, t)
	stopAtDead(s, o, parent, p)
	s.endParent(o, parent, p)
}
