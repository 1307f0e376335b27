package sim

import (
	"slices"
	"time"

	"hb/core"
)

const (
	// messageTime is how long a sound cluster may take to send a message. It includes the ten seconds for
	// which a run with --all waits for its other machines.
	messageTime = 25 * time.Second
	// faultEcho is for how long after its end a fault may still keep a job from running.
	faultEcho = 45 * time.Second
	// awayReportTime is how long hb may take to report a job whose machine stays down, with a period of
	// up to 30 s. The cluster may just have started.
	awayReportTime = bootWait + reportTime + 30*time.Second + messageTime
	// overdueSlack is by how much hb's time of a success or an edit may differ from the history's.
	overdueSlack = 5 * time.Second
)

// A jobTruth is what the history proves of a job at a quiet moment. Where faults or the manual leave
// room, it proves neither a fact nor its opposite.
type jobTruth struct {
	failures []jobResult // real ones, which no success has ended
	isAway   bool        // it is due again and again on a machine that is down
	works    bool        // it has succeeded since anything could have made it fail

	isOverdue  bool
	isInTime   bool
	wasOverdue bool // it may have been overdue since its last success, perhaps by an older definition
}

// isSound reports whether the job certainly has no problem, and owes no recovery.
func (t jobTruth) isSound() bool { return t.works && !t.wasOverdue }

func (h *jobHistory) truthOf(j *jobRecord) jobTruth {
	now := h.w.now
	t := jobTruth{failures: j.openFailures(), isAway: h.isAway(j), works: h.works(j)}
	counted := j.added
	latest := j.added
	for _, r := range j.results {
		if r.kind == succeeded && r.isRun() {
			latest = r.at
		}
		if r.counts {
			counted = r.submitted
		}
	}
	limit := j.definition().overdueAfter
	t.isOverdue = limit > 0 && now-max(latest, j.overdueEdited()) > limit+messageTime
	t.isInTime = limit == 0 || now-counted < limit-overdueSlack && (t.works || counted == j.added)
	t.wasOverdue = j.deadlinesPassed(counted, span{counted, now}) > 0
	return t
}

// overdueEdited returns since when a job has its present --overdue-after.
func (j *jobRecord) overdueEdited() moment {
	i := len(j.versions) - 1
	for i > 0 && j.versions[i-1].overdueAfter == j.versions[i].overdueAfter {
		i--
	}
	return j.versions[i].since
}

// versionsIn returns the definitions that a job had in a period, each with its part of that period.
func (j *jobRecord) versionsIn(period span) (versions []jobVersion, parts []span) {
	for i, v := range j.versions {
		part := span{max(v.since, period.begin), period.end}
		if i+1 < len(j.versions) {
			part.end = min(part.end, j.versions[i+1].since)
		}
		if part.begin <= part.end {
			versions = append(versions, v)
			parts = append(parts, part)
		}
	}
	return versions, parts
}

// deadlinesPassed returns by how many values of --overdue-after a job may have been overdue in a
// period, given the time of its last success.
func (j *jobRecord) deadlinesPassed(success moment, period span) (n int) {
	versions, parts := j.versionsIn(period)
	var passed time.Duration
	for i, v := range versions {
		isLate := v.overdueAfter > 0 && parts[i].end-success > v.overdueAfter-overdueSlack
		if isLate && v.overdueAfter != passed {
			n++
		}
		passed = 0
		if isLate {
			passed = v.overdueAfter
		}
	}
	return n
}

// mayEnd reports whether a success is of the kind that ends a failure. That of a run with --all ends
// only by a success on its machine, or by that of a definition without --all.
func (s jobResult) mayEnd(f jobResult) bool {
	return s.kind == succeeded && (s.host == f.host || !f.all || !s.all)
}

// openFailures returns the real failures that no success can have ended, the newest for each machine.
func (j *jobRecord) openFailures() (open []jobResult) {
	for i, f := range slices.Backward(j.results) {
		isListed := func(other jobResult) bool { return other.host == f.host }
		if f.kind != failed || f.submitted < j.added || slices.ContainsFunc(open, isListed) {
			continue
		}
		byNewerRun := slices.ContainsFunc(j.results, func(s jobResult) bool { return s.mayEnd(f) && s.order >= f.order })
		byOlderAlert := j.isChannel && slices.ContainsFunc(j.results[i:], func(s jobResult) bool { return s.mayEnd(f) })
		if !byNewerRun && !byOlderAlert {
			open = append(open, f)
		}
	}
	return open
}

// works reports whether a job has certainly recovered from all that may have made it fail.
func (h *jobHistory) works(j *jobRecord) bool {
	since := max(j.lastCounted(h.w.now), h.workedEverywhere(j))
	for i, f := range j.results {
		isEnded := func(s jobResult) bool { return s.mayEnd(f) && s.order > f.order }
		isSent := j.isChannel && slices.ContainsFunc(j.results[i:], func(s jobResult) bool { return s.kind == succeeded })
		switch {
		case f.kind == succeeded, isSent:
		case f.at >= since:
			return false
		case f.kind == failed && !slices.ContainsFunc(j.results[i:], isEnded):
			return false
		}
	}
	return !h.mayBeAway(j, span{since, h.w.now})
}

// workedEverywhere returns since when successful runs with --all have reached each machine, or 0. Each of them
// may have skipped some machines as busy.
func (h *jobHistory) workedEverywhere(j *jobRecord) moment {
	isGood := map[core.TaskID]bool{}
	latest := make([]moment, len(h.w.hosts))
	for _, r := range slices.Backward(j.results) {
		switch {
		case r.kind != succeeded || !r.all:
		case r.isRun():
			isGood[r.run] = !j.hasTroubleAfter(r.order)
		case isGood[r.run]:
			latest[r.host] = max(latest[r.host], r.submitted)
		}
	}
	return slices.Min(latest)
}

// isLasting reports whether a fault has lasted, or will last, through a quiet time.
func (b blow) isLasting() bool { return b.end-b.begin > awayReportTime }

// needs reports whether each run needs a certain machine.
func (d jobDefinition) needs(h *host) bool { return d.on == h.name || d.all && !d.skipDown }

// mayBeAway reports whether a fault may have kept a run from starting or from ending in a period. A
// lasting fault of a machine that the job does not need can do so only as it begins and ends.
func (h *jobHistory) mayBeAway(j *jobRecord, period span) bool {
	versions, _ := j.versionsIn(span{period.begin - faultEcho, period.end})
	echo := faultEcho
	if slices.ContainsFunc(h.faults.since(period.begin), func(b blow) bool { return b.isLasting() && b.begin < period.end }) {
		echo += reportTime // each new leader waits anew for a silent machine
	}
	touches := func(begin, end moment) bool { return begin <= period.end && end+echo >= period.begin }
	return slices.ContainsFunc(h.faults.all, func(b blow) bool {
		isNeeded := slices.ContainsFunc(versions, func(v jobVersion) bool { return v.needs(h.w.hosts[b.host]) })
		if b.isLasting() && !isNeeded {
			return touches(b.begin, b.begin) || touches(b.end, b.end)
		}
		return touches(b.begin, b.end)
	})
}

// isAway reports whether a job has long been due on a machine that is down. With --overdue-after, the
// manual promises no failure for a run that waits.
func (h *jobHistory) isAway(j *jobRecord) bool {
	d := j.definition()
	if j.paused || d.period == handOnly || d.overdueAfter > 0 || h.w.now-max(j.changed, h.lastFaultChange()) < awayReportTime {
		return false
	}
	return slices.ContainsFunc(h.faults.active, func(b blow) bool { return d.needs(h.w.hosts[b.host]) })
}

// lastFaultChange returns when a fault last began or ended.
func (h *jobHistory) lastFaultChange() (at moment) {
	for _, b := range h.faults.all {
		at = max(at, b.begin)
		if b.heals() {
			at = max(at, b.end)
		}
	}
	return at
}

// isSteady reports whether nothing has happened to a job of late that may call for a new message.
func (h *jobHistory) isSteady(j *jobRecord) bool {
	recent := h.w.now - messageTime
	return j.changed < recent && !slices.ContainsFunc(j.results, func(r jobResult) bool { return r.at > recent && !r.repeats })
}

// hasCaughtUp reports whether a channel works, and has had the time to repeat the alerts that have failed. The
// pause between two tries doubles, so it is at most as long as the outages that came close after each other.
func (h *jobHistory) hasCaughtUp(c *jobRecord) bool {
	const longestPause = 15 * time.Minute
	var began, caughtUp moment
	for _, outage := range c.outages {
		if outage.begin > caughtUp {
			began = outage.begin
		}
		caughtUp = outage.end + min(outage.end-began, longestPause) + 2*messageTime
	}
	return h.w.now > max(caughtUp, c.added)
}
