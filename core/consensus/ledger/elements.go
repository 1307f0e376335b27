package ledger

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// ElementID is the ID of an element of a task: the task's own, with the
// element's number, counted from 1, mixed into its last bytes. It is the same
// wherever one asks, and is shown as ID.N.
func ElementID(parent core.TaskID, n uint32) core.TaskID {
	last := parent[len(parent)-4:]
	binary.BigEndian.PutUint32(last, binary.BigEndian.Uint32(last)^n)
	return parent
}

// Elements are the records of a task's elements, in order.
func (s *State) Elements(parent core.TaskID) []*wire.Task {
	e, ok := s.tasks.byID[parent]
	if !ok {
		return nil
	}
	if e.past == nil {
		return records(s.elements(e))
	}
	list := make([]*wire.Task, 0, e.past.elements)
	for _, packed := range e.past.each {
		list = append(list, unpack(packed, e.past.spec))
	}
	return list
}

// elements are those of a task that has not ended. One that is held has none yet: its
// record says how many there would be if it began now.
func (s *State) elements(parent *entry) []*entry {
	if parent.task.Held {
		return nil
	}
	return s.tasks.elementsOf(parent, parent.task.Elements)
}

// Running is how many elements of a task have an open grant.
func (s *State) Running(parent core.TaskID) int {
	if e, ok := s.tasks.byID[parent]; ok {
		return e.out
	}
	return 0
}

// MostAtOnce returns spec.Parallel as an int, which is the same on machines with 32 and 64 bits.
func MostAtOnce(spec *wire.Spec) int { return int(min(spec.Parallel, math.MaxInt32)) }

// isParent says whether a record is one of a task that has elements.
func isParent(t *wire.Task) bool { return t.N == 0 && (t.Spec.Array > 0 || t.Spec.All) }

// split plans the elements of a task: how many, and for --all, where each is
// to run and which members have none. The list of members is that of this
// moment, and stays so.
func (s *State) split(spec *wire.Spec) (targets []core.NodeID, missing []*wire.Missing) {
	return s.splitAmong(spec, func(*wire.Agreed) bool { return false })
}

// splitAmong is like split, but the members for which awaited returns true count as up.
func (s *State) splitAmong(spec *wire.Spec, awaited func(*wire.Agreed) bool) (targets []core.NodeID, missing []*wire.Missing) {
	if !spec.All {
		return make([]core.NodeID, s.opens(spec)), nil
	}
	names := map[core.NodeID]string{}
	for id, m := range serving(s.Directory(), spec) {
		if m.State == directory.Left || !MeantFor(spec, m.Row) || len(spec.Among) > 0 && !slices.Contains(spec.Among, uint64(id)) {
			continue
		}
		if len(spec.Need) > 0 && Lacks(spec, m.Offer) != "" {
			continue // what a task needs says for which members it is, too
		}
		why := m.State
		if s.inOtherRun(spec, m) {
			why = Unfit(spec, m.Offer)
		} else if m.State == directory.Up || awaited(m) {
			why = Objection(spec, m)
		}
		if why == "" {
			targets = append(targets, id)
			names[id] = m.Row.Name
			continue
		}
		noAccount := m.State == directory.Up && s.lacksAccount(spec, m)
		if noAccount { // even if it is drained, too
			why = "has no account for " + spec.By
		}
		noCheck := s.lacksOnlyCheck(spec, m)
		failure := m.State == directory.Down && Requires(spec, id) || noCheck && stopsAt(spec, id)
		missing = append(missing, &wire.Missing{Node: uint64(id), Name: m.Row.Name, Why: why, SinceNanos: m.SinceNanos, Failure: failure, NoAccount: noAccount, NoCheck: noCheck})
	}
	if s.features >= core.FeaturesTurnOrder {
		sortTargets(spec, targets, names)
	}
	return inSteps(spec, targets), append(missing, s.departedAmong(spec)...)
}

// addElements makes the records of the elements of a task that begins, and gives its
// own: without elements it has ended.
func (s *State) addElements(o *Outcome, p *wire.Task, targets []core.NodeID) *wire.Task {
	for i, target := range targets {
		s.addElement(o, p, uint32(i+1), target, p.ReleasedNanos)
	}
	if len(targets) > 0 && !missesRequired(p) {
		return p
	}
	parent := s.tasks.taskOf(p)
	p = revise(p)
	stopAtDead(s, o, parent, p)
	s.endParent(o, parent, p)
	return p
}

// FailureLimit returns after how many failed elements no more are started, or 0 for no limit.
// By default, tasks with Items have none, even if Parallel is set.
func FailureLimit(spec *wire.Spec) uint32 {
	switch {
	case spec.MaxFailures > 0:
		return uint32(spec.MaxFailures)
	case spec.MaxFailures == 0 && spec.Parallel > 0 && spec.Items == nil:
		return 1
	}
	return 0
}

// elementEnded counts an end with the task that the element is of.
func (s *State) elementEnded(o *Outcome, t *wire.Task) {
	s.endTurn(o, t)
	e := s.tasks.taskOf(t)
	p := revise(e.task)
	count(p, t)
	if completesTurn(t) && s.features >= core.FeaturesRollouts {
		p.TurnsDone++
	}
	if t.Status == Cancelled && len(t.Attempts) == 0 && s.features >= core.FeaturesCheckpoints {
		p.Withdrawn++
	}
	if s.archives() {
		p.KeepNanos = max(p.KeepNanos, s.membersKeep(t))
	}
	if gaveUp(p) {
		s.giveUpQueued(o, e, p)
	}
	stopAtDead(s, o, e, p)
	if s.features >= core.FeaturesNoStranding {
		s.skipLaterSteps(o, p, t)
	}
	s.openNext(o, p)
	s.endParent(o, e, p)
}

func count(p, t *wire.Task) {
	p.Done++
	if t.Status != Succeeded {
		p.Failed++
		p.Worst = max(p.Worst, ExitOf(t))
	}
}

// ExitOf is an end as an exit code, in the shell's terms: 128 and the signal that ended
// it. It is never 0 unless the task succeeded.
func ExitOf(t *wire.Task) int32 {
	switch r := t.GetResult(); {
	case t.Status == Succeeded:
		return 0
	case t.Status == TimedOut:
		return int32(core.CodeTimeout)
	case t.Status == Cancelled:
		return int32(core.CodeCancelled)
	case t.Status == Unknown || r == nil:
		return int32(core.CodeTaskLost)
	case r.Signal != 0:
		return 128 + r.Signal
	default:
		return max(1, r.Exit)
	}
}

// endQueued ends the elements that wait, without a run.
func (s *State) endQueued(o *Outcome, parent *entry, p *wire.Task, why string) {
	for _, e := range s.tasks.queuedOf(parent) {
		s.cancelQueued(o, e, p, why)
	}
}

// giveUpQueued ends the elements that wait, because too many others have failed.
func (s *State) giveUpQueued(o *Outcome, parent *entry, p *wire.Task) {
	first := fmt.Sprintf("%s: %d failed before", notStarted, p.Failed)
	again := fmt.Sprintf("not tried again: %d failed before", p.Failed)
	for _, e := range s.unbegun(parent) {
		why := first
		if s.countsAsRun(e.task) {
			why = again
		}
		s.cancelQueued(o, e, p, why)
	}
}

// countsAsRun reports whether a queued element has run before. Below core.FeaturesCheckpoints, the
// log treats all queued elements as not started.
func (s *State) countsAsRun(t *wire.Task) bool {
	ran := func(a *wire.Attempt) bool { return a.Lost || a.Result != nil && !a.Result.Unstarted }
	return s.features >= core.FeaturesCheckpoints && slices.ContainsFunc(t.Attempts, ran)
}

// cancelQueued ends an element that waits, and counts it in p, the next record of its task.
func (s *State) cancelQueued(o *Outcome, e *entry, p *wire.Task, why string) {
	t := revise(e.task)
	s.seal(o, t, Cancelled, why, nil)
	s.tasks.set(e, t)
	o.Also = append(o.Also, t)
	s.endTurn(o, t)
	p.Done++
	switch {
	case s.countsAsRun(t):
		p.Failed++
	case s.features >= core.FeaturesBatch:
		p.Skipped++
	}
}

// endParent replaces the record of a task with elements, and ends it when all
// of them have ended.
func (s *State) endParent(o *Outcome, e *entry, p *wire.Task) {
	if p.Done == p.Elements {
		status, reason := Succeeded, ""
		missing := slices.DeleteFunc(slices.Clone(p.Missing), func(m *wire.Missing) bool { return isExcused(p, m) })
		unreached := len(missing) > 0
		fails := Runs{s}.failsAlthoughCutShort(e, p, unreached)
		switch {
		case p.Status == Cancelling && !fails:
			status, reason = Cancelled, p.Reason
		case p.CutShort != "" && !fails:
			status, reason = Cancelled, p.CutShort
		case p.Failed > 0:
			status, reason = Failed, failureSummary(p, s.features)
		case unreached:
			status, reason = Failed, fmt.Sprintf("%d members were not reached", len(missing))
			if len(missing) == 1 && s.features >= core.FeaturesChanges {
				reason = missing[0].Name + " was not reached: " + plain(missing[0].Why)
			}
		case s.features >= core.FeaturesMustRun && !slices.ContainsFunc(s.tasks.elementsOf(e, p.Elements), hasSucceeded):
			status, reason = Failed, ranNowhere(p)
		}
		var result *wire.Result
		if status != Cancelled {
			result = &wire.Result{Exit: p.Worst}
			if status == Failed {
				result.Exit = max(1, p.Worst)
			}
		}
		s.seal(o, p, status, reason, result)
	}
	s.tasks.set(e, p)
	o.Also = append(o.Also, p)
	if IsFinal(p.Status) {
		s.afterFailure(o, p)
	}
}

// isExcused reports whether a task for all machines can succeed without a machine. A missing account
// or check does not pass by itself as an outage does, so --skip-down does not excuse it.
func isExcused(t *wire.Task, m *wire.Missing) bool {
	return isBusy(m) || t.Spec.SkipDown && !m.NoAccount && !m.NoCheck
}

func hasSucceeded(e *entry) bool { return e.status() == Succeeded }

// noMemberMatches is why a task for all members fails, or is not started, if it is meant for none.
const noMemberMatches = "no member matches it"

// ranNowhere returns the reason of a task for all members that none has run.
func ranNowhere(p *wire.Task) string {
	if len(p.Missing) == 0 {
		return "it ran on no member: " + noMemberMatches
	}
	return "it ran on no member: all were left out"
}

// failureSummary returns the reason of a task of which some elements have failed.
func failureSummary(p *wire.Task, level core.Features) string {
	if p.Spec.GetTurns().GetUndrained() {
		return fmt.Sprintf("it failed on %d of %d machines", p.Failed, p.Elements/StepsPerTurn(p.Spec))
	}
	total := max(p.Elements, p.Spec.Array)
	unstarted := p.Skipped + total - p.Elements
	stopped := gaveUp(p) || missesRequired(p)
	if level < core.FeaturesBatch || unstarted == 0 || !stopped {
		return fmt.Sprintf("%d of %d did not succeed", p.Failed, total)
	}
	return fmt.Sprintf("%d of %d did not succeed: %d failed, and %d never started because --max-failures is %d",
		p.Failed+unstarted, total, p.Failed, unstarted, FailureLimit(p.Spec))
}

// cancelElements asks for the end of all elements.
func (s *State) cancelElements(o *Outcome, e *entry, why string) {
	p := revise(e.task)
	p.Status, p.Reason = Cancelling, why
	s.endQueued(o, e, p, why)
	for _, kid := range s.tasks.assignedOf(e) {
		t := revise(kid.task)
		t.Status, t.Reason = Cancelling, why
		s.tasks.set(kid, t)
		o.Also = append(o.Also, t)
	}
	s.endParent(o, e, p)
	o.Task = p
}

// cancelQueuedElements cancels the elements of a task that wait. The task ends as cancelled once the others have ended.
func (s *State) cancelQueuedElements(o *Outcome, e *entry, why string) {
	waiting := s.unbegun(e)
	if len(waiting) == 0 {
		return
	}
	p := revise(e.task)
	p.CutShort = why
	for _, kid := range waiting {
		s.cancelQueued(o, kid, p, why)
	}
	s.endParent(o, e, p)
	o.Task = p
}

// targetGone ends the queued elements of members that are up no more: nobody
// else may run them, and whoever waits for the others is not to wait for these.
func (s *State) targetGone(o *Outcome, id core.NodeID, why string) {
	if s.tasks.targets[uint64(id)] == 0 { // a fleet that goes down must not search the queue once for each worker
		return
	}
	var lost []*entry
	for e := range s.tasks.queued.each() {
		if e.task.Target == uint64(id) && (why == directory.Left || !outlastsOutage(e.task) && !s.inDelay(e.task)) {
			lost = append(lost, e)
		}
	}
	for _, e := range lost {
		if e.status() == Queued { // its parent may have ended it meanwhile
			s.unreached(o, e, revise(e.task), why)
		}
	}
}

// unreached ends an element whose member is up no more.
func (s *State) unreached(o *Outcome, e *entry, t *wire.Task, why string) {
	r := &wire.Result{Exit: int32(core.CodeNo), Error: s.directory.NameOf(core.NodeID(t.Target)) + " is " + why}
	s.seal(o, t, Failed, "not reached: "+r.Error, r)
	s.tasks.set(e, t)
	o.Also = append(o.Also, t)
	s.elementEnded(o, t)
}
