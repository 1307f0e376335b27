package sim

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// wholeJob stands in the place of a host for what concerns no single machine.
const wholeJob = -1

// A jobHistory records what users, processes and faults have done to the jobs of an alertHunt. From the log
// it takes the user's commands, and when each task has ended, because hb cannot report a result that was lost.
type jobHistory struct {
	w        *World
	faults   *faultSet
	jobs     []*jobRecord // also those that were removed
	channels []*jobRecord
	procs    map[core.TaskID][]*child // that have started, by run
	exits    map[core.Fence]*child    // the processes that have ended while their machines had power
	ended    map[core.TaskID]bool
}

// A jobRecord is the history of a job since it was last added, or that of a channel.
type jobRecord struct {
	name      string
	isChannel bool
	added     moment // forever for a channel that is yet to come
	order     uint64 // of the command that added it
	removed   moment // 0 while it exists
	changed   moment // when its owner last did something to the schedule
	paused    bool
	versions  []jobVersion
	results   []jobResult           // in the order of the log
	messages  map[string][]*message // that were delivered about it, by channel
	outages   []span                // of a channel's command
	announced bool                  // an event has said that it was removed
	story     []string
}

// A jobVersion is a definition, and since when it holds.
type jobVersion struct {
	jobDefinition
	since moment
}

// A resultKind says how a task has ended.
type resultKind int

const (
	// succeeded and failed mean that the command has exited so, and that the log has recorded it.
	succeeded resultKind = iota
	failed
	// upset is any other end: the task did not start, was cut short, or its result was lost.
	upset
)

// A jobResult is the end of a run, or of its element on one machine.
type jobResult struct {
	kind      resultKind
	schedule  string
	run       core.TaskID
	order     uint64 // of the run
	submitted moment // likewise
	at        moment
	host      int  // or wholeJob
	all       bool // the run has --all
	hook      bool // the run has --on-failure
	// isEcho says that the run is an alert about the other channel. Schedules do not trigger each other
	// in a loop, so that channel may not hear of its failure.
	isEcho bool
	// counts says of a successful run that it certainly ends both failures and the wait of --overdue-after. It has
	// skipped no machine that was up, and no newer run has failed.
	counts bool
	// repeats says that the result before it was of the same kind. With --all, that is the one of the same machine.
	repeats bool
}

// repeatMark ends the line of a story for a result that repeats.
const repeatMark = " (again)"

// isRun reports whether a result is that of a whole run.
func (r jobResult) isRun() bool { return !r.all || r.host == wholeJob }

// A message is an event whose alert has really succeeded.
type message struct {
	kind, name, subject, detail string
	nodes                       []string
	at                          moment
	process                     *child
}

// realFailure matches what hb says of a command that has exited with an error.
var realFailure = regexp.MustCompile(`exit \d|did not succeed`)

func (m *message) isProblem() bool { return m.kind != "recovered" }

// tellsFailure reports whether a message says that a command has failed, and is about a run whose command had
// really done so on a host, or on any for wholeJob. The words alone also fit a machine that was not reached.
func (h *jobHistory) tellsFailure(m *message, host int) bool {
	run, err := core.ParseTaskID(m.subject)
	return err == nil && realFailure.MatchString(m.detail) && slices.ContainsFunc(h.procs[run], func(k *child) bool {
		return k.code != 0 && k.end < m.process.begin && (host == wholeJob || k.host == host)
	})
}

// includesFailure reports whether a message about a failed command may also stand for an unsent one about
// another host. The command must have been failing there when the alert was made.
func (h *jobHistory) includesFailure(m *message, j *jobRecord, host int) (fails bool) {
	made := submittedAt(h.w.Task(m.process.Task))
	for _, r := range j.results {
		if r.host == host && r.kind != upset && r.at < made {
			fails = r.kind == failed
		}
	}
	return fails && h.tellsFailure(m, wholeJob)
}

func newJobHistory(w *World, faults *faultSet) *jobHistory {
	h := &jobHistory{w: w, faults: faults, procs: map[core.TaskID][]*child{}, exits: map[core.Fence]*child{}, ended: map[core.TaskID]bool{}}
	for _, name := range []string{"mail", "chat"} {
		h.channels = append(h.channels, &jobRecord{name: name, isChannel: true, added: forever, versions: []jobVersion{{}}, messages: map[string][]*message{}})
	}
	return h
}

func (j *jobRecord) definition() jobDefinition { return j.versions[len(j.versions)-1].jobDefinition }

// has reports whether a schedule is the job, or one of the channel's alerts.
func (j *jobRecord) has(schedule string) bool {
	return schedule == j.name || strings.HasPrefix(schedule, j.name+"-")
}

// alertEvents are the events of a channel. The name of each of its alerts ends with one.
func alertEvents() []string { return []string{"failing", "overdue", "recovered"} }

// parts returns the job, or a record for each alert of the channel. An alert has its own failures
// and messages, and the successes of all.
func (j *jobRecord) parts() (parts []*jobRecord) {
	if !j.isChannel {
		return []*jobRecord{j}
	}
	for _, event := range alertEvents() {
		alert := *j
		alert.name = j.name + "-" + event
		alert.results = slices.DeleteFunc(slices.Clone(j.results), func(r jobResult) bool { return r.kind != succeeded && r.schedule != alert.name })
		alert.messages = map[string][]*message{}
		for channel, all := range j.messages {
			alert.messages[channel] = slices.DeleteFunc(slices.Clone(all), func(m *message) bool { return m.name != alert.name })
		}
		parts = append(parts, &alert)
	}
	return parts
}

func (j *jobRecord) tell(at moment, format string, args ...any) {
	j.story = append(j.story, storyLine(at, format, args...))
}

// find returns the job or the channel of a schedule, or nil.
func (h *jobHistory) find(schedule string) *jobRecord {
	for _, j := range slices.Concat(h.jobs, h.channels) {
		if j.has(schedule) {
			return j
		}
	}
	return nil
}

func (h *jobHistory) hostNames(hosts []int) string {
	var names []string
	for _, i := range hosts {
		names = append(names, h.w.hosts[i].name)
	}
	return strings.Join(names, ",")
}

// variable returns the value of a variable in the environment of a task.
func variable(spec *wire.Spec, name string) string {
	for _, pair := range spec.Env {
		if value, found := strings.CutPrefix(pair, name+"="); found {
			return value
		}
	}
	return ""
}

// runOf returns the run of which a task is an element, or else the task.
func (h *jobHistory) runOf(t *wire.Task) *wire.Task {
	if len(t.GetParent()) == 0 {
		return t
	}
	return h.w.Task(core.TaskID(t.Parent))
}

func submittedAt(t *wire.Task) moment { return time.Duration(t.SubmittedNanos) - epoch }

// shortID returns the end of a task's ID, which is enough for a story.
func shortID(id string) string { return id[max(0, len(id)-6):] }

// exited records the end of a process, and the message that it has delivered.
func (h *jobHistory) exited(k *child) {
	h.exits[k.Fence] = k
	about := h.find(variable(k.Spec, "HB_EVENT_NAME"))
	channel := commandOf(k.Spec)
	if about == nil || k.signal != 0 {
		return
	}
	if h.w.Task(k.Task).Order < about.order { // it is about a former job of that name
		return
	}
	m := &message{
		kind: variable(k.Spec, "HB_EVENT_KIND"), name: variable(k.Spec, "HB_EVENT_NAME"), subject: variable(k.Spec, "HB_EVENT_SUBJECT"), detail: variable(k.Spec, "HB_EVENT_DETAIL"),
		nodes: strings.FieldsFunc(variable(k.Spec, "HB_EVENT_NODES"), func(r rune) bool { return r == ',' }), at: k.end, process: k,
	}
	verb := "SENDS"
	if k.code != 0 {
		verb = "cannot send"
	} else {
		about.messages[channel] = append(about.messages[channel], m)
	}
	if channel != eachFailure {
		about.tell(k.end, "%s on n%d %s %s:%s %s %v %q", channel, k.host+1, verb, m.kind, m.name, shortID(m.subject), m.nodes, m.detail)
	}
}

// applied follows the log.
func (h *jobHistory) applied(o *ledger.Outcome) {
	if o.Verdict == nil {
		h.noteCommand(o.Command, uint64(o.Fence))
	}
	for _, t := range append([]*wire.Task{o.Task}, o.Also...) {
		if ledger.IsFinal(t.GetStatus()) && !h.ended[core.TaskID(t.Id)] {
			h.ended[core.TaskID(t.Id)] = true
			h.noteEnd(t)
		}
	}
	for _, event := range o.Events {
		if j := h.find(event.Subject); j != nil && event.Kind == "schedule-removed" {
			j.announced = true
		}
	}
}

// noteCommand records what the user has done.
func (h *jobHistory) noteCommand(c *wire.Command, order uint64) {
	for _, name := range append([]string{c.GetDropSchedule().GetName()}, c.GetChangeSchedules().GetDrop()...) {
		if j := h.find(name); j != nil && j.removed == 0 {
			j.removed = h.w.now
			j.tell(h.w.now, "it is removed")
		}
	}
	for _, set := range append([]*wire.SetSchedule{c.GetSetSchedule()}, c.GetChangeSchedules().GetSet()...) {
		if set.GetSchedule().GetCron() != "" {
			h.noteDefinition(set.Schedule.Name, definitionOf(set.Schedule), order)
		} else if channel := h.find(set.GetSchedule().GetName()); channel != nil && channel.added == forever {
			channel.added = h.w.now
			h.faults.tell("the channel %s is added", channel.name)
		}
	}
	if j := h.find(c.GetPauseSchedule().GetName()); j != nil {
		j.paused = c.GetPauseSchedule().On
		j.changed = h.w.now
		j.tell(h.w.now, "paused: %t", j.paused)
	}
}

func (h *jobHistory) noteDefinition(name string, d jobDefinition, order uint64) {
	stored, _ := h.w.referee.ledger.Schedule(name)
	since := time.Duration(stored.SetNanos) - epoch // a hung disk can hold the command up for long after that
	j := h.find(name)
	if j != nil && j.removed == 0 && j.definition() == d {
		return
	}
	if j == nil || j.removed != 0 {
		fresh := &jobRecord{name: name, added: since, order: order, messages: map[string][]*message{}}
		if j != nil {
			fresh.story = j.story
			// A run that is still open counts for the new job, with the parts that have ended before.
			fresh.results = slices.DeleteFunc(slices.Clone(j.results), func(r jobResult) bool { return h.ended[r.run] })
		}
		h.jobs = append(slices.DeleteFunc(h.jobs, func(other *jobRecord) bool { return other == j }), fresh)
		j = fresh
	}
	j.versions = append(j.versions, jobVersion{d, since})
	j.changed = h.w.now
	j.tell(since, "it is defined as %v", d)
}

// noteEnd records the end of a run or of an element.
func (h *jobHistory) noteEnd(t *wire.Task) {
	run := h.runOf(t)
	j := h.find(run.GetSchedule())
	if j == nil {
		return
	}
	r := jobResult{
		kind: upset, schedule: run.Schedule, run: core.TaskID(run.Id), order: run.Order, submitted: submittedAt(run), at: h.w.now, host: wholeJob,
		all: run.Spec.All, hook: run.Spec.OnFailure != "",
	}
	if about := h.find(variable(run.Spec, "HB_EVENT_NAME")); about != nil {
		r.isEcho = about.isChannel
	}
	where := "as a whole"
	if attempt := lastAttempt(t); attempt != nil || t.Target != 0 {
		r.host = h.w.hostOfNode(cmp.Or(t.Target, attempt.GetNode()))
		where = "on " + h.w.hosts[r.host].name
	}
	k := h.exits[core.Fence(lastAttempt(t).GetFence())]
	switch {
	case t.Status == ledger.Succeeded:
		r.kind = succeeded
		r.counts = r.isRun() && r.submitted >= j.added && h.isComplete(r, run.Spec.SkipDown) && !j.hasTroubleAfter(r.order)
	case t.Status == ledger.Failed && k != nil && k.code != 0:
		r.kind = failed
	}
	for _, before := range j.results {
		isSamePlace := before.isRun() && r.isRun() || before.host == r.host
		if isSamePlace && (before.schedule == r.schedule || before.kind == succeeded || r.kind == succeeded) {
			r.repeats = before.kind == r.kind && before.all == r.all
		}
	}
	j.results = append(j.results, r)
	end := strings.TrimSpace(t.Status + " " + where + " " + t.Reason)
	if r.repeats {
		end += repeatMark
	}
	j.tell(r.at, "run %s of %s from %.1f ends %s", shortID(r.run.String()), run.Schedule, r.submitted.Seconds(), end)
}

// isComplete reports whether a successful run has left out no machine as busy. With --skip-down, it may
// leave out one that has long been down, unless an earlier run waits for that after a start of the cluster.
func (h *jobHistory) isComplete(r jobResult, skipDown bool) bool {
	if !r.all {
		return true
	}
	hasStayedUp := func(other *host) bool {
		return !h.faults.had(other.i, r.submitted-bootWait-faultEcho, blowKill, blowPower, blowStop, blowRestart)
	}
	maySkip := skipDown && slices.ContainsFunc(h.w.hosts, hasStayedUp)
	for host := range h.w.hosts {
		hasRun := slices.ContainsFunc(h.procs[r.run], func(k *child) bool { return k.host == host })
		wasDown := slices.ContainsFunc(h.faults.since(r.submitted), func(b blow) bool {
			return b.host == host && b.isLasting() && b.begin+faultEcho < r.submitted
		})
		if !hasRun && !(maySkip && wasDown) {
			return false
		}
	}
	return true
}

// hasTroubleAfter reports whether a run that is newer than an order has not succeeded.
func (j *jobRecord) hasTroubleAfter(order uint64) bool {
	return slices.ContainsFunc(j.results, func(r jobResult) bool { return r.kind != succeeded && r.order > order })
}

// storyOf returns what has happened to a job, to the channels and to the machines. Of several results in a
// row that only repeat earlier ones, it has the first few.
func (h *jobHistory) storyOf(j *jobRecord) string {
	lines := slices.Concat(j.story, h.faults.story)
	for _, c := range h.channels {
		for _, outage := range c.outages {
			if c != j {
				lines = append(lines, storyLine(outage.begin, "%s is broken until %.3f", c.name, outage.end.Seconds()))
			}
		}
	}
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(a[:8], b[:8]) })
	var story strings.Builder
	repeats := 0
	for _, line := range lines {
		repeats++
		if !strings.HasSuffix(line, repeatMark) {
			repeats = 0
		}
		if repeats <= len(h.w.hosts) {
			story.WriteString("\n" + line)
		} else if repeats == len(h.w.hosts)+1 {
			story.WriteString("\n         ...")
		}
	}
	return story.String()
}
