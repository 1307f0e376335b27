package lifecycle

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/membership/member"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// leaveRetry is how long a phase of a leave waits before it repeats its action.
	leaveRetry = time.Second
	// removalLimit bounds the wait for Raft to remove a node that has left. A node that was promoted
	// just before it left never sees its removal, because it receives no more entries.
	removalLimit = 10 * time.Second
)

// Leave asks this node to leave its cluster permanently. The answer is nil once it has
// left, and the node then stops.
type Leave struct {
	request
	// Caller is the attempt from which the request comes, or 0. Only a member can report its result.
	// So the answer comes when nothing else is left to wait for, and the node leaves when that attempt
	// has ended, or the node is stopped.
	Caller core.Fence
	// Confirm makes the node answer TasksEnded first, and go on only after a ConfirmLeave. The client
	// passes the node's results on meanwhile.
	Confirm bool
	// Force lets the node leave although that may lose the results of Caller.
	Force bool
}

// CheckCaller refuses a leave from a task with this spec, which may be nil, if the task has asked for
// its files or for copies of its results. Those come after the answer, when the leave can no longer fail.
func (q Leave) CheckCaller(spec *wire.Spec) *core.Fault {
	wantsCopies := spec.GetReplicate() || spec.GetFetch() != nil
	if q.Force || !wantsCopies {
		return nil
	}
	return core.Faultf(core.CodeNo, "the results of the task that runs hb leave could be lost with this machine").
		WithHint("run hb leave in a task without --replicate and --fetch, or add --force")
}

// TasksEnded says that a Leave waits for no more tasks.
type TasksEnded struct{}

// ConfirmLeave lets a Leave go on that has answered TasksEnded. The answer is nil.
type ConfirmLeave struct{ request }

// ResultsRead tells the node that it is sending files of an attempt, which delays a Leave by
// a few seconds. The answer is nil.
type ResultsRead struct{ request }

// A departure is a Leave in progress.
//
// If the client goes away before the node has proposed that it has left, the node stays.
// Until then it therefore acts only right after a quorum has answered: a proposal sent to
// a leader that is cut off might be committed long after the client gave up.
type departure struct {
	requests.Pending
	part        *Part
	phase       leavePhase
	caller      core.Fence     // see Leave
	unconfirmed bool           // see Leave.Confirm
	answered    bool           // the caller has its answer, so the leave goes on without a client
	left        *wire.Command  // says that the node has left, and who asked for that
	began       core.Instant   // of the phase
	asked       core.Instant   // when the action of the phase was last tried, or 0
	oldVote     directory.Vote // the node's vote setting before the leave
	yielded     bool           // the node has proposed to give up its vote
	irrevocable bool           // the node has proposed that it has left
	committed   bool           // that proposal is known to be committed
}

// A leavePhase is what a leaving node waits for.
type leavePhase int

const (
	leaveDraining   leavePhase = iota // its tasks have ended, and their results are no longer being read
	leaveConfirming                   // its client has passed its results on
	leaveYielding                     // it no longer votes
	leaveDeposing                     // it no longer leads
	leaveAnswered                     // the task that asked for the leave has ended
	leaveCommitting                   // the log says that it has left
	leaveShrinking                    // Raft has removed it; with an older epoch or hb, it may vote until then
	leaveAnnouncing                   // gossip has spread the news
	leaveDone
)

// leave begins a departure, or refuses it.
func (p *Part) leave(id uint64, q Leave) {
	caller, _ := p.view.Ledger().OpenGrant(q.Caller)
	switch refusal := q.CheckCaller(caller.GetSpec()); {
	case refusal != nil:
		p.clients.Reply(id, refusal)
	case !p.view.Self().Joined:
		p.clients.Reply(id, core.Faultf(core.CodeNo, "this node is not in a cluster"))
	case p.leaving != nil:
		p.clients.Reply(id, core.Faultf(core.CodeBusy, "this node is already leaving"))
	case p.view.Votes() && p.singleVoter() && !p.hasReplacement():
		p.clients.Reply(id, p.lastVoterFault())
	default:
		m, _ := p.view.Ledger().Directory().Member(p.view.ID())
		p.leaving = &departure{Pending: requests.Pending{ID: id}, part: p, oldVote: directory.Vote(m.GetVote())}
		p.leaving.caller, p.leaving.left = q.Caller, p.selfDown(id, directory.Left)
		p.leaving.unconfirmed = q.Confirm
		p.clients.Wait(p.leaving)
		p.host.ReportLoad()
	}
}

func (p *Part) confirmLeave(id uint64) {
	if l := p.leaving; l != nil && l.phase == leaveConfirming {
		l.unconfirmed = false
	}
	p.clients.Reply(id, nil)
}

// hasReplacement reports whether another member could vote in this node's place. A living
// member that the ledger does not list as up yet counts, because it soon will be.
func (p *Part) hasReplacement() bool {
	found := p.view.EligibleVoters(p.view.ID()) > 0
	p.view.Table().Each(func(row member.Row) bool {
		m, known := p.view.Ledger().Directory().Member(row.ID)
		found = found || row.ID != p.view.ID() && row.Living() && (!known || m.State != directory.Up)
		return !found
	})
	return found
}

// lastVoterFault returns the refusal for the last member that could vote.
func (p *Part) lastVoterFault() *core.Fault {
	return core.Faultf(core.CodeNo, "this node is the last voter, and no other member could vote: if it left, the cluster's log would be lost").
		WithHint("to keep the cluster, let another machine join first; to give it up, stop the node and move its data directory away")
}

// Leaving reports whether this node is leaving its cluster.
func (p *Part) Leaving() bool { return p.leaving != nil }

// Serve does nothing. Advance drives the departure, which may outlive its client.
func (*departure) Serve() core.Instant { return core.Never }

// Cancelled undoes the departure, unless it is irrevocable.
func (l *departure) Cancelled() {
	p := l.part
	if l.irrevocable || l.answered {
		return
	}
	p.leaving = nil
	p.host.ReportLoad()
	if l.yielded {
		p.restoreVote(l.oldVote)
	}
}

// restoreVote proposes the vote setting v until a leader answers.
func (p *Part) restoreVote(v directory.Vote) {
	p.proposeVote(v, func(r commit.Result) {
		if r.Unanswered != nil {
			p.restoreVote(v)
		}
	})
}

// proposeVote proposes v as this node's vote setting.
func (p *Part) proposeVote(v directory.Vote, done func(commit.Result)) {
	p.commit.Propose(&wire.Command{Body: &wire.Command_SetVote{SetVote: &wire.SetVote{Node: uint64(p.view.ID()), Vote: uint32(v)}}}, done)
}

// advanceLeave skips the phases that are done, and tries the action of the current one if
// that is due.
func (p *Part) advanceLeave() {
	l := p.leaving
	for l.done() {
		l.phase, l.began, l.asked = l.phase+1, p.view.Now(), 0
		if l.phase == leaveConfirming && l.unconfirmed {
			p.clients.Stream(l.ID, TasksEnded{})
		}
	}
	switch phase := l.phase; {
	case phase == leaveDone:
		p.finishLeave()
	case l.asked != 0 && p.view.Now() < l.asked.Add(leaveRetry):
	case phase == leaveAnnouncing && l.asked == 0:
		l.asked = p.view.Now()
		p.host.AnnounceLeave()
	case l.irrevocable:
		l.asked = p.view.Now()
		l.ask()
	case phase > leaveDraining:
		l.asked = p.view.Now()
		p.commit.Confirm(func(res commit.ReadIndex) {
			if res.OK && p.leaving == l && l.phase == phase {
				l.ask()
			}
		})
	}
}

// ask performs the action of the current phase, if it has one.
func (l *departure) ask() {
	p := l.part
	switch l.phase {
	case leaveYielding:
		// The vote must go first, because the others ignore a member that has left. If
		// they needed its vote for a majority, as with two voters, or three of which one
		// is dead, they could never commit again.
		l.yielded = true
		p.proposeVote(directory.VoteNever, func(commit.Result) {})
	case leaveDeposing:
		p.host.HandOver(p.Successor(p.view.ID()))
	case leaveAnswered:
		l.answered = true
		p.clients.Reply(l.ID, nil)
	case leaveCommitting:
		l.irrevocable = true
		p.commit.Propose(proto.CloneOf(l.left), func(r commit.Result) { l.committed = l.committed || r.Unanswered == nil && r.Verdict == nil })
	}
}

// done reports whether the current phase is complete.
func (l *departure) done() bool {
	p := l.part
	switch l.phase {
	case leaveDraining:
		return p.view.Now() >= p.host.NeededUntil() || p.host.HoldsOnly(l.caller)
	case leaveAnswered:
		return l.caller == 0 || l.answered && p.stopping || p.view.Now() >= p.host.NeededUntil()
	case leaveConfirming:
		return !l.unconfirmed
	case leaveYielding:
		return !p.view.Votes()
	case leaveDeposing:
		return !p.view.Log().Leading()
	case leaveCommitting:
		// The ledger cannot be asked: a member that has left is sent no more entries.
		return l.committed
	case leaveShrinking:
		return p.view.Log().Role(p.view.Self().Raft) == "member" || p.view.Now() >= l.began.Add(removalLimit)
	case leaveAnnouncing:
		return p.leaveAnnounced
	}
	return false
}

// ConfirmLeft handles a voter's statement that this node is not a member. If the node has
// proposed that it has left, ConfirmLeft takes that as the leader's answer and returns true.
func (p *Part) ConfirmLeft() bool {
	if p.leaving == nil || !p.leaving.irrevocable {
		return false
	}
	p.leaving.committed = true
	return true
}

// LeaveAnnounced records that gossip has spread the news of Host.AnnounceLeave.
func (p *Part) LeaveAnnounced() { p.leaveAnnounced = true }

// finishLeave answers the client, sets the data directory aside and stops the node.
func (p *Part) finishLeave() {
	p.clients.Reply(p.leaving.ID, nil)
	p.host.SetAside()
	p.host.Stop()
}
