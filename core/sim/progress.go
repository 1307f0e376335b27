package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// progressInterval is how often the progress is checked.
	progressInterval = 250 * time.Millisecond
	// roughAllowance is added to each bound where the manual's conditions do not hold. The work must still end.
	roughAllowance = 2 * time.Minute
	// longestDoubt is how long hb may take to get around a broken link, or a machine that half works.
	longestDoubt = 15 * time.Second
	// After each change of the faults, settleTime may go into an election. The rest is working time.
	settleTime = 2 * time.Second
	// minWorkingTime is the working time that a cluster gets for a duty while faults repeat.
	minWorkingTime = 15 * time.Second
)

// A duty is something that the cluster has to do while a majority can work.
type duty struct {
	invariant string
	subject   string
}

// A bound says how long a duty may stay open.
type bound struct {
	// calm counts from when a fault last began or ended. Faults that merely last do not lengthen it.
	calm time.Duration
	// total also holds while faults repeat, as long as no member's node starts. Outages add the
	// length of the longest twice. It is 0 if the manual promises nothing then.
	total time.Duration
}

// An openDuty is a duty that the cluster has not done yet.
type openDuty struct {
	since, seen moment
	calm        time.Duration // the longest of its calm bounds
	totalSince  moment
	worked      time.Duration // the working time since totalSince
	outage      time.Duration // the longest time without any
}

// progress fails a hunt in which the cluster waits for longer than the manual allows. The duties are
// in progress_duties.go, and beside the clients that they concern.
type progress struct {
	w       *World
	oracle  *oracle
	clients *huntClients
	open    map[duty]*openDuty
	working moment // when there last was working time
}

func startProgress(o *oracle, c *huntClients) *progress {
	p := &progress{w: o.w, oracle: o, clients: c, open: map[duty]*openDuty{}, working: o.w.now}
	p.look()
	return p
}

// look checks all duties, now and from now on.
func (p *progress) look() {
	w := p.w
	w.after(progressInterval, p.look)
	if w.now-p.oracle.disturbed > settleTime {
		p.working = w.now
	}
	p.demandVerdicts()
	p.demandCatchUp()
	p.demandExpiries()
	p.demandViews()
	p.demandServices()
	p.demandUnready()
	p.demandKills()
	p.demandAnswers()
	p.demandRuns()
	p.demandTasks()
	maps.DeleteFunc(p.open, func(_ duty, d *openDuty) bool { return d.seen != w.now })
}

// demand records that a duty is open now, and fails the run if it has been for too long.
func (p *progress) demand(invariant, subject string, limit bound) {
	now := p.w.now
	o := p.oracle
	d := p.open[duty{invariant, subject}]
	if d == nil {
		d = &openDuty{since: now, totalSince: now}
		p.open[duty{invariant, subject}] = d
	}
	d.seen = now
	d.calm = max(d.calm, limit.calm)
	d.outage = max(d.outage, now-p.working)
	if o.faults.restarted > d.totalSince {
		d.totalSince = now
		d.worked = 0
	}
	if p.working != now {
		return
	}
	d.worked += progressInterval

	calm := d.calm + d.calm/40 // the leader's clock may be slow
	if !o.conditions.areIdeal() {
		calm += roughAllowance
	}
	if now-max(d.since, o.disturbed) > calm {
		p.w.fail(invariant, "%s has waited since %v, and the faults have not changed since %v; want at most %v", subject, d.since, o.disturbed, calm)
	}
	hasTotal := o.conditions.areIdeal() && limit.total > 0 && d.worked > minWorkingTime
	if total := limit.total + 2*d.outage; hasTotal && now-d.totalSince > total {
		p.w.fail(invariant, "%s has waited since %v, with %v of working time; want at most %v", subject, d.since, d.worked, total)
	}
}

// unfinished describes an open duty, or returns "".
func (p *progress) unfinished() string {
	var all []string
	for d := range p.open {
		all = append(all, fmt.Sprintf("%s (%s)", d.invariant, d.subject))
	}
	if len(all) == 0 {
		return ""
	}
	return slices.Min(all)
}
