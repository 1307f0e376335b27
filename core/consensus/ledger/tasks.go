package ledger

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// submit creates a task, or finds the one that the same submit created before.
func (s *State) submit(o *Outcome, c *wire.Submit) {
	if o.Verdict = s.judgeSpec(c); o.Verdict != nil {
		return
	}
	o.Verdict = s.judgeClosed(o.Command)
	if o.Verdict != nil {
		return
	}
	id := core.TaskID(c.Task)
	if e := s.tasks.find(id); e != nil {
		o.Task = e.record()
		o.Verdict = JudgeRepeat(o.Task, c.Spec)
		if e.isElement() && s.features >= core.FeaturesOwnIDs {
			o.Verdict = idInUse(id, o.Task)
		}
		return
	}
	// A time of expiry that lies ahead says only that a clock was wrong.
	if s.dropped(id) && s.expired <= s.wall/1e6 || s.mayHaveMoved(c) {
		o.Verdict = TooOld(id)
		return
	}
	if s.judgeKey(o, c.Spec) {
		return
	}
	o.Verdict = cmp.Or(s.judgeRetry(c), s.refuseIDs(id, c.Spec), derivedIDs{s}.judgeNeighbour(o.Command, id), provenance{s}.judgeKeys(o.Command, c.Spec))
	if o.Verdict != nil {
		return
	}
	t := &wire.Task{Id: c.Task, Spec: c.Spec, By: o.By, ByNonAdmin: s.byNonAdmin(c.Spec, !o.Command.Admin)}
	t.NameGiven = c.NameGiven
	sc, known := s.Schedule(c.Schedule)
	if known && SameOwner(sc.Spec, c.Spec) && (o.Command.Admin || !Closed(sc.Spec)) { // its name may have passed to another user
		t.Schedule, t.Chain = sc.Name, s.chain(nil, sc)
	}
	targets, missing := s.split(c.Spec)
	if o.Verdict = s.room(c.Spec, "", t.Schedule != "", len(targets)); o.Verdict != nil {
		return
	}
	if o.Verdict = s.InVain(c.Spec, c.Met...); o.Verdict != nil {
		return
	}
	if c.Spec.NoQueue && !Waits(c.Spec) && !reachable(s.Directory(), c.Spec) {
		o.Verdict = refuse(core.CodeBusy, "no member that may run it is up, and it is not to wait for one")
		return
	}
	s.create(o, t, targets, missing)
}

// JudgeRepeat refuses a submit under the ID of an earlier task, unless it wants the same.
func JudgeRepeat(earlier *wire.Task, spec *wire.Spec) *wire.Verdict {
	if sameWork(earlier.Spec, spec) {
		return nil
	}
	return refuse(core.CodeBadInput, "task %v was already submitted, but as a different task", core.TaskID(earlier.Id))
}

// TooOld returns the refusal of a submit under an ID that a task without a record may have had.
func TooOld(id core.TaskID) *wire.Verdict {
	v := refuse(core.CodeBadInput, "task %v is older than the records that the cluster keeps: it may already have run", id)
	v.Cause = string(core.CauseIDTooOld)
	v.Hint = "submit it again, without the ID; if this happens again, check the clocks of the members"
	return v
}

// sameButTime reports whether a key is given for the same content again. When it is to begin
// may differ: two hours from now are another time for whoever asks again.
// So may the order of its machines.
func sameButTime(level core.Features, first, again *wire.Spec) bool {
	if level >= core.FeaturesTurnOrder {
		first = WithoutTurnOrder(first)
		again = WithoutTurnOrder(again)
	}
	if first.AtNanos != 0 && again.AtNanos != 0 && first.AtNanos != again.AtNanos {
		again = proto.CloneOf(again)
		again.AtNanos = first.AtNanos
	}
	return sameWork(first, again)
}

// create puts a new task into the queue, with its elements if it has any.
func (s *State) create(o *Outcome, t *wire.Task, targets []core.NodeID, missing []*wire.Missing) {
	t.Status, t.Index, t.Order, t.SubmittedNanos = Queued, o.Fence.Index(), uint64(o.Fence), s.wall
	t.Spec = s.specs.of(t.Spec)
	t.Held = s.mustWait(t)
	t.Pinned = Outages{s}.pins(t)
	if isParent(t) {
		t.Elements = uint32(len(targets))
		if !t.Held {
			t.Status, t.Missing = Running, missing
		}
	}
	o.Task = t
	s.tasks.add(t)
	o.Events = append(o.Events, Event{"task-submitted", core.TaskID(t.Id).String(), t.Spec.Name})
	if isParent(t) && !t.Held {
		o.Task = s.addElements(o, t, targets)
	}
}

// assign grants a queued task's next attempt to a member that is up.
func (s *State) assign(o *Outcome, c *wire.Assign) {
	e := s.known(o, c.GetTask())
	if e == nil {
		return
	}
	old := o.Task
	node := core.NodeID(c.Node)
	m, ok := s.directory.Member(node)
	switch {
	case old.Status != Queued:
		o.Verdict = refuse(core.CodeBusy, "task %v is %s, not queued", core.TaskID(c.Task), old.Status)
		return
	case old.Held:
		o.Verdict = refuse(core.CodeBusy, "task %v waits for others, or for its time", core.TaskID(c.Task))
		return
	case c.Attempt != NextAttempt(old):
		o.Verdict = refuse(core.CodeBusy, "attempt %d of task %v is not the next: that is %d", c.Attempt, core.TaskID(c.Task), NextAttempt(old))
		return
	case old.Target != 0 && old.Target != c.Node:
		o.Verdict = refuse(core.CodeBusy, "element %d of task %v is another member's", old.N, core.TaskID(old.Parent))
		return
	case old.N > 0 && old.Spec.Parallel > 0 && s.Running(core.TaskID(old.Parent)) >= MostAtOnce(old.Spec):
		o.Verdict = refuse(core.CodeBusy, "%d elements of task %v run already", old.Spec.Parallel, core.TaskID(old.Parent))
		return
	case s.AwaitsTurn(old) != "":
		o.Verdict = refuse(core.CodeBusy, "element %d of task %v: %s", old.N, core.TaskID(old.Parent), s.AwaitsTurn(old))
		return
	case !ok || m.State != directory.Up || m.Row.Instance != c.Instance:
		o.Verdict = refuse(core.CodeBusy, "member %s is not up as instance %d", s.directory.NameOf(node), c.Instance)
		return
	case !Serves(old.Spec, m.Row):
		o.Verdict = refuse(core.CodeDenied, "%s %s", m.Row.Name, poolObjection(old.Spec, m.Row))
		return
	case ignoresExec(old.Spec, m.Row):
		o.Verdict = refuse(core.CodeDenied, "%s %s", m.Row.Name, tooOldForExec)
		return
	case ignoresUser(old.Spec, m.Row):
		o.Verdict = refuse(core.CodeDenied, "%s %s", m.Row.Name, tooOld)
		return
	}
	if earlier, waits := s.EarlierRun(WholeID(old)); waits {
		o.Verdict = refuse(core.CodeBusy, "task %s: the earlier run %s has not ended", Name(old), Name(earlier))
		return
	}
	if (Runs{s}).IsHeld(old) {
		o.Verdict = refuse(core.CodeBusy, "task %s: its schedule is paused", Name(old))
		return
	}
	if holder, held := s.Holder(old.Spec.AttemptKey()); held {
		o.Verdict = refuse(core.CodeBusy, "task %v: %q is held by task %v", core.TaskID(c.Task), old.Spec.Exclusive, core.TaskID(holder.Id))
		return
	}
	if m.Drained && old.Target == 0 && Objection(old.Spec, m) != "" {
		o.Verdict = refuse(core.CodeBusy, "member %s is drained", m.Row.Name)
		return
	}
	if short := s.Short(old.Spec, m); short != "" {
		o.Verdict = refuse(core.CodeBusy, "member %s: %s", m.Row.Name, short)
		return
	}
	if key, n := s.Crowded(old.Spec, nil); key != "" {
		o.Verdict = refuse(core.CodeBusy, "task %v: %d with %q run already", core.TaskID(c.Task), n, key)
		return
	}
	t := revise(old)
	t.Status, t.Reason, t.NotBeforeNanos = Assigned, "", 0
	s.noteMachine(t, m)
	t.Attempts = append(t.Attempts, &wire.Attempt{
		N: c.Attempt, Fence: uint64(o.Fence), Node: c.Node, Instance: c.Instance, GrantedNanos: s.wall, Why: shortened(c.Why),
		Has: s.shares(old.Spec, m), Reserve: c.Reserve,
	})
	if s.features >= core.FeaturesPoolShares {
		OpenAttempt(t).Pool = m.Row.Pool
	}
	OpenAttempt(t).MemoryShort = c.MemoryShort && s.features >= core.FeaturesAttemptNotes
	recordLimits(t, m.Offer)
	if len(t.Attempts) > KeepAttempts {
		t.Attempts = t.Attempts[len(t.Attempts)-KeepAttempts:]
	}
	s.replace(o, e, t)
	if Reboots(t) {
		s.reviseTurn(o, c.Node, func(t *wire.TurnState) { t.Rebooting = true })
	}
	o.Events = append(o.Events, Event{"task-assigned", Name(t), "attempt " + strconv.Itoa(int(c.Attempt)) + " on " + m.Row.Name})
}

// shortened bounds the reason for a choice.
func shortened(why string) string {
	if len(why) > KeepWhy {
		why = strings.ToValidUTF8(why[:KeepWhy], "")
	}
	return why
}

// cancel ends a queued task and asks for the end of one that is out.
func (s *State) cancel(o *Outcome, c *wire.Cancel) {
	e := s.known(o, c.GetTask())
	if e == nil {
		return
	}
	o.Verdict = provenance{s}.admitCancel(o.Command, e)
	if o.Verdict != nil {
		return
	}
	o.Task = e.record()
	why := cancelledBy(cmp.Or(o.By, c.By))
	switch status := e.status(); {
	case status == Running && c.QueuedOnly && s.features >= core.FeaturesStopTurns:
		s.cancelQueuedElements(o, e, why)
	case status == Running:
		s.cancelElements(o, e, why)
	case status == Queued && e.task.Held:
		o.Task = s.endHeld(o, e, why)
	case status == Queued:
		s.end(o, e, revise(e.task), Cancelled, why, nil)
	case status == Assigned:
		t := revise(e.task)
		t.Status, t.Reason = Cancelling, why
		s.replace(o, e, t)
	case status == Cancelling, status == Cancelled:
	default:
		o.Verdict = refuse(core.CodeNo, "task %v has already ended: %s", core.TaskID(c.Task), status)
	}
}

func cancelledBy(who string) string {
	if who == "" {
		return "cancelled"
	}
	return "cancelled by " + who
}

// expire takes records of tasks that have ended out of the ledger.
func (s *State) expire(c *wire.Expire) {
	for _, b := range c.GetTasks() {
		switch e := s.lookup(b); {
		case e == nil || e.past == nil || e.isElement():
		case s.archives():
			s.move(e) // the history deletes it when it is due, and its output with it
		default:
			s.forget(e)
		}
	}
	s.archive.keys.lapse(s.wall - c.GetDoubtNanos())
}

// known finds the task that a command names, or refuses the command.
func (s *State) known(o *Outcome, task []byte) *entry {
	if len(task) != len(core.TaskID{}) {
		o.Verdict = refuse(core.CodeBadInput, "a task ID of %d bytes", len(task))
		return nil
	}
	if e := s.lookup(task); e != nil {
		o.Task = e.record()
		return e
	}
	o.Verdict = s.unheard(core.TaskID(task))
	return nil
}

// unheard says why there is no record of a task: it was dropped, or never was.
func (s *State) unheard(id core.TaskID) *wire.Verdict {
	if s.Expired(id) {
		return refuse(core.CodeUnheard, "task %v: its record has expired", id)
	}
	return refuse(core.CodeUnheard, "there is no task %v", id)
}

func (s *State) lookup(task []byte) *entry {
	if len(task) != len(core.TaskID{}) {
		return nil
	}
	return s.tasks.find(core.TaskID(task))
}

// replace puts a new record in the place of a task's old one.
func (s *State) replace(o *Outcome, e *entry, t *wire.Task) {
	s.tasks.set(e, t)
	o.Task = t
}

// end makes t the task's final record.
func (s *State) end(o *Outcome, e *entry, t *wire.Task, status, reason string, r *wire.Result) {
	if e.past != nil {
		panic(fmt.Sprintf("ledger: task %v ends twice: %s, then %s", core.TaskID(t.Id), e.past.status, status))
	}
	s.seal(o, t, status, reason, r)
	s.replace(o, e, t)
	if t.N > 0 {
		s.elementEnded(o, t)
	}
	s.afterFailure(o, t)
}

// seal makes t a final record.
func (s *State) seal(o *Outcome, t *wire.Task, status, reason string, r *wire.Result) {
	t.Status, t.Reason, t.Result = status, reason, r
	t.EndedNanos, t.Final = s.wall, uint64(o.Fence)
	s.noteBoot(t)
	if t.N == 0 && s.archives() {
		t.KeepNanos = s.keepOf(t)
	}
	detail := status
	if reason != "" {
		detail += ": " + reason
	}
	o.Events = append(o.Events, Event{"task-done", Name(t), detail})
	o.ended = append(o.ended, t)
	if t.N > 0 {
		s.tasks.taskOf(t).noteEnd(t)
	}
	s.keepLastEnd(t)
}

// Name is how a task is called: by its ID, or as an element ID.N.
func Name(t *wire.Task) string {
	if t.N > 0 {
		return core.TaskID(t.Parent).String() + "." + strconv.Itoa(int(t.N))
	}
	return core.TaskID(t.Id).String()
}

// forget drops a record and remembers that there was one.
func (s *State) forget(e *entry) {
	// A client's clock that runs ahead must not make its ID expire others.
	minted := min(mintedMillis(e.past.id), e.past.unpack().SubmittedNanos/1e6)
	s.expired = max(s.expired, minted)
	s.tasks.drop(e)
}

// NextAttempt is the number that the next attempt of a task must have.
func NextAttempt(t *wire.Task) uint32 {
	if len(t.Attempts) == 0 {
		return 1
	}
	return t.Attempts[len(t.Attempts)-1].N + 1
}

// revise copies a record for a change; only the slice of attempts is copied
// with it, for everything else in a record is replaced as a whole.
func revise(t *wire.Task) *wire.Task {
	attempts := make([]*wire.Attempt, len(t.Attempts), len(t.Attempts)+1)
	copy(attempts, t.Attempts)
	return &wire.Task{
		Id: t.Id, Spec: t.Spec, Status: t.Status, Reason: t.Reason, Attempts: attempts,
		Index: t.Index, SubmittedNanos: t.SubmittedNanos, EndedNanos: t.EndedNanos,
		Result: t.Result, Order: t.Order, Final: t.Final, Failures: t.Failures,
		Parent: t.Parent, N: t.N, Target: t.Target, Elements: t.Elements,
		Done: t.Done, Failed: t.Failed, Skipped: t.Skipped, Withdrawn: t.Withdrawn, Worst: t.Worst, Missing: t.Missing, Cause: t.Cause,
		Schedule: t.Schedule, DueNanos: t.DueNanos, Held: t.Held, Chain: t.Chain, ReleasedNanos: t.ReleasedNanos, By: t.By,
		KeepNanos: t.KeepNanos, Origin: t.Origin,
		NotBeforeNanos: t.NotBeforeNanos, CutShort: t.CutShort, ByNonAdmin: t.ByNonAdmin, Circumstances: t.Circumstances,
		Pinned: t.Pinned, GivenUpNanos: t.GivenUpNanos, ReportedOn: t.ReportedOn, WaitReported: t.WaitReported,
		FailureReportedOn: t.FailureReportedOn, Alarmed: t.Alarmed, NameGiven: t.NameGiven, AboutJob: t.AboutJob,
		KeyReleased: t.KeyReleased, CheckSinceNanos: t.CheckSinceNanos, TurnsDone: t.TurnsDone,
	}
}
