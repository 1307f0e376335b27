package replog

import (
	"cmp"
	"time"

	"hb/core"
	"hb/core/machinekit/mark"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

const (
	// slowestSync is the longest sync that counts as slow rather than hung.
	slowestSync = 5 * time.Second
	// diskProbes is how many entries the other voters must commit, one after the other and
	// while the leader's disk hangs, to show that theirs are faster.
	diskProbes = 4
	// transferSyncs is how many syncs a transfer may wait for: the one that the target has
	// begun, that of the last entries, and that of its vote.
	transferSyncs = 3
)

// A transfer is a leadership transfer in progress.
type transfer struct {
	to    core.RaftID
	until core.Instant
}

// A diskProbe compares the leader's hung disk with the disks of the other voters.
type diskProbe struct {
	index uint64 // of the latest probe
	count int
}

// transfer hands leadership to a voter, or to the best one if to is 0.
func (l *Log) transfer(to core.RaftID) {
	if !l.Leading() || l.now < l.lead.transfer.until { // two candidates would split the vote
		return
	}
	if to = cmp.Or(to, l.heir()); to != 0 && to != l.opt.Self {
		l.lead.transfer = transfer{to, l.now.Add(transferSyncs * min(l.disk.took, slowestSync))}
		l.engine.TransferLeader(uint64(to))
	}
}

// tickTransfer renews a transfer that the engine has given up before slow disks could finish it.
func (l *Log) tickTransfer() {
	if t := &l.lead.transfer; l.peers.down(t.to) {
		*t = transfer{}
	} else if l.now < t.until && !l.HandsOver() {
		l.opt.Marks.Hit(mark.SlowTransfer)
		l.engine.TransferLeader(uint64(t.to))
	}
}

// checkDisk hands over if a sync takes much longer than the last, and the other voters commit
// without it. Nothing waits for the leader's disk, but a leader that can save no snapshot
// keeps the whole log in memory.
func (l *Log) checkDisk() {
	p, hung := &l.disk.probe, l.now.Sub(l.disk.since)
	switch {
	case !l.Unsynced() || hung <= l.electionTimeout()+min(transferSyncs*l.disk.took, slowestSync) || l.HandsOver():
	case l.Commit() < p.index || l.Commit() <= l.progress()[l.opt.Self].Match:
	case p.count < diskProbes:
		p.index = l.tail.last() + 1
		if l.engine.Propose(nil) == nil {
			p.count++
		}
	case l.heir() != 0:
		l.opt.Marks.Hit(mark.DiskTransfer)
		l.warnf("the leader of term %d hands over, because its disk has not finished a write for %v and the disks of other voters work", l.Term(), core.FormatDuration(hung))
		p.count = 0
		l.transfer(0)
	}
}

// heir returns the voter that could lead soonest, or 0.
func (l *Log) heir() (best core.RaftID) {
	progress := l.progress()
	for _, id := range l.Voters() {
		p, q := progress[id], progress[best]
		better := p.RecentActive && !q.RecentActive || p.RecentActive == q.RecentActive && p.Match > q.Match
		if better && id != l.opt.Self && !l.peers.down(id) {
			best = id
		}
	}
	return best
}

// progress returns what this leader knows of each voter and learner.
func (l *Log) progress() map[core.RaftID]tracker.Progress {
	all := map[core.RaftID]tracker.Progress{}
	l.engine.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) { all[core.RaftID(id)] = p })
	return all
}

// Matches returns how far each voter is known to have this leader's log, or nil
// if this node does not lead.
func (l *Log) Matches() map[core.RaftID]uint64 {
	if !l.Leading() {
		return nil
	}
	progress, matches := l.progress(), map[core.RaftID]uint64{}
	for _, id := range votersOf(l.state.conf) {
		matches[id] = progress[id].Match
	}
	return matches
}
