package sim

import (
	"slices"
	"time"

	"hb/core/consensus/ledger"
)

// This file bounds the number of messages by the number of real changes.

// A tally is the moment from which the messages about a job on a channel are counted. The channel had
// caught up then, so what an earlier fault would have allowed is not carried over.
type tally struct {
	since moment
	truth jobTruth
	// isInformed says that the job has had no problem at some time at which the channel existed.
	isInformed bool
}

// A jobKey tells a job from others, also from a former one of the same name.
type jobKey struct {
	name  string
	added moment
}

func (j *jobRecord) key() jobKey { return jobKey{j.name, j.added} }

type tallyKey struct {
	job     jobKey
	channel string
}

func (a *alertJudge) tallyOf(j, channel *jobRecord) tally {
	if t, isKnown := a.tallies[tallyKey{j.key(), channel.name}]; isKnown {
		return t
	}
	if channel.added > max(j.added, time.Second) { // nothing can fail while the first ones are added
		return tally{since: channel.added}
	}
	return tally{j.added, jobTruth{works: true}, true}
}

// restartTally begins a new count, unless a message about the job may be on its way.
func (a *alertJudge) restartTally(j, channel *jobRecord, t tally) {
	for c := range a.complaints {
		if c.job == j.name {
			return
		}
	}
	a.tallies[tallyKey{j.key(), channel.name}] = t
}

// judgeCounts compares the messages of each kind with the changes that can explain them.
func (a *alertJudge) judgeCounts(j, channel *jobRecord) {
	h := a.history
	start := a.tallyOf(j, channel)
	period := span{max(j.added, start.since-messageTime), a.w.now}
	var messages []*message
	repeats := 0
	for _, m := range j.messages[channel.name] {
		if m.at > start.since {
			messages = append(messages, m)
		}
		if a.mayBeRepeated(m, period) {
			repeats++
		}
	}
	isCounted := func(m *message) bool { return m.kind == "failing" && m.at <= start.since }
	limit := func(invariant, kind string, host, changes int) {
		n := 0
		for _, m := range messages {
			if m.kind == kind && a.isAbout(m, j, host) {
				n++
			}
		}
		if kind == "failing" && !start.isInformed && !slices.ContainsFunc(j.messages[channel.name], isCounted) {
			changes++ // a new channel hears of an old problem when the job fails again
		}
		if n > 0 {
			a.require(n <= changes+repeats, invariant, j, "%s has said %s %d times since %.3f (host %d); want at most %d, and %d for lost or late alerts",
				channel.name, kind, n, start.since.Seconds(), host+1, changes, repeats)
		}
	}
	if j.isChannel {
		limit("a broken channel is told once", "failing", wholeJob, h.countFailures(j, wholeJob, period))
		limit("a channel recovers only by sending", "recovered", wholeJob, h.countRecoveries(j, start.truth, period))
		return
	}
	for host := wholeJob; host < len(a.w.hosts); host++ {
		limit("each failing has a new cause", "failing", host, h.countFailures(j, host, period))
	}
	limit("each overdue has a new cause", "overdue", wholeJob, j.countDeadlines(start.truth, period))
	limit("each recovered follows a problem and a success", "recovered", wholeJob, h.countRecoveries(j, start.truth, period))
}

// isAbout reports whether a message counts for a machine. Only failures of a job with --all do.
func (a *alertJudge) isAbout(m *message, j *jobRecord, host int) bool {
	hadAll := slices.ContainsFunc(j.versions, func(v jobVersion) bool { return v.all })
	if !hadAll || m.kind != "failing" || len(m.nodes) == 0 {
		return host == wholeJob
	}
	return host != wholeJob && slices.Contains(m.nodes, a.w.hosts[host].name)
}

// mayBeRepeated reports whether a message can be the reason for a further one in a period. hb repeats an alert
// whose result it has not got, and sends the true message again after an older one that was late.
func (a *alertJudge) mayBeRepeated(m *message, period span) bool {
	k := m.process
	t := a.w.Task(k.Task)
	ended := a.w.now
	if ledger.IsFinal(t.Status) {
		ended = moment(t.EndedNanos) - epoch
	}
	isRecorded := t.Status == ledger.Succeeded && lastAttempt(t).GetFence() == uint64(k.Fence)
	if !isRecorded {
		return a.history.faults.struck(k.host, period.begin-faultEcho) || ended > period.begin
	}
	// An earlier attempt that a power cut has ended may have sent it too, for all that hb learns when the machine is back.
	isCut := func(other *child) bool {
		return a.history.exits[other.Fence] == nil && a.history.faults.struck(other.host, period.begin)
	}
	return slices.ContainsFunc(a.history.procs[k.Task], isCut) || ended > period.begin && ended-submittedAt(t) > messageTime
}

// A stretch is the time from one success of a job to the next, or to the present.
type stretch struct {
	span
	results []jobResult // that are no successes
	isOver  bool
}

// endsAtRun reports whether a success is that of a whole run.
func endsAtRun(_ stretch, r jobResult) bool { return r.isRun() }

// endsFailures returns a test of whether a success may end the failures that a stretch has on a host.
func (j *jobRecord) endsFailures(host int) func(stretch, jobResult) bool {
	return func(s stretch, r jobResult) bool {
		outlasts := func(f jobResult) bool {
			isNewer := f.order > r.order && !f.all && !j.isChannel
			return f.kind == failed && f.submitted >= j.added && (isNewer || host != wholeJob && !r.mayEnd(f))
		}
		return (r.isRun() || r.host == host) && !slices.ContainsFunc(s.results, outlasts)
	}
}

// stretches divides the life of a job at the successes that pass a test. It returns the stretches that
// reach into a period, with the results of a host.
func (j *jobRecord) stretches(host int, period span, ends func(stretch, jobResult) bool) (all []stretch) {
	s := stretch{span: span{j.added, period.end}}
	for _, r := range j.results {
		switch {
		case r.kind == succeeded && ends(s, r):
			s.end = r.at
			s.isOver = true
			all = append(all, s)
			s = stretch{span: span{r.at, period.end}}
		case r.kind != succeeded && (host == wholeJob || r.host == host):
			s.results = append(s.results, r)
		}
	}
	return slices.DeleteFunc(append(all, s), func(s stretch) bool { return s.end < period.begin })
}

// splitAtEdits divides stretches where --all was added or removed.
func (j *jobRecord) splitAtEdits(stretches []stretch) (parts []stretch) {
	for _, s := range stretches {
		for i, v := range j.versions[1:] {
			if v.all == j.versions[i].all || v.since < s.begin || v.since > s.end {
				continue
			}
			isNew := func(r jobResult) bool { return r.submitted >= v.since }
			old := stretch{span: span{s.begin, v.since}, results: slices.DeleteFunc(slices.Clone(s.results), isNew)}
			for _, r := range old.results {
				old.end = max(old.end, r.at)
			}
			parts = append(parts, old)
			s.begin = v.since
			s.results = slices.DeleteFunc(s.results, func(r jobResult) bool { return !isNew(r) })
		}
		parts = append(parts, s)
	}
	return parts
}

// countFailures returns how often a job may have begun to fail on a host in a period. Between two successes
// it may be away once, and then fail once. An edit that adds or removes --all begins the count anew.
func (h *jobHistory) countFailures(j *jobRecord, host int, period span) (n int) {
	for _, s := range j.splitAtEdits(j.stretches(host, period, j.endsFailures(host))) {
		beforeFailure := span{max(s.begin, period.begin), s.end}
		first := slices.IndexFunc(s.results, func(r jobResult) bool { return r.kind == failed && r.submitted >= j.added && !r.isEcho })
		if first >= 0 {
			beforeFailure.end = s.results[first].at
		}
		if beforeFailure.end < beforeFailure.begin {
			continue
		}
		if first >= 0 {
			n++
		}
		mayBeTold := func(r jobResult) bool {
			isUnclear := r.kind == upset && r.host != wholeJob || r.submitted < j.added || r.isEcho
			return isUnclear && r.at >= beforeFailure.begin && r.at <= beforeFailure.end
		}
		if h.mayBeAway(j, beforeFailure) || slices.ContainsFunc(s.results, mayBeTold) {
			n++
		}
	}
	return n
}

// lastCounted returns when the last run began that was certainly a success, and had ended by a moment.
func (j *jobRecord) lastCounted(by moment) moment {
	at := j.added
	for _, r := range j.results {
		if r.counts && r.at <= by {
			at = max(at, r.submitted)
		}
	}
	return at
}

// countDeadlines returns how often a job may have become overdue in a period.
func (j *jobRecord) countDeadlines(before jobTruth, period span) (n int) {
	for _, s := range j.stretches(wholeJob, period, endsAtRun) {
		n += j.deadlinesPassed(j.lastCounted(s.begin), span{max(s.begin, period.begin), s.end})
	}
	if before.isOverdue {
		n--
	}
	return n
}

// countRecoveries returns how often a success may have ended a job's problems in a period.
func (h *jobHistory) countRecoveries(j *jobRecord, before jobTruth, period span) (n int) {
	for i, s := range j.stretches(wholeJob, period, endsAtRun) {
		hadProblem := i == 0 && !before.isSound() || len(s.results) > 0 || h.mayBeAway(j, s.span) || j.deadlinesPassed(j.lastCounted(s.begin), s.span) > 0
		if s.isOver && hadProblem {
			n++
		}
	}
	return n
}
