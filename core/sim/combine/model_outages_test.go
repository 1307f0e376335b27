package combine

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// This file states what the manual promises about pinned jobs in outages. It knows the faults that were
// drawn, the processes that have started, the alerts that have arrived and the records of tasks. It calls
// no function of the ledger. All its jobs are due every minute, and succeed.

// A fault is the state of a machine.
type fault string

const (
	healthy      fault = ""
	cutOff       fault = "cut"
	fullDisk     fault = "full disk"
	quickRestart fault = "restart"
	slowRestart  fault = "slow restart"
)

// excuses reports whether a fault may cost a run.
func (f fault) excuses() bool { return f != healthy && f != quickRestart }

// silences reports whether the machine does not answer.
func (f fault) silences() bool { return f != healthy && f != fullDisk }

type modelMachine struct {
	id           uint64
	fault        fault
	since, until int64
}

type pinnedJob struct {
	name     string
	machines []*modelMachine // several with --all
	overlap  string
	noQueue  bool
	paused   bool
	resumed  int64
	failing  bool // the last alert about it has said so
}

// A duty is one due time of a job on one machine.
type duty struct {
	job     *pinnedJob
	machine *modelMachine
	due     int64
	task    *wire.Task // the latest record, or nil

	started   bool
	skippable bool // the job's options ask for a skip
	mustSkip  bool // it would pile up
	moved     bool // the job was moved off the machine while the machine was away
	excused   bool // the machine has had a lasting fault meanwhile
	reported  bool
}

func (d *duty) isOpen() bool { return d.task != nil && d.task.Final == 0 }

func (d *duty) failf(what string) {
	failf("%+v, due at %s on %+v, %s: %v", *d.job, core.Stamp(d.due), *d.machine, what, d.task)
}

type outageModel struct {
	duties []*duty
	seen   map[string]int // how often each rule had something to check
}

// due adds the duties of a job for a time.
func (m *outageModel) due(job *pinnedJob, now int64) {
	for _, machine := range job.machines {
		d := &duty{job: job, machine: machine, due: now}
		for _, earlier := range m.duties {
			if earlier.job != job || !earlier.isOpen() {
				continue
			}
			here := earlier.machine == machine
			// With --all, a run is made only if a machine that is up is free for it.
			overlaps := here || len(job.machines) == 1 || machine.fault == cutOff
			piles := job.noQueue && here && machine.fault == fullDisk && earlier.task.Status == "queued"
			d.skippable = d.skippable || piles || job.overlap == "skip" && overlaps
			d.mustSkip = d.mustSkip || piles && time.Duration(now-machine.since) > 10*time.Second
		}
		m.duties = append(m.duties, d)
	}
}

// start checks that a process may start for a duty.
func (m *outageModel) start(d *duty) {
	if d.started {
		d.failf("starts twice")
	}
	if d.mustSkip {
		d.failf("has piled up")
	}
	d.started = true
}

// check follows the faults and alerts, and checks that reports come in time.
func (m *outageModel) check(now int64) {
	for _, d := range m.duties {
		last := max(d.due, d.task.GetEndedNanos())
		if d.isOpen() || now == last {
			d.excused = d.excused || d.machine.fault.excuses()
			d.moved = d.moved || d.machine.fault != healthy && !slices.Contains(d.job.machines, d.machine)
		}
		if d.isOpen() || m.runWasOpen(d, now-int64(45*time.Second)) {
			d.reported = d.reported || d.job.failing
		}
		if d.isOpen() && d.machine.fault.excuses() {
			m.checkReport(d, now)
		}
	}
}

// runWasOpen reports whether the run of a duty was due or open on any machine since a time.
func (m *outageModel) runWasOpen(d *duty, since int64) bool {
	return d.due >= since || d.excused && slices.ContainsFunc(m.duties, func(other *duty) bool {
		return other.job == d.job && other.due == d.due && (other.isOpen() || other.task.GetEndedNanos() >= since)
	})
}

// checkReport checks an open duty whose machine has a lasting fault.
func (m *outageModel) checkReport(d *duty, now int64) {
	since := max(d.machine.since, d.due)
	rule := "silence"
	limit := 50 * time.Second // it takes up to ten more to notice a cut
	switch {
	case d.started && !d.machine.fault.silences(), !d.started && d.job.paused:
		return
	case d.started && d.moved: // it is given up, and ends like any task when the wait for a restart is over
		limit = 80 * time.Second
	case !d.started:
		rule = "wait"
		limit = 80 * time.Second
		since = max(since, d.job.resumed, m.turnOf(d, now))
	}
	if time.Duration(now-since) > limit {
		m.seen["reported "+rule]++
		if !d.reported {
			d.failf("is not reported")
		}
	}
}

// turnOf returns since when a duty has waited for no earlier run.
func (m *outageModel) turnOf(d *duty, now int64) (since int64) {
	for _, earlier := range m.duties {
		switch {
		case d.job.overlap != "queue" || earlier.job != d.job || earlier.due >= d.due:
		case earlier.isOpen():
			return now
		default:
			since = max(since, earlier.task.GetEndedNanos())
		}
	}
	return since
}

// checkFreed checks that a job which was just defined has no run queued for a former machine that is away.
func (m *outageModel) checkFreed(job *pinnedJob) {
	for _, d := range m.duties {
		former := d.job == job && !slices.Contains(job.machines, d.machine)
		if former && d.machine.fault != healthy && d.task.GetStatus() == "queued" {
			d.failf("still waits after a move")
		}
	}
}

// checkEnd checks, once all faults are over, that each duty has ended in a run, a skip or a report.
func (m *outageModel) checkEnd() {
	for _, d := range m.duties {
		switch {
		case d.isOpen():
			d.failf("never ends")
		case d.started && d.task.Status == "succeeded":
			m.seen["run"]++
		case d.moved:
			m.seen["move"]++
		case d.started:
			d.failf("has run, but its result does not count")
		case d.mustSkip:
			m.seen["backlog"]++
		case d.skippable && d.task == nil:
			m.seen["skip"]++
		case !d.excused:
			d.failf("was dropped without a lasting fault")
		case !d.reported:
			d.failf("was dropped without a report")
		default:
			m.seen["miss"]++
		}
	}
}
