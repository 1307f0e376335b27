package lifecycle

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/membership/member"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// leaving is this node on its way out of its cluster, for good. If its client gives up
// before it has said goodbye, it stays. So it asks the log for nothing unless a quorum
// has just answered: what a leader that is gone had been asked might be done much later.
type leaving struct {
	requests.Pending
	n     *Part
	phase leavePhase
	asked core.Instant // when the phase last asked for what it waits for; 0: not yet
	vote  ledger.Vote  // what the log said of its vote before
	gave  bool         // it has asked to give that up
	bound bool         // it has said goodbye: the log may have that at any moment
	left  bool         // the log has it
}

// leavePhase is what a leaving node waits for.
type leavePhase int

const (
	leaveDraining  leavePhase = iota // its tasks to end
	leaveYielding                    // the voters to go on without it
	leaveDeposing                    // another leader
	leaveAgreeing                    // the log to say that it left
	leaveShrinking                   // the configuration, where a member of an older epoch or hb still votes
	leaveTelling                     // its peers to have heard
	leaveGone
)

// leave begins to leave the cluster.
func (n *Part) leave(id uint64) {
	switch {
	case !n.view.Self().Joined:
		n.clients.Reply(id, core.Faultf(core.CodeNo, "this node is not in a cluster"))
	case n.leaving != nil:
		n.clients.Reply(id, core.Faultf(core.CodeBusy, "this node is already leaving"))
	case n.view.Votes() && n.alone() && !n.hasHeir():
		n.clients.Reply(id, n.onlyMember())
	default:
		m, _ := n.view.Ledger().Member(n.view.ID())
		n.leaving = &leaving{Pending: requests.Pending{ID: id}, n: n, vote: ledger.Vote(m.GetVote())}
		n.clients.Wait(n.leaving)
		n.host.ReportLoad()
	}
}

// hasHeir reports whether another member could vote in this node's place, now or as
// soon as the log has it: whoever is alive and has just joined counts.
func (n *Part) hasHeir() bool {
	heir := n.view.EligibleVoters(n.view.ID()) > 0
	n.view.Table().Each(func(row member.Row) bool {
		m, known := n.view.Ledger().Member(row.ID)
		heir = heir || row.ID != n.view.ID() && row.Living() && (!known || m.State != ledger.Up)
		return !heir
	})
	return heir
}

// onlyMember refuses to let the only member that could vote go.
func (n *Part) onlyMember() *core.Fault {
	return core.Faultf(core.CodeNo, "this node is the last voter, and no other member could vote: if it left, the cluster's log would be lost").
		WithHint("to keep the cluster, let another machine join first; to give it up, stop the node and move its data directory away")
}

// Serve does nothing: a node that is bound to leave goes on without its client, so
// Advance is what takes the next step.
func (*leaving) Serve() core.Instant { return core.Never }

// Cancelled has the node stay, unless it is too late for that.
func (l *leaving) Cancelled() {
	n := l.n
	if l.bound {
		return
	}
	n.leaving = nil
	n.host.ReportLoad()
	if l.gave {
		n.regainVote(l.vote)
	}
}

// regainVote has the log say of this node's vote what it said before, however long
// that takes.
func (n *Part) regainVote(v ledger.Vote) {
	n.proposeVote(v, func(a commit.Result) {
		if a.Unanswered != nil {
			n.regainVote(v)
		}
	})
}

func (n *Part) proposeVote(v ledger.Vote, done func(commit.Result)) {
	n.commit.Propose(&wire.Command{Body: &wire.Command_SetVote{SetVote: &wire.SetVote{Node: uint64(n.view.ID()), Vote: uint32(v)}}}, done)
}

// advanceLeave takes the next step of leaving once the last one is done.
func (n *Part) advanceLeave() {
	l := n.leaving
	for l.done(n) {
		l.phase, l.asked = l.phase+1, 0
	}
	switch phase := l.phase; {
	case phase == leaveGone:
		n.finishLeave()
	case l.asked != 0 && n.view.Now() < l.asked.Add(askAgain):
	case phase == leaveTelling && l.asked == 0:
		l.asked = n.view.Now()
		n.host.AnnounceLeave()
	case l.bound:
		l.asked = n.view.Now()
		l.ask(n)
	case phase > leaveDraining:
		l.asked = n.view.Now()
		n.commit.Confirm(func(res commit.ReadIndex) {
			if res.OK && n.leaving == l && l.phase == phase {
				l.ask(n)
			}
		})
	}
}

// ask asks for what the present phase waits for.
func (l *leaving) ask(n *Part) {
	switch l.phase {
	case leaveYielding:
		// This comes before the log says that the node left: from then on the others do
		// not hear it, and where its vote counts for a majority, as of two or of three of
		// which one is dead, nothing could be agreed again.
		l.gave = true
		n.proposeVote(ledger.VoteNever, func(commit.Result) {})
	case leaveDeposing:
		n.host.HandOver(n.Successor(n.view.ID()))
	case leaveAgreeing:
		l.bound = true
		n.proposeSelfDown(l.ID, ledger.Left, func(a commit.Result) { l.left = l.left || a.Unanswered == nil && a.Verdict == nil })
	}
}

// done reports whether the present phase has what it waits for.
func (l *leaving) done(n *Part) bool {
	switch l.phase {
	case leaveDraining:
		return !n.host.HasAttempts()
	case leaveYielding:
		return !n.view.Votes()
	case leaveDeposing:
		return !n.view.Log().Leading()
	case leaveAgreeing:
		// The entry itself may never come: whoever has left gets no more of the log.
		return l.left
	case leaveShrinking:
		return n.view.Log().Role(n.view.Self().Raft) == "member"
	case leaveTelling:
		return n.left
	}
	return false
}

// finishLeave answers, puts the data directory aside and stops.
func (n *Part) finishLeave() {
	n.clients.Reply(n.leaving.ID, nil)
	n.host.SetAside()
	n.host.Stop()
}

// Leave is answered by an empty Last when the node has left; Stop follows.
type Leave struct{ request }
