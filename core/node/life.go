package node

import (
	"time"

	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/node/commit"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// life is how this node ends: by SIGTERM, which keeps its membership, or by
// leaving, which does not.
type life struct {
	stopping bool
	restart  bool         // it will be back, and its tasks go on
	until    core.Instant // when to stop at the latest
	leaving  *leaving     // nil: it is not
	asked    core.Instant // when it last had the log say that it ends
	telling  bool         // that is on its way
	stopped  bool
}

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

// stop ends the node; nothing is done any more.
func (n *Node) stop(f *core.Fault) {
	if n.life.stopped {
		return
	}
	n.life.stopped = true
	n.flushHeadlines()
	n.put(Stop{Fault: f})
}

// shutdown begins an orderly stop.
func (n *Node) shutdown(restart bool) {
	if n.life.stopping {
		return
	}
	n.life.stopping, n.life.restart, n.life.until = true, restart, n.now.Add(handOver)
	n.stepping = 0
	n.stepAside()
	if restart {
		n.work.StepRunner(runner.Parting{})
	} else {
		if n.work.Busy() {
			n.life.until = n.now.Add(longest)
		}
		n.work.StepRunner(runner.Stopping{})
	}
}

// proposeSelfDown has the log say that this run of this node is no member any
// more, so that nobody waits for its tasks; a client may have asked for that.
func (n *Node) proposeSelfDown(client uint64, reason string, done func(commit.Result)) {
	n.commit.Propose(n.commit.WithUser(client, &wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{
		Ids: []uint64{uint64(n.self.ID)}, Instances: []uint32{uint32(n.self.Instance)}, Reason: reason,
	}}}), done)
}

// handOver asks for another leader; an engine that does not lead ignores it.
func (n *Node) handOver(to core.RaftID) { n.replogStep(replog.Transfer{To: to}) }

// alone says whether nobody else could lead.
func (n *Node) alone() bool { return len(n.replog.Voters()) <= 1 }

// advanceLife goes on with what stopping or leaving waits for.
func (n *Node) advanceLife() {
	if n.life.leaving != nil {
		n.advanceLeave()
	}
	if !n.life.stopping || n.life.stopped {
		return
	}
	n.sayGoodbye()
	tasks := !n.life.restart && n.work.Busy()
	if n.othersKnow() && !tasks && !n.replog.Unsynced() || n.now >= n.life.until {
		n.stop(nil)
	}
}

// sayGoodbye has the log say that this run of the node ends, again and again:
// in the middle of a change of leader nobody takes a command.
func (n *Node) sayGoodbye() {
	if n.othersKnow() || n.replog.Leading() || n.life.telling || n.life.asked != 0 && n.now < n.life.asked.Add(goodbyeAgain) {
		return
	}
	n.life.asked, n.life.telling = n.now, true
	reason := reasonShutdown
	if n.life.restart {
		reason = reasonRestart
	}
	n.proposeSelfDown(0, reason, func(commit.Result) { n.life.telling = false })
}

// othersKnow says that nobody will miss this node: another leads and has it in
// the log, or there is nobody to tell.
func (n *Node) othersKnow() bool {
	if !n.self.Joined || n.alone() && n.view.Votes() {
		return true
	}
	lost := n.leader().ID == 0 && n.now >= n.lastLeader.Heard.Add(leaderlessLimit)
	return lost || !n.replog.Leading() && !n.view.IsUp()
}

// nextLife is when advanceLife has something to do.
func (n *Node) nextLife() core.Instant {
	next := core.Never
	if n.life.stopping {
		next = core.Earlier(n.life.until, n.now.Add(goodbyeAgain))
	}
	if l := n.life.leaving; l != nil && l.asked != 0 {
		next = core.Earlier(next, l.asked.Add(askAgain))
	}
	return next
}
