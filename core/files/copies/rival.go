package copies

import (
	"slices"
	"time"

	"hb/core"
)

// This file keeps a slow member from holding up the first copies of a large blob. The speed of one
// transfer does not show whether the sender's link or the receiver's limits it. So a second member,
// the rival, gets the blob as well, for a trial. If the first member keeps up, the rival is aborted.
// Otherwise both go on, and the one that is left when the quota is met is aborted.

const (
	// trialAfter is how long a transfer runs before its first trial, and the least time between two.
	trialAfter = time.Second
	// A trial lasts for one stage of the first transfer, and so wastes about that much. A stage has
	// maxStage bytes, or fewer if the blob would not have minStages of them.
	maxStage  = 4 << 20
	minStages = 8
	// slowdown is how many times as long as the last stage the next may take without a new trial.
	slowdown = 4
)

// A pace is what is known about the speed of a transfer.
type pace struct {
	bytes int64 // that the member has

	// The present stage began at stageAt, with stageBytes.
	stageAt    core.Instant
	stageBytes int64

	slowAt  core.Instant // when the transfer gets a rival
	isTried bool         // it has had one
}

func (p *pace) gain() int64 { return p.bytes - p.stageBytes }

func (p *pace) beginStage(now core.Instant) {
	p.stageAt = now
	p.stageBytes = p.bytes
}

// A trial compares a transfer with its rival. The zero value stands for none.
type trial struct {
	isRunning bool
	suspect   *request
	rival     *request // nil while no member has been found, or after that member has failed
}

// beginTransfer records the start of a Send, and reports whether it is a rival.
func (m *Machine) beginTransfer(q *request) (isRival bool) {
	it := q.items[0]
	if !m.isLargeBlob(it) || q.lane.peer.ID == m.roster.Self {
		return false
	}
	q.pace = pace{stageAt: m.now, slowAt: m.now.Add(trialAfter)}
	it.transfers = append(it.transfers, q)
	if it.first == nil || !it.first.trial.isRunning || it.first.trial.rival != nil {
		return false
	}
	it.first.trial.rival = q
	it.first.trial.suspect.pace.beginStage(m.now)
	return true
}

// endTransfer records the end of a Send. A rival takes the place of a suspect that has ended.
func (it *item) endTransfer(q *request) {
	it.transfers = slices.DeleteFunc(it.transfers, func(other *request) bool { return other == q })
	switch {
	case it.first == nil:
	case it.first.trial.suspect == q:
		it.first.trial = trial{}
	case it.first.trial.rival == q:
		it.first.trial.rival = nil
	}
}

// abort ends a transfer. Its member may get the blob again later.
func (m *Machine) abort(q *request) {
	it := q.items[0]
	q.aborted = true
	it.endTransfer(q)
	it.set(q.lane.peer, lacks)
	m.put(Abort{q.id})
}

func (m *Machine) abortTransfers(it *item) {
	for len(it.transfers) > 0 {
		m.abort(it.transfers[0])
	}
}

// nextTrial returns when a transfer of the placement gets a rival, or core.Never.
func (p *placement) nextTrial() core.Instant {
	next := core.Never
	if p.trial.isRunning {
		return next
	}
	for _, q := range p.item.transfers {
		next = min(next, q.pace.slowAt)
	}
	return next
}

// beginTrials looks for rivals to the transfers that may be slow.
func (m *Machine) beginTrials() {
	for _, p := range slices.Clone(m.placing) {
		if m.now < p.nextTrial() {
			continue
		}
		i := slices.IndexFunc(p.item.transfers, func(q *request) bool { return q.pace.slowAt <= m.now })
		p.trial = trial{isRunning: true, suspect: p.item.transfers[i]}
		m.advance(p.item)
	}
}

// measure records the progress of a large blob, and ends a trial in which the suspect has kept up.
func (m *Machine) measure(ev Progress) {
	q := m.requests.open[ev.ID]
	if q == nil || !slices.Contains(q.items[0].transfers, q) {
		return
	}
	it, p := q.items[0], &q.pace
	p.bytes = ev.Bytes
	if ev.Yielding {
		p.slowAt = max(p.slowAt, m.now.Add(trialAfter))
	}
	if p.gain() < min(maxStage, it.Size/minStages) {
		return
	}
	if it.first != nil && it.first.trial.suspect == q {
		rival := it.first.trial.rival
		if rival != nil && rival.pace.bytes > 2*p.gain() {
			return
		}
		it.first.trial = trial{}
		p.isTried = true
		if rival != nil {
			m.abort(rival)
		}
	}
	// A transfer that has a third of the blob before its first trial will end too soon to need one.
	if p.isTried || 3*p.bytes >= it.Size {
		p.slowAt = m.now.Add(max(trialAfter, slowdown*m.now.Sub(p.stageAt)))
	}
	p.beginStage(m.now)
}
