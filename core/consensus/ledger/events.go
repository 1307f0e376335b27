package ledger

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/wire"
)

// This file is the schedules that wait for events. Nobody proposes their tasks: they are
// made by the very command that the event is of.
//
// A task that ends is an event, too, so that one schedule may lead to another, and in the
// end to itself. Therefore a task has with it which schedules led to it (Task.chain), and
// one that is among them makes no further task.

// The ends of tasks that a schedule can wait for, as succeeded:NAME and failed:NAME.
const (
	EndSucceeded = "succeeded"
	EndFailed    = "failed" // see isFailure and miss
)

// The events of a member that gets no new tasks from now on, and of one that does again.
const (
	Drained = "drained"
	Resumed = "resumed"
)

const (
	// maxChain is how many schedules may lead to one task, and maxMade how many tasks
	// the schedules may make of one command: those whose members are all down end at
	// once, and are events again.
	maxChain = 20
	maxMade  = 1000
	// maxAnswers is how many tasks they may make of the members that one command is about: two for
	// each worker. All of them are in memory at once.
	maxAnswers = 2 * MaxWorkers
)

// ScheduleEvents are the kinds of events that a schedule can wait for: those
// that stand in the log, so that each of them is one event for all members.
// Behind agreed-down may stand a colon and those of DownDetails that count, and behind
// the ends of tasks stands whose: names of tasks or schedules.
func ScheduleEvents() []string {
	return []string{"agreed-up", "agreed-down", Drained, Resumed, EndSucceeded, EndFailed, JobFailing, JobOverdue, JobRecovered, ValueSet}
}

// checkEvent returns an error unless a schedule can wait for that.
func checkEvent(word string) error {
	kind, details, some := strings.Cut(word, ":")
	if !slices.Contains(ScheduleEvents(), kind) {
		return fmt.Errorf("no event %q stands in the log: there is %s", kind, strings.Join(ScheduleEvents(), ", "))
	}
	if kind == EndSucceeded || kind == EndFailed || kind == JobFailing || kind == JobOverdue || kind == JobRecovered {
		if slices.Contains(strings.Split(details, ","), "") {
			return fmt.Errorf("an event %s is of a task or a schedule: %s:NAME", kind, kind)
		}
		return nil
	}
	if kind == ValueSet {
		return valuetable.CheckKey(details)
	}
	for detail := range strings.SplitSeq(details, ",") {
		if some && (kind != "agreed-down" || !slices.Contains(DownDetails(), detail)) {
			return fmt.Errorf("no %s has the detail %q: agreed-down has %s", kind, detail, strings.Join(DownDetails(), ", "))
		}
	}
	return nil
}

// waitsFor reports whether a schedule makes a task of an event about a member. Unless it
// names the details, a member that is only started again is not down: either it is back
// in a moment, or another event says that it is overdue.
func (s *State) waitsFor(sc *wire.Schedule, ev Event) bool {
	kind, details, some := strings.Cut(sc.Event, ":")
	if some {
		return kind == ev.Kind && listHas(details, ev.Detail)
	}
	return kind == ev.Kind && (ev.Detail != Restart || s.features < core.FeaturesDownDetails)
}

// jobEvent is an event of a task or a schedule.
type jobEvent struct {
	Event
	schedule string     // that it is of, or that made the task; may be empty
	task     string     // the task's name, if it is the end of one
	spec     *wire.Spec // tells the owner
	chain    []string   // the schedules that led to it

	nameGiven bool   // as in wire.Task
	owner     string // see jobs.accountOwner
}

// answerEvents makes the tasks of the schedules that wait for what a command has
// said of members.
func (s *State) answerEvents(o *Outcome) {
	var unanswered map[string]uint64 // by schedule
	origins := Pools{s}.origins(o)
	for _, ev := range slices.Concat(o.deferred, o.Events) {
		if !slices.Contains([]string{"agreed-up", "agreed-down", Drained, Resumed}, ev.Kind) || slices.Contains(o.muted, ev.Subject) {
			continue
		}
		o.origin = origins[ev.Subject]
		for _, sc := range s.Schedules() {
			switch {
			case sc.Paused || !s.waitsFor(sc, ev):
			case o.made < provenance{s}.eventBudget(sc, maxAnswers) || s.features < core.FeaturesEventBounds:
				s.answerEvent(o, proto.CloneOf(sc), ev, nil)
			case unanswered == nil:
				unanswered = map[string]uint64{sc.Name: 1}
			default:
				unanswered[sc.Name]++
			}
		}
	}
	o.origin = ""
	if unanswered != nil {
		s.skipUnanswered(o, unanswered)
	}
}

// skipUnanswered records, for each schedule, how many events started no task because of maxAnswers.
func (s *State) skipUnanswered(o *Outcome, unanswered map[string]uint64) {
	for _, name := range slices.Sorted(maps.Keys(unanswered)) {
		old, _ := s.Schedule(name)
		sc, n := proto.CloneOf(old), unanswered[name]
		sc.Skipped += n - 1 // skip counts the last
		sc.SkippedSince += n - 1
		s.skip(o, sc, fmt.Sprintf("%d events start no task, because %d tasks were made at once", n, maxAnswers))
	}
}

// answerEnd makes the tasks of the schedules that wait for the end of a task.
func (s *State) answerEnd(o *Outcome, t *wire.Task) {
	if t.N > 0 || len(s.schedules) == 0 || s.features < core.FeaturesTaskEvents {
		return
	}
	if t.Spec.GetRepetition() && t.Status == Succeeded { // the task that it repeats has told how the job has fared
		return
	}
	o.origin, o.byNonAdmin = t.Origin, t.ByNonAdmin
	if s.keepsProblems() {
		jobs{s}.ended(o, t)
	} else {
		oldRules(s).answerEnd(o, t)
	}
	o.origin, o.byNonAdmin = "", false
}

func endEvent(kind string, t *wire.Task) jobEvent {
	return jobEvent{
		Event:     Event{kind, core.TaskID(t.Id).String(), endDetail(t)},
		schedule:  t.Schedule,
		task:      t.Spec.Name,
		spec:      t.Spec,
		chain:     t.Chain,
		nameGiven: t.NameGiven,
	}
}

// answerJob makes the tasks of the schedules that wait for an event of a task or a schedule.
func (s *State) answerJob(o *Outcome, ev jobEvent) {
	for _, sc := range s.schedules { // a record may be replaced meanwhile, and none is added
		if sc.Paused || !s.waitsForJob(sc, ev) || isReported(sc, ev) {
			continue
		}
		if s.answerJobWith(o, sc, ev) != nil && ev.Kind == JobFailing {
			s.openIncident(sc.Name, ev)
		}
	}
}

// answerJobWith makes one schedule's task for such an event, with further variables. It returns the
// task's ID, or nil if the run is skipped.
func (s *State) answerJobWith(o *Outcome, old *wire.Schedule, ev jobEvent, env ...string) []byte {
	if s.features >= core.FeaturesJobState {
		env = append(env, EnvEventName+"="+oneLine(cmp.Or(ev.schedule, ev.task)))
	}
	before := o.byNonAdmin
	defer func() { o.byNonAdmin = before }()
	o.byNonAdmin = before || !ByAdmin(ev.spec)
	sc := proto.CloneOf(old)
	switch {
	case slices.Contains(ev.chain, sc.Name):
		s.skip(o, sc, "it would go round in a circle: "+strings.Join(append(slices.Clone(ev.chain), sc.Name), ", "))
	case len(ev.chain) >= maxChain:
		s.skip(o, sc, fmt.Sprintf("the chain is longer than %d schedules", len(ev.chain)))
	case o.made >= provenance{s}.eventBudget(sc, maxMade):
		s.skip(o, sc, fmt.Sprintf("%d tasks were made at once: no more are", o.made))
	default:
		s.answerEvent(o, sc, ev.Event, ev.chain, env...)
	}
	if sc.Fired == old.Fired {
		return nil
	}
	return sc.Task
}

// madeByEvent in the cause of a task tells it from those that a failure made.
const madeByEvent = 1 << 63

// answerEvent makes a schedule's task; chain is what led to the event.
func (s *State) answerEvent(o *Outcome, sc *wire.Schedule, ev Event, chain []string, env ...string) {
	aboutJob := o.aboutJob
	o.aboutJob = 0 // the events that this task causes are about other jobs
	if s.holdsEvents() {
		s.skip(o, sc, "the cluster is paused")
		return
	}
	if o.byNonAdmin && Closed(sc.Spec) {
		s.skip(o, sc, "it has --user, and no administrator has caused the event "+ev.Kind+" of "+ev.Subject)
		return
	}
	o.made++
	targets, missing := Outages{s}.split(sc)
	overlap := overlapOf(s, sc, false)
	why, missed := s.objection(sc, overlap)
	if v := s.room(sc.Spec, o.origin, true, len(targets)); v != nil {
		why, missed = v.Message, true
	}
	stranded := Outages{s}.lacksMachine(sc)
	if missed {
		oldRules(s).noteFailedOrder(sc, uint64(o.Fence))
		defer s.miss(o, sc.Name, absentRun{at: s.wall, why: why, chain: chain, dropped: true})
	} else if stranded {
		defer s.miss(o, sc.Name, absentRun{at: s.wall, why: "no member that may run it is up", chain: chain})
	}
	if why != "" {
		s.skip(o, sc, why)
		return
	}
	id := scheduledID(s.wall/1e6, fmt.Sprintf("%s\x00%d\x00%d\x00%d", sc.Name, sc.Order, o.Fence, o.made))
	id = derivedIDs{s}.forRun(id, sc.Spec)
	if s.tasks.byID[id] != nil { // only below core.FeaturesDerivedIDs
		s.skip(o, sc, "another task has the ID of this run")
		return
	}
	spec := s.scheduledSpec(sc, 0, append([]string{EnvEventKind + "=" + ev.Kind, EnvEventSubject + "=" + ev.Subject, EnvEventDetail + "=" + ev.Detail}, env...)...)
	if o.repeating == sc.Name { // see isRepetition
		spec.OnFailure = ""
	}
	t := &wire.Task{Id: id[:], Spec: spec, Schedule: sc.Name, Cause: madeByEvent + o.made, Chain: s.chain(chain, sc), By: sc.By, Origin: o.origin}
	t.ByNonAdmin = s.byNonAdmin(spec, o.byNonAdmin || sc.ResumedBy != "" || overlap.byNonAdmin)
	t.NotBeforeNanos = s.jitter(sc, t.Id)
	t.AboutJob = aboutJob
	t.Circumstances = s.scheduleCircumstances(sc)
	targets, missing = overlap.skipBusy(s, o, sc, targets, missing)
	s.fired(o, sc, t)
	before := o.Task
	s.create(o, t, targets, missing)
	o.Task, o.Also = before, append(o.Also, o.Task)
}

// chain is what a task of a schedule has with it: the schedules that led to it, the last
// of them this one. One with a cron line is due by itself, and begins no circle.
func (s *State) chain(before []string, sc *wire.Schedule) []string {
	if sc.Event == "" || s.features < core.FeaturesTaskEvents {
		return nil
	}
	return append(slices.Clone(before), sc.Name)
}
