package directory

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// A Vote is an administrator's preference about whether a member votes. It lasts until it is changed
// or the member leaves. The leader carries it out; see consensus/placement.
type Vote uint32

// The preferences.
const (
	VoteAuto     Vote = iota // the leader decides
	VoteWanted               // the member votes, in the place of one with VoteAuto
	VoteUnwanted             // the member gives up its vote as soon as another can take it
	VoteNever                // the member gives up its vote even if no other can take it
)

// String returns the word that users see.
func (v Vote) String() string {
	switch v {
	case VoteAuto:
		return "auto"
	case VoteWanted:
		return "promoted"
	case VoteUnwanted, VoteNever:
		return "demoted"
	}
	return fmt.Sprintf("vote(%d)", uint32(v))
}

// DefaultVoters is the least number of voters that survives the loss of one.
const DefaultVoters = 3

// ValidVoters reports whether a cluster may have n voters. An even number survives no more losses
// than the odd one below it, and with more than seven each entry waits for too many disks.
func ValidVoters(n uint32) bool { return n%2 == 1 && n <= 7 }

// Voters returns how many members should vote.
func (v *View) Voters() int { return int(cmp.Or(v.voters, DefaultVoters)) }

// SetVoters sets how many members should vote.
func (t *Table) SetVoters(n uint32) *wire.Verdict {
	if !ValidVoters(n) {
		return subject.Refuse(core.CodeBadInput, "%d voters: must be 1, 3, 5 or 7", n)
	}
	t.voters = n
	return nil
}

// VoteOf returns the preference about a member's vote.
func (v *View) VoteOf(id core.NodeID) Vote { return Vote(v.rows[id].GetVote()) }

// SetVote sets the preference about a member's vote, and returns the rows that have changed.
func (t *Table) SetVote(c *wire.SetVote) ([]*wire.Agreed, *wire.Verdict) {
	id := core.NodeID(c.GetNode())
	old := t.rows[id]
	switch vote := Vote(c.GetVote()); {
	case old == nil || old.State == Left:
		return nil, subject.Refuse(core.CodeUnheard, "no member has the ID %v", id)
	case IsWorker(old):
		return nil, subject.Refuse(core.CodeBadInput, "%s is a worker, and workers never vote", old.Row.Name)
	case vote > VoteNever:
		return nil, subject.Refuse(core.CodeBadInput, "%v is no wish about a vote", vote)
	case vote == Vote(old.Vote): // before the count, which would include this member
		return nil, nil
	case vote == VoteWanted && t.countPromoted() >= t.Voters():
		verdict := subject.Refuse(core.CodeNo, "all %d voters are members that were promoted", t.Voters())
		verdict.Hint = "hb voters auto NODE lets the leader replace one; hb voters set allows more voters"
		return nil, verdict
	}
	m := proto.CloneOf(old)
	m.Vote = c.Vote
	t.Put(m)
	return []*wire.Agreed{m}, nil
}

func (v *View) countPromoted() int {
	n := 0
	for _, m := range v.rows { // a count is the same in any order
		if Vote(m.Vote) == VoteWanted {
			n++
		}
	}
	return n
}
