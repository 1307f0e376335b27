package sim

import (
	"fmt"
	"slices"
	"testing"

	"hb/core"
)

// An alertJudge compares what hb says of jobs with the truth. It goes on after a violation, so that one
// fault of hb does not hide the others.
type alertJudge struct {
	t       *testing.T
	w       *World
	history *jobHistory

	violations map[string]string // the first of each invariant
	checked    map[string]int    // how often each invariant had something to check
	// complaints are the demands that the last look found unmet. A message may have been on its way,
	// so only a complaint that the next look confirms is a violation.
	complaints, earlier map[complaint]bool

	tallies     map[tallyKey]tally
	seenFailing map[jobKey]moment      // when the views last showed a job as failing
	hooks       map[string]core.TaskID // the task of --on-failure, by the ID of the run
	judgedRuns  map[core.TaskID]bool
}

// A complaint names a demand about a job, and the channel or the view that does not meet it.
type complaint struct {
	invariant, where, job string
}

func newAlertJudge(t *testing.T, h *jobHistory) *alertJudge {
	return &alertJudge{
		t: t, w: h.w, history: h, violations: map[string]string{}, complaints: map[complaint]bool{}, tallies: map[tallyKey]tally{},
		seenFailing: map[jobKey]moment{}, hooks: map[string]core.TaskID{}, judgedRuns: map[core.TaskID]bool{},
	}
}

// require records a violation unless a condition holds.
func (a *alertJudge) require(holds bool, invariant string, j *jobRecord, format string, args ...any) {
	a.checked[invariant]++
	if holds || a.violations[invariant] != "" {
		return
	}
	detail := fmt.Sprintf(format, args...)
	a.violations[invariant] = fmt.Sprintf("%.3fs: %s: %s: %s%s", a.w.now.Seconds(), invariant, j.name, detail, a.history.storyOf(j))
}

// expect is like require, for a condition that must hold at this look or at the next.
func (a *alertJudge) expect(holds bool, c complaint, j *jobRecord, format string, args ...any) {
	if !holds && a.violations[c.invariant] == "" {
		a.complaints[c] = true
	}
	a.require(holds || !a.earlier[c], c.invariant, j, c.where+" "+format, args...)
}

// judgeQuietMoment judges all jobs and channels at a quiet moment, with the views of one host.
func (a *alertJudge) judgeQuietMoment(host int) {
	h := a.history
	a.earlier = a.complaints
	a.complaints = map[complaint]bool{}
	views := askViews(a.t, a.w, host)
	if views == nil {
		return
	}
	if views.problems.Status.Leader.ID == nil && len(h.faults.active) > 0 { // a voter that has lost a write may wait for the absent one
		return
	}
	for _, j := range h.jobs {
		a.judgeFailedRuns(j)
		if j.removed != 0 {
			a.judgeRemoval(j)
		} else {
			a.judgeSchedule(j, views.of(j))
		}
	}
	for _, c := range h.channels {
		for _, alert := range c.parts() {
			if c.added != forever {
				a.judgeSchedule(alert, views.of(alert))
			}
		}
	}
}

// judgeSchedule judges what the views and each channel say of a job or of an alert.
func (a *alertJudge) judgeSchedule(j *jobRecord, view jobView) {
	h := a.history
	truth := h.truthOf(j)
	isSteady := h.isSteady(j)
	if isSteady {
		a.judgeViews(j, truth, view)
	}
	for _, c := range h.channels {
		if c.has(j.name) {
			a.require(len(j.messages[c.name]) == 0, "a channel does not report on itself", j, "it has")
			continue
		}
		a.judgeCounts(j, c)
		a.judgeRecoveries(j, c)
		if !isSteady || !h.hasCaughtUp(c) {
			continue
		}
		a.judgeFailuresTold(j, c, truth)
		isInformed := a.tallyOf(j, c).isInformed
		if isInformed {
			a.judgeLastMessages(j, c, truth, view)
		}
		a.restartTally(j, c, tally{a.w.now, truth, isInformed || truth.isSound()})
	}
}

// judgeRecoveries demands that each "recovered" names a successful run, and that this has left no real
// failure. That of an open run with --all counts once hb has had the time to gather it.
func (a *alertJudge) judgeRecoveries(j, channel *jobRecord) {
	const invariant = "a recovery is true"
	for _, m := range j.messages[channel.name] {
		if m.isProblem() || m.at < a.tallyOf(j, channel).since {
			continue
		}
		i := slices.IndexFunc(j.results, func(r jobResult) bool { return r.kind == succeeded && r.isRun() && r.run.String() == m.subject })
		if i < 0 {
			a.require(false, invariant, j, "%s names run %s, which has not succeeded", channel.name, shortID(m.subject))
			continue
		}
		then := *j
		then.results = j.results[:i+1]
		isKnown := func(f jobResult) bool { return !f.all || f.at < j.results[i].at-faultEcho }
		a.require(!slices.ContainsFunc(then.openFailures(), isKnown), invariant, j, "%s names run %s, which has left a failure", channel.name, shortID(m.subject))
	}
}

// sinceRecovery returns the messages that have come after the last "recovered".
func sinceRecovery(messages []*message) []*message {
	first := len(messages)
	for first > 0 && messages[first-1].isProblem() {
		first--
	}
	return messages[first:]
}

// judgeFailuresTold demands that a channel has told of each real failure that still holds, unless that is
// older than the channel.
func (a *alertJudge) judgeFailuresTold(j, channel *jobRecord, truth jobTruth) {
	c := complaint{"a real failure is told", channel.name, j.name}
	if j.isChannel {
		c.invariant = "a broken channel is told"
	}
	for _, f := range truth.failures {
		name := a.w.hosts[f.host].name
		isTold := slices.ContainsFunc(sinceRecovery(j.messages[channel.name]), func(m *message) bool {
			if j.alwaysHadAll() {
				isReal := a.history.tellsFailure(m, f.host) || a.history.includesFailure(m, j, f.host)
				return m.kind == "failing" && slices.Contains(m.nodes, name) && isReal
			}
			return m.kind == "failing" && a.history.tellsFailure(m, wholeJob)
		})
		if f.submitted > channel.added && !f.isEcho {
			a.expect(isTold, c, j, "has not said that the command fails on %s, as in run %s", name, shortID(f.run.String()))
		}
	}
}

// judgeLastMessages demands that the last messages on a channel are true.
func (a *alertJudge) judgeLastMessages(j, channel *jobRecord, truth jobTruth, view jobView) {
	open := sinceRecovery(j.messages[channel.name])
	says := func(kind string) bool {
		return slices.ContainsFunc(open, func(m *message) bool { return m.kind == kind })
	}
	about := func(invariant string) complaint { return complaint{invariant, channel.name, j.name} }
	if truth.isAway {
		a.expect(says("failing"), about("a job without its machine is told"), j, "has not said that it fails")
	}
	if truth.isOverdue {
		a.expect(says("overdue"), about("an overdue job is told"), j, "has not said that it is overdue")
	}
	if truth.works && len(j.messages[channel.name]) > 0 {
		isTold := len(open) == 0 || truth.wasOverdue
		a.expect(isTold, about("a recovery is told"), j, "has not said that it works again")
	}
	// An edit can take a job's deadline away. The message then stands until the next success.
	isShown := view.failing || view.overdue
	isEdited := truth.wasOverdue && j.overdueEdited() > j.added
	agrees := isShown == (len(open) > 0) || !isShown && isEdited || isShown && j.hasOnlyEchoes()
	a.expect(agrees, about("messages and views agree"), j, "has %d messages since the last recovery, but the views say %v", len(open), view)
}

// hasOnlyEchoes reports whether an alert has failed since the last success, and only with messages about the other channel.
func (j *jobRecord) hasOnlyEchoes() (has bool) {
	for _, r := range slices.Backward(j.results) {
		if r.kind == succeeded {
			break
		}
		if r.kind == failed && !r.isEcho {
			return false
		}
		has = has || r.isEcho
	}
	return has
}

func (j *jobRecord) alwaysHadAll() bool {
	return !slices.ContainsFunc(j.versions, func(v jobVersion) bool { return !v.all })
}

// judgeRemoval demands that a job that was failing goes with an event, and without a recovery.
func (a *alertJudge) judgeRemoval(j *jobRecord) {
	failures := j.openFailures()
	if !slices.ContainsFunc(failures, func(f jobResult) bool { return f.at < j.removed-messageTime }) {
		return
	}
	a.require(j.announced, "the removal of a failing job is an event", j, "no event schedule-removed names it")
	for _, c := range a.history.channels {
		isRecovery := func(m *message) bool {
			return !m.isProblem() && submittedAt(a.w.Task(m.process.Task)) >= j.removed-overdueSlack
		}
		a.require(!slices.ContainsFunc(j.messages[c.name], isRecovery), "a removed job does not recover", j, "%s says that it has", c.name)
	}
}
