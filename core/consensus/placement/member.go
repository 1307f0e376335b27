package placement

import (
	"time"

	"hb/core"
)

// A Member is an entry of the agreed directory.
type Member struct {
	Raft core.RaftID // 0 if unknown; such a member gets no vote
	Node core.NodeID
	Name string
	Zone string // empty if unknown
	Wish Wish

	Up       bool // agreed up, and believed alive here
	Left     bool // it has left, or was forgotten
	Impaired bool // up, but relayed or not fully working

	Ephemeral    bool          // it joined with --forget-after
	Intermittent bool          // it was down repeatedly
	Downtime     time.Duration // how long it was down lately
	Joined       uint64        // orders the members by age, the oldest first
}

// permanent reports whether the member is expected to stay, even if it is down now.
func (m *Member) permanent() bool { return !m.Left && !m.Ephemeral && !m.Intermittent }

// A Wish is an administrator's setting for a member's vote.
type Wish uint8

// The wishes have the values of directory.Vote.
const (
	Auto     Wish = iota
	Promoted      // it votes whenever it is up
	Demoted       // it votes only until another member can
	Excluded      // it gives up its vote even if nobody can take it
)

// A candidate is a member with what the leader knows about it.
type candidate struct {
	Member
	voter, learner, leader bool

	steady bool // up for long enough to replace a voter
	failed bool // down for long enough to be replaced
	wiped  bool // its node has lost its log, so this Raft ID will never vote again
	silent bool // a voter that does not answer the leader

	stuck    bool // it has just failed to catch up as a learner
	wasStuck bool // it did so within the last minutes
}

// leaving reports whether c must give up its vote, with or without a successor.
func (c *candidate) leaving() bool { return c.Left || c.Wish == Excluded }

// eligible reports whether c may be in the next set of voters.
func (c *candidate) eligible() bool {
	return !c.leaving() && (c.voter || c.Raft != 0 && c.Up && c.Wish < Demoted && !c.stuck)
}

func (c *candidate) working() bool { return c.Up && !c.silent }
func (c *candidate) healthy() bool { return c.steady && !c.Impaired && !c.wasStuck }

// A set is a possible set of voters.
type set []*candidate

func (s set) majority() int { return len(s)/2 + 1 }

func (s set) filter(keep func(*candidate) bool) (kept set) {
	for _, c := range s {
		if keep(c) {
			kept = append(kept, c)
		}
	}
	return kept
}

func (s set) ids() (ids []core.RaftID) {
	for _, c := range s {
		ids = append(ids, c.Raft)
	}
	return ids
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}
