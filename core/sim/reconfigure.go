package sim

import (
	"time"

	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/lifecycle"
)

// This file has an operator change the voters and members while faults strike.

// changeVoters sets the number of voters, or what is wished of a member's vote.
func (c *chaos) changeVoters() {
	w := c.w
	var q node.Request
	switch target := []int{1, 3, 3, 5, 5, 7}[c.luck.IntN(6)]; {
	case c.faults.HungDisk > 0 && c.luck.IntN(8) == 0: // a new voter that cannot catch up
		i := c.victim()
		w.after(time.Duration(c.luck.Int64N(int64(10*time.Millisecond))), func() { w.StallDisk(i, c.end-w.now) })
		q = node.SetVote{Node: w.referee.who[i], Vote: directory.VoteWanted}
	case c.luck.IntN(2) == 0:
		votes := []directory.Vote{directory.VoteAuto, directory.VoteWanted, directory.VoteUnwanted}
		q = node.SetVote{Node: w.referee.who[c.victim()], Vote: votes[c.luck.IntN(len(votes))]}
	case target == 1 && c.wound.open && !c.healed():
		return
	default:
		q, c.oneVoter = node.SetVoters{Target: target}, c.oneVoter || target == 1
	}
	call := w.Ask(c.luck.IntN(len(w.hosts)), q)
	w.after(min(clientPatience, c.end-w.now), func() { w.leave(call) })
}

// leave asks a member to leave until it has or the faults end, and then installs its host anew.
func (c *chaos) leave() {
	w, i := c.w, c.victim()
	h := w.hosts[i]
	if !h.up() {
		return
	}
	id := w.Node(i).ID()
	c.inflict(i, func() {
		c.wound.leaving = true
		var call *Call
		var watch func()
		watch = func() {
			switch m, _ := w.referee.ledger.Directory().Member(id); {
			case w.now >= w.options.Time:
				return
			case m.GetState() == directory.Left && (call == nil || call.Done):
				c.wound.leaving, c.wound.gone = false, true
				w.Wipe(i)
				w.Restart(i)
				return
			case w.now >= c.end && call != nil:
				w.leave(call)
			case h.up() && (call == nil || call.Done):
				h.asked, call = true, w.Ask(i, lifecycle.Leave{})
			}
			w.after(50*time.Millisecond, watch)
		}
		watch()
	})
}
