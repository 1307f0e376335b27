package lifecycle

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

const (
	// handOver is how long an orderly stop may take over leadership, and longest
	// how long over tasks, too.
	handOver = 8 * time.Second
	longest  = runner.StopAfter + 5*time.Second
	// goodbyeAgain is how often a stopping node repeats its goodbye, and
	// leaderlessLimit how long it waits for somebody to lead.
	goodbyeAgain    = 100 * time.Millisecond
	leaderlessLimit = 1500 * time.Millisecond
	// askAgain is how often a wish that nobody fulfilled is repeated.
	askAgain = time.Second
)

// Shutdown begins an orderly stop.
func (n *Part) Shutdown(restart bool) {
	if n.stopping {
		return
	}
	n.stopping, n.restart, n.until = true, restart, n.view.Now().Add(handOver)
	n.stepping = 0
	n.StepAside()
	if !restart && n.host.TasksBusy() {
		n.until = n.view.Now().Add(longest)
	}
	n.host.StopTasks(restart)
}

// proposeSelfDown has the log say that this run of this node is no member any
// more, so that nobody waits for its tasks; a client may have asked for that.
func (n *Part) proposeSelfDown(client uint64, reason string, done func(commit.Result)) {
	n.commit.Propose(n.commit.WithUser(client, &wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{
		Ids: []uint64{uint64(n.view.ID())}, Instances: []uint32{uint32(n.view.Self().Instance)}, Reason: reason,
	}}}), done)
}

// alone says whether nobody else could lead.
func (n *Part) alone() bool { return len(n.view.Log().Voters()) <= 1 }

// Advance goes on with what stopping or leaving waits for.
func (n *Part) Advance() {
	if n.leaving != nil {
		n.advanceLeave()
	}
	if !n.stopping || n.host.Stopped() {
		return
	}
	n.sayGoodbye()
	tasks := !n.restart && n.host.TasksBusy()
	if n.othersKnow() && !tasks && !n.view.Log().Unsynced() || n.view.Now() >= n.until {
		n.host.Stop()
	}
}

// sayGoodbye has the log say that this run of the node ends, again and again:
// in the middle of a change of leader nobody takes a command.
func (n *Part) sayGoodbye() {
	if n.othersKnow() || n.view.Log().Leading() || n.telling || n.asked != 0 && n.view.Now() < n.asked.Add(goodbyeAgain) {
		return
	}
	n.asked, n.telling = n.view.Now(), true
	reason := ledger.Shutdown
	if n.restart {
		reason = ledger.Restart
	}
	n.proposeSelfDown(0, reason, func(commit.Result) { n.telling = false })
}

// othersKnow says that nobody will miss this node: another leads and has it in
// the log, or there is nobody to tell.
func (n *Part) othersKnow() bool {
	if !n.view.Self().Joined || n.alone() && n.view.Votes() {
		return true
	}
	lost := n.view.Leader().ID == 0 && n.view.Now() >= n.view.LastLeader().Heard.Add(leaderlessLimit)
	return lost || !n.view.Log().Leading() && !n.view.IsUp()
}

// Next is when advanceLife has something to do.
func (n *Part) Next() core.Instant {
	next := n.nextStepAside()
	if n.stopping {
		next = min(next, n.until, n.view.Now().Add(goodbyeAgain))
	}
	if l := n.leaving; l != nil && l.asked != 0 {
		next = core.Earlier(next, l.asked.Add(askAgain))
	}
	return next
}
