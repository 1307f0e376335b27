package node

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/membership"
	"hb/core/membership/discover"
	"hb/core/node/tasks"
	"hb/core/node/workers"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// Step tells the node of one event. The effects are valid until the next Step.
// After Stop nothing follows any more.
func (n *Node) Step(now core.Instant, ev Event) []Effect {
	switch {
	case n.self.Started != 0:
		n.effects = n.effects[:0]
	case n.stopped: // what its disk holds is nothing to begin with
		n.self.Started = now
	default:
		if n.waking.until != 0 {
			n.effects = n.effects[:0]
		}
		if at, is := ev.(Clock); is { // what begins has a time already
			n.now = now
			n.setClock(at.Offset)
		}
		if n.waking.old.IsValid() && !n.wake(now, ev) {
			return n.effects
		}
		n.begin(now)
		for _, held := range n.waking.held {
			n.outer(held)
			n.settle()
		}
		if n.waking.old.IsValid() {
			n.waking, ev = waking{}, Tick{}
		}
	}
	if n.stopped {
		return n.effects
	}
	due := min(n.membership.Next(), n.discovery.Next(), n.replog.Next())
	late := due > n.now && due <= now
	if n.now = max(n.now, now); late {
		n.opts.Overload.Observe(now, due)
	}
	n.trackOutages() // before a thawed leader judges anybody
	// No leader calls a member down sooner than that.
	if late && now.Sub(due) > max(2*n.self.Period, time.Second) {
		n.work.Resumed()
		n.voters.thaw.until = now.Add(thawTime)
	}
	n.outer(ev)
	n.settle()
	return n.effects
}

// begin is the first step: every machine sees the time, and the log hands over
// what was committed.
func (n *Node) begin(now core.Instant) {
	n.now, n.self.Started = now, now
	n.clients.Tickets().Offset(uint64(now))
	n.keys.Start()
	if n.self.Joined { // whoever meant another cluster should see it at once
		what := "member of"
		if n.self.Instance == 1 {
			what = "founded"
		}
		n.log(false, fmt.Sprintf("%s cluster %s (%s)", what, n.self.ClusterName, n.self.Cluster))
	}
	n.status.Start()
	n.replogStep(replog.Tick{})
	n.barForgotten()
	for _, m := range n.ledger.Directory().Members() {
		n.agreedChanged(m)
	}
	n.memberships.Do(now, membership.Tick{})
	n.discover(discover.Tick{})
	n.work.StepRunner(runner.Tick{})
}

// outer hands an event on to the machine it concerns.
func (n *Node) outer(ev Event) {
	switch ev := ev.(type) {
	case Tick:
		n.work.ContinueDispatcher()
		n.clients.ServeReport()
	case Datagram:
		if ev.Arrived != 0 {
			n.opts.Overload.ObserveBacklog(n.now, n.now.Sub(ev.Arrived))
		}
		n.datagram(ev)
	case Frame:
		n.frame(ev)
	case WorkerFrame:
		if err := n.workers.HandleFrame(workers.Peer{ID: ev.Peer, Key: ev.Key, Conn: ev.From}, ev.Data); err != nil {
			n.countRefused(err)
		}
	case Knocked:
		to, _ := n.view.Addr(ev.Peer)
		n.fromTheGrave(ev.Peer, to)
	case StreamLost:
		n.streamLost(ev)
	case Dialled:
		n.paths.Dialled(ev.To)
		n.discover(discover.Connected{Addr: ev.To})
	case Undialled:
		n.paths.Undialled(ev.To, ev.Call)
	case Calling:
		n.paths.Calling(ev.To)
	case Stalled:
		n.paths.Trouble(ev.To, ev.Via, false)
	case Backlogged:
		n.backlogged(ev)
	case Unreachable:
		n.datagramRefused(ev.To)
	case Seeds:
		n.discover(discover.Seeds{Addrs: ev.Addrs})
	case Clock:
		n.setClock(ev.Offset)
	case Measured:
		n.opts.Overload.SetMachines(n.clusterSize())
		n.opts.Overload.ObserveQueue(n.now, ev.Waiting)
		n.work.Measured(ev.Load)
	case Asked:
		n.asked(ev)
	case Gone:
		n.clients.Cancel(ev.ID)
	case Taken:
		n.tasks.OutputTaken(ev.ID, ev.Weight)
		n.status.LogTaken(ev.ID, ev.Weight)
	case Closing:
		n.work.CloseSlots()
	case Shutdown:
		n.lifecycle.Shutdown(ev.Restart)
	case Reconfigured:
		n.self.Offer = ev.Offer
		n.work.Reconfigured(ev.Slots)
	case Unfit:
		n.fitness.SetObstacle(ev.Why)
	case Warned:
		n.warnings.Set(ev.List)
	default:
		n.outerDisk(ev)
	}
}

// outerDisk takes what comes from the disk and from processes.
func (n *Node) outerDisk(ev Event) {
	switch ev := ev.(type) {
	case Synced:
		n.fitness.Synced(ev.Seq)
		n.replogStep(replog.Synced{Seq: ev.Seq})
	case SnapshotSaved:
		n.snapshotSaved(ev)
	case SnapshotDecoded:
		n.snapshotDecoded(ev)
	case Recalled:
		n.tasks.HandleRecalled(tasks.Recalled(ev))
	case IdentitySaved:
		n.identitySaved()
	case DiskFailed:
		n.stop(core.Faultf(core.CodeIO, "this node cannot write to its disk: %v", ev.Err))
	case Journaled:
		n.work.StepRunner(runner.Journaled{Seq: ev.Seq})
	case RunnerAnswer:
		if o, is := ev.Body.(*wire.FromRunner_Output); is {
			n.tasks.OutputRead(o.Output)
		} else {
			n.work.StepRunner(runner.Answer(ev))
		}
	case DiskMeasured:
		n.work.StepRunner(runner.DiskMeasured(ev))
	case FilesFetched:
		n.work.StepRunner(runner.Fetched(ev))
	case ResultsSent:
		n.work.StepRunner(runner.ResultsSent(ev))
	case Orphaned:
		n.work.StepRunner(runner.Orphaned{})
	default:
		panic(fmt.Sprintf("node: no way to take %T", ev))
	}
}

// settle runs after every event, and lets everything go on that is due. The order of the
// calls is behaviour: scripts/soak same shows whether a change of it matters.
func (n *Node) settle() {
	n.keepClocks() // before the timetable fires by them
	n.tickParts()
	n.leaderChanged() // a tick may have ended an election

	n.tellVoters()
	n.noteAlone()
	n.presence.Advance()
	n.fitness.Advance()
	n.warnings.Advance()
	n.status.Advance()
	n.tellPeers() // after fitness, whose verdicts it passes on
	n.agree()
	n.askForLead()
	n.workers.Advance()
	n.work.AdvanceOffer()
	n.paths.AdvanceWatches()
	n.paths.CheckStreams(n.locks.RenewalInterval())
	n.work.AdvanceLoad()
	n.commit.Advance()
	n.clients.Advance() // after commit, whose callbacks begin and end waits
	n.admission.Advance()
	n.lifecycle.StepAside()
	n.keys.Advance()
	n.stopIfStartEnded()
	n.lifecycle.Advance()
	n.follow() // after all that may begin to wait for the log

	n.keepClocks()   // this node may have come to lead, and Flush waits for the clocks then
	n.commit.Flush() // after all that proposes, so that one step makes one batch
	n.membership.SetLog(wire.LogHint{Commit: n.replog.Commit(), Leader: n.leader().ID, Term: n.hintTerm()})
	n.membership.SetLoad(n.work.Load(), n.ledger.Applied())
	n.giveNotice() // after SetLog, whose hint the notice carries
	n.tasks.Archive()
}

// tickParts ticks the machines that are due.
func (n *Node) tickParts() {
	if n.now >= n.membership.Next() {
		n.memberships.Do(n.now, membership.Tick{})
	}
	n.probe.Advance()
	if n.now >= n.discovery.Next() {
		n.discover(discover.Tick{})
	}
	n.paths.Advance()
	if n.now >= n.replog.Next() {
		n.replogStep(replog.Tick{})
	}
	n.work.AdvanceDispatcher()
	n.tasks.Advance()
	n.locks.Advance()
	n.turns.Advance()
	n.work.AdvanceRunner()
}

// Next is when Step must be called at the latest.
func (n *Node) Next() core.Instant {
	if n.waking.until != 0 {
		return n.waking.until
	}
	next := core.Never
	for _, t := range [...]core.Instant{
		n.membership.Next(), n.probe.Next(), n.discovery.Next(), n.paths.Next(), n.replog.Next(), n.work.Next(), n.tasks.Next(), n.locks.Next(), n.turns.Next(),
		n.commit.Next(), n.clients.Next(), n.lifecycle.Next(), n.nextAgree(), n.workers.Next(),
		n.keys.Next(), n.nextClocks(), n.admission.Next(), n.fitness.Next(), n.voters.review, n.status.Next(), n.notices.Next(), n.presence.Next(),
		n.warnings.Next(),
	} {
		next = core.Earlier(next, t)
	}
	return next
}

// nextAgree is when the leader compares table and directory again.
func (n *Node) nextAgree() core.Instant {
	if !n.leading || n.agreement.flying > 0 {
		return core.Never
	}
	return n.agreement.look
}

// noteAlone tells discovery when this node, a member, hears nobody.
func (n *Node) noteAlone() {
	deaf := n.membership.Isolated() || n.knowsNobody()
	alone := n.self.Joined && (deaf || min(n.view.Leaderless(), n.now.Sub(n.joining.welcomed)) >= lostAfter)
	among := 0
	if alone && !deaf {
		among = n.membership.Table().Living()
	}
	if alone != n.joining.alone || among != n.joining.among {
		n.joining.alone, n.joining.among = alone, among
		n.discover(discover.Alone{Yes: alone, Among: among})
	}
}

// lostAfter is how long a member may know no leader before it looks for others
// than those it hears: if all have moved, the voters may live in groups that do
// not know each other's addresses.
const lostAfter = 5 * time.Second

// knowsNobody says that this member takes everybody else for dead, or that it
// lost its log and all addresses with it: it must look for the others as if it
// were new.
func (n *Node) knowsNobody() bool {
	return n.membership.Table().Living() == 1 && !n.replog.Leading() && (n.membership.Table().Len() > 1 || n.ledger.Applied() == 0)
}

// follow has a member that is no voter keep up closely while somebody waits, or
// while the log may say any moment that somebody is up who has not been heard.
func (n *Node) follow() {
	want := n.commit.NeedsLog() || len(n.unmet) > 0 || n.lifecycle.Leaving() || n.clients.NeedsLog() || n.locks.NeedsLog()
	if want != n.following {
		n.following = want
		n.replogStep(replog.Follow{On: want})
	}
}

// hintTerm is the term in which the leader that heartbeats name leads.
func (n *Node) hintTerm() uint64 {
	if leader := n.leader(); leader.ID != 0 {
		return leader.Term
	}
	return 0
}

// stop ends the node; nothing is done any more.
func (n *Node) stop(f *core.Fault) {
	if n.stopped {
		return
	}
	n.stopped = true
	n.status.Flush()
	n.put(Stop{Fault: f})
}
