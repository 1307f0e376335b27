package ledger

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// What a schedule does when it is due and its last task is still open.
const (
	OverlapSkip  = "skip"  // makes none
	OverlapQueue = "queue" // makes one that waits until the last has ended
	OverlapAllow = "allow" // makes one that may run beside it
)

// What becomes of times that were due while nobody could make their tasks.
const (
	CatchUpSkip = "skip" // nothing
	CatchUpOnce = "once" // one task, for the last of them
	CatchUpAll  = "all"  // a task for each
)

// Schedules are all there are, by name.
func (s *State) Schedules() []*wire.Schedule { return slices.Clone(s.schedules) }

// Schedule finds one by its name.
func (s *State) Schedule(name string) (*wire.Schedule, bool) {
	i, ok := s.findSchedule(name)
	if !ok {
		return nil, false
	}
	return s.schedules[i], true
}

func (s *State) findSchedule(name string) (int, bool) {
	return slices.BinarySearchFunc(s.schedules, name, func(sc *wire.Schedule, name string) int { return strings.Compare(sc.Name, name) })
}

// keepSchedule puts a record in the place of the one of its name.
func (s *State) keepSchedule(sc *wire.Schedule) {
	i, ok := s.findSchedule(sc.Name)
	if ok {
		s.schedules[i] = sc
		return
	}
	s.schedules = slices.Insert(s.schedules, i, sc)
}

// knownSchedule finds the schedule that a command names, or refuses the command.
func (s *State) knownSchedule(o *Outcome, name string) *wire.Schedule {
	sc, ok := s.Schedule(name)
	if !ok {
		o.Verdict = refuse(core.CodeUnheard, "there is no schedule %q", name)
		o.Verdict.Hint = "hb schedule list lists them"
	}
	return sc
}

// What a definition changes.
const (
	ScheduleAdded    = "added"
	ScheduleReplaced = "replaced"
	ScheduleJoined   = "joined" // only the group that it is of
	ScheduleSame     = "same"
)

// Changes says what a definition would change, or why it is refused. The same one again
// changes nothing, unless its line was set when lines were read otherwise: then it is
// read anew from now on. If only the limit on schedules is in the way, it returns ScheduleAdded
// with the refusal.
func (s *State) Changes(c *wire.SetSchedule) (string, *wire.Verdict) {
	want := definition(c.GetSchedule())
	if v := s.judgeSchedule(want); v != nil {
		return "", v
	}
	if v := s.roomForEvent(want); v != nil {
		return "", v
	}
	group := c.Schedule.GetGroup()
	switch {
	case len(group) > maxScheduleName:
		return "", refuse(core.CodeBadInput, "schedule %q: the name of its group is too long (%d bytes; limit %d)", want.Name, len(group), maxScheduleName)
	case group != "" && s.features < core.FeaturesGroups:
		return "", refuse(core.CodeBusy, "schedule %q: not every member's hb supports groups of schedules yet", want.Name)
	case len(c.Schedule.GetOrigin()) > MaxOrigin:
		return "", refuse(core.CodeBadInput, "schedule %q: its origin is too long (%d bytes; limit %d)", want.Name, len(c.Schedule.Origin), MaxOrigin)
	case c.Schedule.GetOrigin() != "" && s.features < core.FeaturesOrigins:
		return "", refuse(core.CodeBusy, "schedule %q: not every member's hb supports the origin of a schedule yet", want.Name)
	}
	old, known := s.Schedule(want.Name)
	same := known && sameSchedule(readAs(old, want.Reading), want) && !(c.Replace && s.reclaims(want, old))
	switch {
	case c.Edits != 0 && c.Edits != old.GetOrder() && !same:
		return "", wire.VerdictOf(EditConflict(want.Name))
	case known && group != "" && old.Group != "" && old.Group != group:
		v := refuse(core.CodeBadInput, "schedule %q belongs to the group %s", want.Name, old.Group)
		v.Hint = "first delete it from that group's file, and apply the file"
		return "", v
	case same && old.Reading == want.Reading && group != "" && old.Group != group:
		return ScheduleJoined, nil
	case same && old.Reading == want.Reading:
		return ScheduleSame, nil
	case known && !same && !c.Replace:
		v := refuse(core.CodeBadInput, "schedule %q already exists, with another definition", want.Name)
		v.Hint = "hb schedule show " + want.Name + " shows it; --replace takes the new one"
		return "", v
	case !known && !s.roomForSchedule(want.Spec):
		return ScheduleAdded, refuse(core.CodeBusy, "there are already %d schedules, and the limit is %d", len(s.schedules), MaxSchedules)
	case known:
		return ScheduleReplaced, nil
	}
	return ScheduleAdded, nil
}

// EditConflict returns the error for an edit of a version of a schedule that no longer exists.
func EditConflict(name string) *core.Fault {
	return core.Faultf(core.CodeBusy, "somebody has changed or removed schedule %s meanwhile", name)
}

// setSchedule takes in a definition. What the old one of its name has done counts on, and
// so does its last task. It keeps its group and its origin when somebody replaces it by hand.
func (s *State) setSchedule(o *Outcome, c *wire.SetSchedule) {
	if o.Verdict = s.checkScheduleRights(o.Command); o.Verdict != nil {
		return
	}
	change, refused := s.Changes(c)
	if refused != nil {
		o.Verdict = refused
		return
	}
	old, known := s.Schedule(c.Schedule.Name)
	switch change {
	case ScheduleSame:
		sc := proto.CloneOf(old)
		if s.features >= core.FeaturesOwners && old.Spec.By == c.Schedule.Spec.By { // the owner's rights may have changed
			sc.Spec = c.Schedule.Spec
		}
		if c.Replace && o.Command.GetAdmin() {
			sc.ResumedBy = ""
		}
		s.keepSchedule(sc)
		return
	case ScheduleJoined:
		sc := proto.CloneOf(old)
		sc.Group = c.Schedule.Group
		s.keepSchedule(sc)
		return
	}
	want := definition(c.Schedule)
	want.Order, want.SetNanos, want.LastNanos, want.Group = uint64(o.Fence), s.wall, s.wall, cmp.Or(c.Schedule.Group, old.GetGroup())
	want.Origin = cmp.Or(c.Schedule.Origin, old.GetOrigin())
	want.By = o.By
	if c.Edits != 0 {
		want.By = old.By
		want.EditedBy = o.By
	}
	if known {
		want.Task, want.FiredNanos, want.Fired, want.Skipped, want.Paused = old.Task, old.FiredNanos, old.Fired, old.Skipped, old.Paused
		want.PausedNanos = old.PausedNanos
		if s.features >= core.FeaturesRewindAgain {
			inheritRewinds(want, old)
		}
		want.Ended, want.BusyRun, want.BusyOn = old.Ended, old.BusyRun, old.BusyOn
		if every := interval(want); every > 0 && every == interval(old) && s.features >= core.FeaturesKeepGoing {
			want.LastNanos = min(old.LastNanos, s.wall)
		}
	}
	if want.OverdueAfterNanos != 0 {
		want.WatchedNanos = cmp.Or(old.GetWatchedNanos(), s.wall)
	}
	if known {
		jobs{s}.replaced(want, old)
	}
	s.keepSchedule(want)
}

// definition is a schedule without its history, its group and its origin.
func definition(sc *wire.Schedule) *wire.Schedule {
	return &wire.Schedule{
		Name: sc.GetName(), Cron: sc.GetCron(), Zone: sc.GetZone(), Event: sc.GetEvent(),
		Overlap: sc.GetOverlap(), CatchUp: sc.GetCatchUp(), Spec: sc.GetSpec(), Reading: sc.GetReading(),
		WithinNanos: sc.GetWithinNanos(), OverdueAfterNanos: sc.GetOverdueAfterNanos(), JitterNanos: sc.GetJitterNanos(),
	}
}

// readAs is a schedule's definition, its cron line read in another way.
func readAs(sc *wire.Schedule, reading uint32) *wire.Schedule {
	d := definition(sc)
	d.Reading = reading
	return d
}

// pauseSchedule keeps a schedule from making tasks, or lets it again. What was
// due in a pause is not made good.
func (s *State) pauseSchedule(o *Outcome, c *wire.PauseSchedule) {
	if o.Verdict = s.checkScheduleRights(o.Command); o.Verdict != nil {
		return
	}
	sc := s.knownSchedule(o, c.GetName())
	if sc == nil {
		return
	}
	sc = proto.CloneOf(sc)
	if !c.On {
		sc.ResumedBy = provenance{s}.resumer(o, sc)
	}
	if sc.Paused != c.On {
		sc.Paused, sc.LastNanos = c.On, max(sc.LastNanos, s.wall)
		sc.PausedNanos = 0
		if c.On && s.features >= core.FeaturesDelayedRuns {
			sc.PausedNanos = s.wall
		}
	}
	s.keepSchedule(sc)
}

// fire makes the task that is due. A time that is due counts once: LastNanos only
// rises, so of two leaders that propose the same one, or one that does not know
// how far another came, only the first has it.
func (s *State) fire(o *Outcome, c *wire.Fire) {
	if o.Verdict = s.checkScheduleRights(o.Command); o.Verdict != nil {
		return
	}
	sc := s.knownSchedule(o, c.GetName())
	byHand := len(c.GetTask()) > 0
	switch {
	case sc == nil:
		return
	case s.lookup(c.Task) != nil: // the request is in the log already
		o.Task = s.lookup(c.Task).record()
		if o.Task.Schedule != sc.Name && s.features >= core.FeaturesOwnIDs {
			o.Verdict = refuse(core.CodeBadInput, "the ID %v is that of task %s, which is no run of schedule %q", core.TaskID(c.Task), Name(o.Task), sc.Name)
		}
		return
	case byHand && len(c.Task) != len(core.TaskID{}):
		o.Verdict = refuse(core.CodeBadInput, "a task ID of %d bytes", len(c.Task))
		return
	case byHand && c.Order != 0 && c.Order != sc.Order && s.features >= core.FeaturesProvenance:
		o.Verdict = refuse(core.CodeBusy, "schedule %q has just been replaced: try again", sc.Name)
		return
	case !byHand && (c.Order != sc.Order || sc.Paused || sc.Event != "" || c.AtNanos <= sc.LastNanos):
		o.Verdict = refuse(core.CodeNo, "schedule %q has nothing due at %s any more", sc.Name, core.Stamp(c.AtNanos))
		return
	}
	var replaced []*entry
	if byHand {
		replaced = Runs{s}.replacedByHand(o.Command, sc)
	} else {
		sc = Outages{s}.yieldToNextRun(o, sc)
	}
	var overlap overlap
	if len(replaced) == 0 {
		overlap = overlapOf(s, sc, byHand)
	}
	why, missed := s.objection(sc, overlap)
	if why != "" && byHand {
		o.Verdict = refuse(core.CodeNo, "schedule %q was not started: %s", sc.Name, why)
		return
	}
	if byHand {
		o.Verdict = cmp.Or(s.refuseIDs(core.TaskID(c.Task), sc.Spec), derivedIDs{s}.judgeNeighbour(o.Command, core.TaskID(c.Task)))
		if o.Verdict != nil {
			return
		}
	}
	targets, missing := Outages{s}.split(sc)
	if o.Verdict = s.room(sc.Spec, "", true, len(targets)); o.Verdict != nil {
		return // the leader tries again
	}
	if !byHand && (missed || Outages{s}.lacksMachine(sc)) {
		reason := "no member that may run it is up"
		if why == noMemberMatches || missed && s.hasDeparted(sc.Spec.On) {
			reason = why
		}
		s.miss(o, sc.Name, absentRun{at: c.AtNanos, why: reason, dropped: missed})
		sc, _ = s.Schedule(sc.Name)
	}
	id := c.Task
	sc = proto.CloneOf(sc)
	if !byHand {
		made := derivedIDs{s}.forRun(FiringID(sc.Name, sc.Order, c.AtNanos), sc.Spec)
		id, sc.LastNanos = made[:], c.AtNanos
		sc.Skipped += c.Passed
		if c.Passed > 0 {
			noteSkip(s, sc, "the cluster could not start the runs that were due before "+core.Stamp(c.AtNanos))
		}
	}
	if missed {
		oldRules(s).noteFailedOrder(sc, uint64(o.Fence))
	}
	if !byHand && mayHaveRun(sc, c.AtNanos) && (derivedIDs{s}).hasRun(sc, c.AtNanos) {
		why = "it has run for this time already, when a clock was ahead"
	} else if s.lookup(id) != nil { // only below core.FeaturesDerivedIDs
		why = "somebody has submitted a task under the ID of its own"
	}
	if why != "" {
		s.skip(o, sc, why)
		return
	}
	t := &wire.Task{Id: id, Spec: s.scheduledSpec(sc, c.AtNanos/1e9), Schedule: sc.Name, DueNanos: c.AtNanos, Chain: s.chain(nil, sc), By: cmp.Or(o.By, sc.By)}
	t.ByNonAdmin = s.byNonAdmin(t.Spec, byHand && !o.Command.Admin || sc.ResumedBy != "" || overlap.byNonAdmin)
	t.Circumstances = s.scheduleCircumstances(sc)
	if !byHand {
		t.NotBeforeNanos = s.jitter(sc, id)
	}
	targets, missing = overlap.skipBusy(s, o, sc, targets, missing)
	s.fired(o, sc, t)
	s.create(o, t, targets, missing)
	Runs{s}.cancel(o, replaced, "the run "+Name(t)+" was started in its place")
}

// fired notes the last task of a schedule.
func (s *State) fired(o *Outcome, sc *wire.Schedule, t *wire.Task) {
	sc.Task, sc.FiredNanos, sc.SkippedSince = t.Id, s.wall, 0
	sc.Fired++
	s.keepSchedule(sc)
	// Alerts usually wait for the end of the run, which may make them false. But runs that pile up may never end.
	if len(Runs{s}.open(sc.Name)) > 0 {
		alerts{s}.jobDue(incident.JobOf(sc.Name, ""))
	}
	o.Events = append(o.Events, Event{"schedule-fired", sc.Name, core.TaskID(t.Id).String()})
}

// keepLastEnd notes in a schedule how its task ended: the record of the task may be
// gone by the time that somebody asks.
func (s *State) keepLastEnd(t *wire.Task) {
	if t.Schedule == "" || t.N > 0 || s.features < core.FeaturesLastEnd {
		return
	}
	sc, known := s.Schedule(t.Schedule)
	if !known {
		return
	}
	sc = proto.CloneOf(sc)
	sc.Ended = &wire.LastEnd{Task: t.Id, Status: t.Status, Exit: t.Result.GetExit(), Nanos: t.EndedNanos, Reason: s.unreachedReason(t)}
	s.keepSchedule(sc)
}

// objection returns what keeps a schedule from making a task now, and whether that is a failure.
func (s *State) objection(sc *wire.Schedule, v overlap) (why string, missed bool) {
	if v.whole {
		return fmt.Sprintf("its previous run, %v, has not finished", core.TaskID(v.run)), false
	}
	if refusal := (provenance{s}).judgeRunKeys(sc); refusal != nil {
		return refusal.Message, true
	}
	if s.hasDeparted(sc.Spec.On) {
		return sc.Spec.On + " has left the cluster", true
	}
	if sc.Spec.NoQueue && !reachable(s.Directory(), sc.Spec) && !(Outages{s}).expectsMachine(sc) {
		return "no member that may run it is up, and it is not to wait for one", true
	}
	if sc.Spec.SkipDown && s.features >= core.FeaturesAlarms { // it would succeed without having run
		if targets, missing := (Outages{s}).split(sc); len(targets) == 0 && len(missing) > 0 {
			return "no member that may run it is up", true
		}
	}
	if sc.Spec.All && s.features >= core.FeaturesMustRun {
		if targets, missing := s.split(sc.Spec); len(targets)+len(missing) == 0 {
			return noMemberMatches, true
		}
	}
	return "", false
}

// scheduledSpec is the content of a task that a schedule makes, which is told by
// which schedule, and for which time in Unix seconds, 0 for none.
func (s *State) scheduledSpec(sc *wire.Schedule, at int64, env ...string) *wire.Spec {
	spec := proto.CloneOf(sc.Spec)
	spec.Env = append(spec.Env, EnvSchedule+"="+sc.Name)
	if at != 0 {
		spec.Env = append(spec.Env, fmt.Sprintf("%s=%d", EnvScheduledTime, at))
	}
	spec.Env = append(spec.Env, env...)
	if sc.Overlap == OverlapQueue && spec.Exclusive == "" {
		keepApart(spec, sc.Name, s.features)
	}
	return s.AtMostOnce(spec)
}

// FiringID is the ID of the task that a schedule makes for a time (Unix
// nanoseconds), below core.FeaturesDerivedIDs. From then on, derivedIDs.forRun starts from it.
func FiringID(name string, order uint64, at int64) core.TaskID {
	return scheduledID(at/1e6, fmt.Sprintf("%s\x00%d\x00%d", name, order, at))
}

func scheduledID(millis int64, what string) core.TaskID {
	sum := sha256.Sum256([]byte(what))
	return core.MintTaskID(millis, [10]byte(sum[:10]))
}

// interval returns the duration of an @every schedule, or 0.
func interval(sc *wire.Schedule) (every time.Duration) {
	if words := strings.Fields(sc.Cron); len(words) == 2 && words[0] == "@every" {
		every, _ = core.ParseDuration(words[1]) // the leader has checked it
	}
	return every
}
