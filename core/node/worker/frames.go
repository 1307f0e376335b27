package worker

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// handleFrame handles a frame of a peer with a member's certificate.
func (w *Worker) handleFrame(f node.Frame) {
	l, from := &w.link, peer{f.Peer, f.From, f.Key}
	seed := slices.Contains(l.seeds, from.addr)
	e, err := wire.DecodeEnvelope(f.Data)
	if err != nil {
		return
	}
	if st := e.GetWorkerStatus(); st != nil && e.Epoch == w.identity.Epoch {
		w.handleWitness(from, st)
	}
	believed := from == l.leader || l.find(from) != nil || seed && (!w.joined() || w.leaderless() >= abandonAfter)
	if !believed || !w.acceptsEpoch(core.Epoch(e.Epoch)) {
		return
	}
	switch body := e.Body.(type) {
	case *wire.Envelope_WorkerStatus:
		if body.WorkerStatus.Term == 0 {
			w.handleRedirect(from, body.WorkerStatus.Leader)
		} else {
			w.handleStatus(from, e.Epoch, body.WorkerStatus)
		}
	case *wire.Envelope_Refusal:
		w.handleRefusal(body.Refusal)
	default:
		if from.id == l.leader.id && e.Epoch == w.identity.Epoch {
			l.heard = w.now // on a thin link, the answer to a heartbeat may wait behind many orders
			w.handleOrder(e)
		}
	}
}

// acceptsEpoch reports whether the worker listens to a member of this epoch.
func (w *Worker) acceptsEpoch(theirs core.Epoch) bool {
	ours := core.Epoch(w.identity.Epoch)
	if theirs == ours || !w.joined() {
		return true
	}
	if theirs.Number() < ours.Number() && !w.connected() {
		w.link.refusal = core.Faultf(core.CodeBadInput, "this worker is in epoch %v, but a member answers from epoch %v", ours, theirs).
			WithHint("hb join --new-machine --replace TOKEN HOST makes it a new worker")
	}
	return theirs.Number() >= ours.Number() && w.leaderless() >= abandonAfter && w.work.synced == w.work.written
}

// handleRedirect takes the answer of a member that does not lead.
func (w *Worker) handleRedirect(from peer, leader *wire.Contact) {
	l := &w.link
	if from.id == l.leader.id {
		w.dropLeader()
		l.hinted = false
	}
	if leader == nil {
		l.pending = 0
	}
	if leader == nil || l.hinted || core.NodeID(leader.Node) == l.leader.id && l.peerOf(leader).addr == l.leader.addr {
		return
	}
	w.setMembers(append(slices.DeleteFunc(slices.Clone(l.members), func(c *wire.Contact) bool { return c.Node == leader.Node }), leader))
	l.hinted = true // members that name each other must not keep the worker busy
	w.sendHello(l.peerOf(leader))
}

// handleStatus takes the answer of a leader.
func (w *Worker) handleStatus(from peer, epoch uint64, st *wire.WorkerStatus) {
	l := &w.link
	if w.connected() && st.Term < l.status.Term {
		return
	}
	fresh := from != l.leader || st.Term != l.status.GetTerm()
	cameUp := st.Up && !l.status.GetUp()
	if st.Drained && !l.status.GetDrained() {
		w.logf(false, "this worker is drained, and gets no new tasks until hb resume")
	}
	w.noteAnswer(from)
	l.status, l.refusal = st, nil
	if st.Pool != "" {
		l.roster = st
		w.setMembers(st.Members)
	}
	if st.Pool != "" || fresh {
		w.saveCluster(epoch)
	}
	if w.poll.leader != 0 && w.poll.leader != from.id && w.poll.unanswered {
		w.poll = poll{}
		w.trustVoters() // most witnesses have gone for good
	}
	if fresh && st.Revision != w.profile.revision {
		w.helloSoon()
	}
	if fresh || cameUp {
		w.work.StepRunner(runner.NewLeader{})
	}
	if st.Rejected != "" {
		w.logChange(true, "this worker gets no tasks: "+st.Rejected)
	} else if fresh {
		w.logChange(false, fmt.Sprintf("worker of cluster %s in pool %s; %s leads", w.identity.ClusterName, l.roster.GetPool(), w.leaderName()))
	}
}

// saveCluster writes the epoch and the voters to the disk if they have changed.
func (w *Worker) saveCluster(epoch uint64) {
	voters := votersOf(w.link.roster.GetMembers())
	restored := w.joined() && epoch != w.identity.Epoch
	if w.joined() && !restored && sameContacts(voters, w.identity.Worker.Voters) && len(w.identity.Worker.Witnesses) > 0 {
		return
	}
	w.save(func(id *wire.Identity) {
		id.Cluster, id.ClusterName, id.Epoch, id.Worker.Voters = w.opts.Cluster[:], w.link.roster.GetClusterName(), epoch, voters
		if restored || len(id.Worker.Witnesses) == 0 {
			id.Worker.Witnesses = voters
		}
		if restored {
			id.Worker.Void = max(id.Worker.Void, uint64(w.work.runner.LastGrant()))
		}
	})
	if !sameContacts(voters, w.identity.Worker.Witnesses) {
		w.schedulePoll(pollSoon)
	}
	if restored {
		w.logf(true, "the cluster was restored or recovered, to epoch %v: this worker ends its earlier tasks", core.Epoch(epoch))
		w.newRunner(nil, w.instance)
	}
}

func (w *Worker) handleRefusal(r *wire.Refusal) {
	f := &core.Fault{Code: core.CodeBadInput, Message: r.Reason, Hint: r.Hint}
	if r.Forgotten {
		f.Cause = core.CauseForgotten
	}
	switch {
	case r.Final && w.end.goodbye == directory.Left:
		w.hasLeft()
	case r.Forgotten, r.Start == uint32(w.instance):
		w.expel(f)
	case w.opts.CanRejoin && w.leaderless() >= abandonAfter:
		w.end.fault = core.Faultf(core.CodeBadInput, "the cluster does not know this worker").WithCause(core.CauseStranded)
	case !w.connected():
		w.link.refusal = f
	}
}

// handleOrder handles the frames that only the leader may send.
func (w *Worker) handleOrder(e *wire.Envelope) {
	switch body := e.Body.(type) {
	case *wire.Envelope_Grant:
		w.handleGrant(body.Grant, e.Secrets)
	case *wire.Envelope_Kill:
		w.work.HandleKill(body.Kill)
	case *wire.Envelope_DoneAck:
		w.work.StepRunner(runner.Acked{Fence: core.Fence(body.DoneAck.Fence)})
	case *wire.Envelope_LeaseGiven:
		w.work.HandleLeaseGiven(body.LeaseGiven)
	case *wire.Envelope_WorkerCall:
		w.handleCall(body.WorkerCall)
	case *wire.Envelope_WorkerAnswer:
		w.handleAnswer(body.WorkerAnswer)
	}
}
