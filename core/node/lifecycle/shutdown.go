package lifecycle

import (
	"time"

	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

const (
	// stopTimeout is how long a shutdown may take if it waits for no tasks.
	stopTimeout = 8 * time.Second
	// stopTasksTimeout is how long it may take if it does.
	stopTasksTimeout = runner.StopAfter + 5*time.Second
	// goodbyeRetry is the shortest time between two proposals of the goodbye.
	goodbyeRetry = 100 * time.Millisecond
	// leaderlessTimeout is for how long after it last heard a leader a stopping node waits
	// for a new one. It waits longer, up to its deadline, for an election in which it has voted.
	leaderlessTimeout = 1500 * time.Millisecond
)

// Shutdown begins an orderly stop, which ends with Host.Stop. With restart, the node's
// tasks keep running. Only the first call has an effect.
func (p *Part) Shutdown(restart bool) {
	if p.stopping {
		return
	}
	p.stopping, p.restart, p.stopDeadline = true, restart, p.view.Now().Add(stopTimeout)
	p.stepAsideDue = 0
	p.StepAside()
	if !restart && p.host.TasksBusy() {
		p.stopDeadline = p.view.Now().Add(stopTasksTimeout)
	}
	p.host.StopTasks(restart)
}

// Stopping reports whether this node is shutting down.
func (p *Part) Stopping() bool { return p.stopping }

// advanceShutdown stops the node once the goodbye, the tasks and the disk are done, or the
// deadline has passed.
func (p *Part) advanceShutdown() {
	if p.leaving != nil && p.leaving.answered && p.view.Now() < p.stopDeadline {
		return // the leave stops the node
	}
	p.proposeGoodbye()
	busy := !p.restart && p.host.TasksBusy()
	unsynced := p.view.Log().Unsynced() || p.host.TasksUnsynced()
	if p.goodbyeDone() && !busy && !unsynced || p.view.Now() >= p.stopDeadline {
		p.host.Stop()
	}
}

// proposeGoodbye proposes that this instance of the node is down, unless it still leads.
// It repeats the proposal, because no member accepts commands during a change of leader.
func (p *Part) proposeGoodbye() {
	if p.goodbyeDone() || p.view.Log().Leading() || p.goodbyeInFlight || p.goodbyeSent != 0 && p.view.Now() < p.goodbyeSent.Add(goodbyeRetry) {
		return
	}
	p.goodbyeSent, p.goodbyeInFlight = p.view.Now(), true
	reason := ledger.Shutdown
	if p.restart {
		reason = ledger.Restart
	}
	p.commit.Propose(p.selfDown(0, reason), func(commit.Result) { p.goodbyeInFlight = false })
}

// goodbyeDone reports whether the node may stop as far as the other members are concerned:
// it no longer leads and the ledger no longer lists it as up, or there is no leader to tell.
func (p *Part) goodbyeDone() bool {
	if !p.view.Self().Joined || p.singleVoter() && p.view.Votes() {
		return true
	}
	leaderless := p.view.Leader().ID == 0 && p.view.Now() >= p.view.LastLeader().Heard.Add(leaderlessTimeout)
	if leaderless && !p.view.Log().AwaitsVotes() {
		return true
	}
	return !p.view.Log().Leading() && !p.view.IsUp()
}

// selfDown returns the command that says that this instance of the node is down or has left, so that the
// cluster does not wait for its tasks. Client is the request that caused it, or 0.
func (p *Part) selfDown(client uint64, reason string) *wire.Command {
	return p.commit.WithUser(client, &wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{
		Ids: []uint64{uint64(p.view.ID())}, Instances: []uint32{uint32(p.view.Self().Instance)}, Reason: reason,
	}}})
}

// singleVoter reports whether the cluster has at most one voter.
func (p *Part) singleVoter() bool { return len(p.view.Log().Voters()) <= 1 }
