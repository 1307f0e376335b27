package combine

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A referee checks what hb promises about tasks and schedules. It goes by the commands and by the
// records, and not by the ledger's indexes.
type referee struct {
	level     core.Features // before the entry
	schedules []*wire.Schedule
	succeeded map[uint64]bool   // the fences for which a runner has reported a success
	ran       map[position]bool // the tasks of which an element has succeeded
	ends      map[position]string
}

// A position identifies a record even if another has its ID.
type position struct {
	order, cause uint64
	element      uint32
}

func positionOf(t *wire.Task) position { return position{t.Order, t.Cause, t.N} }

func parentPosition(t *wire.Task) position { return position{t.Order, t.Cause, 0} }

func newReferee() *referee {
	return &referee{succeeded: map[uint64]bool{}, ran: map[position]bool{}, ends: map[position]string{}}
}

func (r *referee) before(s *ledger.State) {
	r.level, r.schedules = s.Features(), s.Schedules()
}

func (r *referee) after(s *ledger.State, outcomes []ledger.Outcome) {
	for i := range outcomes {
		o := &outcomes[i]
		if f := o.Command.GetFinish(); f != nil && f.Result.Good() {
			r.succeeded[f.Fence] = true
		}
		if o.Verdict != nil {
			continue
		}
		records := changedBy(o)
		for _, t := range records {
			if t.N > 0 && t.Status == ledger.Succeeded {
				r.ran[parentPosition(t)] = true
			}
		}
		for _, t := range records {
			r.checkEnd(o, t)
		}
		if r.level == core.FeaturesNow {
			r.checkAnswer(s, o)
			r.checkAudience(s, o)
			checkDepartures(s, o)
		}
	}
	if r.level == core.FeaturesNow {
		checkEventLengths(s)
		checkIDs(s, outcomes)
	}
	checkGrants(s)
}

// checkEnd checks that a task ends once, and that it has run if it has succeeded.
func (r *referee) checkEnd(o *ledger.Outcome, t *wire.Task) {
	if !ledger.IsFinal(t.Status) {
		return
	}
	if earlier, ended := r.ends[positionOf(t)]; ended && earlier != t.Status {
		failf("task %s has ended as %s, and then as %s", ledger.Name(t), earlier, t.Status)
	}
	r.ends[positionOf(t)] = t.Status
	if t.Status != ledger.Succeeded || t.Final != uint64(o.Fence) {
		return
	}
	ran := r.ran[positionOf(t)]
	if n := len(t.Attempts); n > 0 {
		ran = r.succeeded[t.Attempts[n-1].Fence]
	}
	if !ran && r.level >= core.FeaturesMustRun {
		failf("task %s has succeeded without having run", ledger.Name(t))
	}
}

// checkAnswer checks that a request for a task is answered with that task, and with the options that it asked for.
func (r *referee) checkAnswer(s *ledger.State, o *ledger.Outcome) {
	fire := o.Command.GetFire()
	if o.Task == nil || o.Command.GetSubmit() == nil && fire == nil {
		return
	}
	if o.Task.N > 0 || fire != nil && o.Task.Schedule != fire.Name {
		failf("a request for a new task was answered with the other task %s", ledger.Name(o.Task))
	}
	sc, _ := s.Schedule(fire.GetName())
	unchanged := slices.ContainsFunc(r.schedules, func(old *wire.Schedule) bool { return old.Name == sc.GetName() && old.Order == sc.Order })
	if !unchanged || o.Task.Order != uint64(o.Fence) {
		return
	}
	parallel := sc.Spec.Parallel > 1 && o.Task.Elements > 1 && len(sc.Spec.AtMost) < wire.MaxAmounts
	ownKey := slices.ContainsFunc(sc.Spec.AtMost, func(k *wire.Amount) bool { return k.Name == "schedule/"+sc.Name })
	if parallel && !ownKey && o.Task.Spec.Exclusive != sc.Spec.Exclusive {
		failf("schedule %s has --parallel %d, but its run has the exclusive key %q", sc.Name, sc.Spec.Parallel, o.Task.Spec.Exclusive)
	}
}

// checkEventLengths checks the limit of hb-limits(7). Only events from earlier levels may exceed it,
// and no seed has both.
func checkEventLengths(s *ledger.State) {
	total := 0
	for _, sc := range s.Schedules() {
		if len(sc.Event) > 1000 {
			total += len(sc.Event)
		}
	}
	if total > 1<<20 {
		failf("the long events of schedules have %d bytes together", total)
	}
}

// checkIDs checks that no task that the entry has accepted shares an ID with an open one.
func checkIDs(s *ledger.State, outcomes []ledger.Outcome) {
	for _, o := range outcomes {
		if o.Command.GetSubmit() == nil && o.Command.GetFire() == nil {
			continue
		}
		for _, ev := range o.Events {
			if strings.Contains(ev.Detail, "its ID was also given to") {
				failf("a new task has taken the ID of %s", ev.Subject)
			}
		}
	}
	open := map[core.TaskID]bool{}
	for _, t := range slices.Concat(s.QueuedTasks(), s.OpenGrants()) {
		if open[core.TaskID(t.Id)] {
			failf("two open tasks have the ID of %s", ledger.Name(t))
		}
		open[core.TaskID(t.Id)] = true
	}
}

// mayShareKey reports whether two open grants may have one exclusive key. They may if they belong to the same run
// of hb exec, or if one is left of a run that a user has cancelled.
func mayShareKey(s *ledger.State, a, b *wire.Task) bool {
	isLeft := func(t *wire.Task) bool {
		parent, _ := s.Task(ledger.WholeID(t))
		return t.Spec.Exec && parent.GetKeyReleased() && parent.GetStatus() == ledger.Cancelling
	}
	return a.Spec.Exec && parentPosition(a) == parentPosition(b) || isLeft(a) || isLeft(b)
}

// checkGrants checks the limits on what runs at once, and that a --once task starts once.
func checkGrants(s *ledger.State) {
	grants := s.OpenGrants()
	for _, t := range grants {
		siblings := 0
		for _, other := range grants {
			same := parentPosition(other) == parentPosition(t)
			if same {
				siblings++
			}
			if other != t && t.Spec.Exclusive != "" && other.Spec.Exclusive == t.Spec.Exclusive && !mayShareKey(s, t, other) {
				failf("tasks %s and %s both hold %q", ledger.Name(t), ledger.Name(other), t.Spec.Exclusive)
			}
			// If a name has passed to another user, the old runs are those of another schedule.
			otherRun := !same && other.Spec.By == t.Spec.By
			if otherRun && queuedRunOf(s, t) != "" && queuedRunOf(s, t) == queuedRunOf(s, other) {
				failf("the runs %s and %s of a schedule with --overlap queue overlap", ledger.Name(t), ledger.Name(other))
			}
		}
		parent, _ := s.Task(core.TaskID(append(slices.Clip(t.Parent), make([]byte, 16)...)))
		visible := parent != nil && positionOf(parent) == parentPosition(t)
		if visible && t.Spec.Parallel > 0 && uint32(siblings) > t.Spec.Parallel && s.Features() >= core.FeaturesOwnIDs && t.Status != ledger.Cancelling {
			failf("%d elements of %s run, with --parallel %d", siblings, ledger.Name(t), t.Spec.Parallel)
		}
		for _, a := range t.Attempts[:len(t.Attempts)-1] {
			started := a.Result != nil && !a.Result.Unstarted && a.Outcome != ledger.Superseded
			if t.Spec.Once && started && ledger.StepName(t) != "check" {
				failf("task %s has --once, and is granted again after attempt %d", ledger.Name(t), a.N)
			}
		}
	}
}

// queuedRunOf returns the name of the schedule that has given an element its key for parallel runs, or "".
// Only schedule "a" has keys that are also drawn by hand.
func queuedRunOf(s *ledger.State, t *wire.Task) string {
	if t.N == 0 {
		return ""
	}
	parent, _ := s.Task(core.TaskID(t.Parent))
	key := "schedule/" + parent.GetSchedule()
	if key == "schedule/a" || t.Spec.Exclusive != key && !slices.ContainsFunc(t.Spec.AtMost, func(k *wire.Amount) bool { return k.Name == key }) {
		return ""
	}
	return parent.Schedule
}

// checkDepartures checks that no task which was queued for a machine outlasts its departure, unless
// another machine has that name.
func checkDepartures(s *ledger.State, o *ledger.Outcome) {
	for _, m := range o.Members {
		hasName := func(c *wire.Credential) bool { return c.Name == m.Row.Name }
		if m.State != directory.Left || slices.ContainsFunc(s.Authority().AllAdmitted(), hasName) {
			continue
		}
		for _, t := range s.QueuedTasks() {
			if t.Order < uint64(o.Fence) && (t.Spec.On == m.Row.Name || t.Target == m.Row.Id) {
				failf("task %s still waits for %s, which has departed", ledger.Name(t), m.Row.Name)
			}
		}
	}
}
