package status

import (
	"time"

	"hb/core"
)

// commitPatience is how long an entry may wait for its commit before that is a fault. It exceeds an
// election, and one sync of the slowest disk that hb-guarantees(7) covers.
const commitPatience = 6 * time.Second

// A commitWatch notices that this node's log has entries that are not committed.
type commitWatch struct {
	commit uint64
	since  core.Instant // when commit last moved, or an entry began to wait; 0: none waits
}

// watchCommits must be called after each step.
func (p *Part) watchCommits() {
	w := &p.commits
	commit := p.view.Log().Commit()
	switch {
	case p.host.Log().LastIndex() <= commit || p.view.Leader().ID == 0:
		w.since = 0
	case w.since == 0 || commit != w.commit:
		w.since = p.view.Now()
	}
	w.commit = commit
}

// uncommitted returns for how long a voter has waited for a commit, or 0 if that is not too long.
func (p *Part) uncommitted() time.Duration {
	waited := p.view.Now().Sub(p.commits.since)
	if p.commits.since == 0 || !p.view.Votes() || waited < p.view.Timeout(commitPatience) {
		return 0
	}
	return waited
}
