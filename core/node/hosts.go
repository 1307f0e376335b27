package node

import (
	"net/netip"

	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/replog"
	"hb/core/links/health"
	"hb/core/machinekit/mark"
	"hb/core/membership"
	"hb/core/membership/member"
	"hb/core/node/status"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// This file implements the Host interface of each part. It is the only way from one
// part to another.

type commitHost struct{ n *Node }

func (h commitHost) StepLog(ev replog.Event) { h.n.replogStep(ev) }
func (h commitHost) NoQuorum() *core.Fault   { return h.n.status.NoQuorum() }

func (h commitHost) Diverged(leader core.NodeID, index uint64) {
	h.n.opts.Marks.Hit(mark.ReadContradicts)
	h.n.stopDiverged(leader, index)
}

func (h commitHost) MayPropose(from core.NodeID, c *wire.Command) bool {
	return h.n.has(from, commandRight(from, c))
}

func (h commitHost) LeaderOnly(c *wire.Command) bool {
	return commandRight(h.n.self.ID, c) == nobodys
}

func (h commitHost) Screen(c *wire.Command) {
	switch c.Body.(type) {
	case *wire.Command_Admit:
		h.n.admission.Screen(c)
	case *wire.Command_Forget:
		h.n.screenForget(c)
	default:
		if h.n.commit.Enqueue(c) {
			h.n.locks.Accepted(c)
		}
	}
}

func (h commitHost) WithGrants(commands []*wire.Command) []*wire.Command {
	return h.n.work.WithGrants(commands)
}

func (h commitHost) Raise() []*wire.Command { return raiseToOldest(h.n.view) }

func (h commitHost) Dropped(commands []*wire.Command) {
	for _, c := range commands {
		delete(h.n.voters.losing, core.NodeID(c.GetForget().GetNode()))
		h.n.locks.Settled(c)
	}
	h.n.work.StepDispatcher(dispatch.Dropped{Commands: commands})
}

func (h commitHost) SeeksRelay() bool {
	n := h.n
	leader := n.leader().ID
	row, known := n.membership.Table().Get(leader)
	return known && leader != n.self.ID && row.Living() && n.paths.Changing(leader)
}

type keysHost struct{ n *Node }

func (h keysHost) StartGrant(g *wire.Grant) { h.n.work.HandleGrant(g) }

func (h keysHost) HandOver(to core.RaftID) { h.n.replogStep(replog.Transfer{To: to}) }

func (h keysHost) FetchLog(from core.NodeID, commit uint64) {
	h.n.replogStep(replog.Heard{Node: from, Commit: commit})
}

type admissionHost struct{ n *Node }

func (h admissionHost) SaveCertificate(der []byte)        { h.n.put(SaveCertificate{Certificate: der}) }
func (h admissionHost) ShareUsedUp(pool, resource string) { h.n.status.ShareUsedUp(pool, resource) }

type probeHost struct{ n *Node }

func (h probeHost) Reach(ev membership.Reach) { h.n.memberships.Do(h.n.now, ev) }

func (h probeHost) SendDatagram(to netip.AddrPort, id core.NodeID, data []byte) {
	h.n.sendDatagram(to, id, false, data)
}

func (h probeHost) SendEcho(to netip.AddrPort, e *wire.Envelope) {
	h.n.envelope(SendFrame{To: to, Stranger: true}, e)
}

type valuesHost struct{ n *Node }

func (h valuesHost) Seal(c *wire.SetValue) (*wire.SetValue, *core.Fault) {
	return h.n.keys.SealValue(c)
}

type locksHost struct{ n *Node }

func (h locksHost) AskLease(ask *wire.LeaseAsk) { h.n.askLease(ask) }

type tasksHost struct{ n *Node }

func (h tasksHost) Recall(ticket uint64, ids []core.TaskID) {
	h.n.put(Recall{Ticket: ticket, Tasks: ids, Now: h.n.view.ClusterWall()})
}
func (h tasksHost) Explain(q *wire.Explain) *wire.Explained { return h.n.work.Explain(q) }
func (h tasksHost) PathRTT(id core.NodeID) time.Duration    { return h.n.paths.RTT(id) }
func (h tasksHost) Load() core.Load                         { return h.n.work.Load() }

func (h tasksHost) Archive(moved ledger.Moved) {
	h.n.put(Archive(moved))
	if count := moved.Count(); count >= manyMoved {
		h.n.replog.Shed(count)
	}
}

func (h tasksHost) ReadOutput(read *wire.RunnerRead) {
	h.n.work.ResultsRead()
	h.n.put(RunnerOrder{Body: &wire.ToRunner_Read{Read: read}})
}

func (h tasksHost) ReadCopy(read *wire.RunnerRead) { h.n.put(ReadCopy{Read: read}) }

func (h tasksHost) CheckMember(word string) *core.Fault {
	view := h.n.status.Called(word)
	_, f := view.Find(word)
	return f
}

func (h tasksHost) Labels(id core.NodeID) *wire.Row {
	if m, ok := h.n.ledger.Directory().Member(id); ok && m.State == directory.Up {
		return m.Row
	}
	if m, ok := h.n.status.Member(id); ok && m.Status != core.Left {
		return &wire.Row{Id: uint64(m.ID), Name: m.Name, Tags: m.Tags, Pool: m.Pool, AnyTask: m.Record.GetRow().GetAnyTask()}
	}
	return nil
}

type workHost struct{ n *Node }

func (h workHost) AskLease(ask *wire.LeaseAsk)           { h.n.askLease(ask) }
func (h workHost) Started(s dispatch.Start)              { h.n.fitness.Started(health.Start(s)) }
func (h workHost) Warnings() []*wire.SharedWarning       { return h.n.warnings.Shared() }
func (h workHost) Obstacle() string                      { return h.n.fitness.Obstacle() }
func (h workHost) Leaving() bool                         { return h.n.lifecycle.Leaving() }
func (h workHost) Stopping() bool                        { return h.n.lifecycle.Stopping() }
func (h workHost) TurnWaitReason(run core.TaskID) string { return h.n.turns.WaitReason(run) }

func (h workHost) Perform(f runner.Effect) { h.n.put(ForDriver(f)) }

func (h workHost) ReportLoad(load core.Load) {
	if h.n.leading {
		h.n.heardLoad(h.n.self.ID, load)
	} else if leader := h.n.leader().ID; leader != 0 {
		h.n.sendLoad(leader, load)
	}
}

type turnsHost struct{ n *Node }

func (h turnsHost) QuorumWithout(away func(core.NodeID) bool) bool {
	return h.n.fitness.QuorumWithout(away)
}
func (h turnsHost) Successor() core.RaftID  { return h.n.lifecycle.Successor(h.n.self.ID) }
func (h turnsHost) HandOver(to core.RaftID) { h.n.replogStep(replog.Transfer{To: to}) }

type pathsHost struct{ n *Node }

func (h pathsHost) SetRoute(to, via netip.AddrPort) { h.n.put(SetRoute{To: to, Via: via}) }
func (h pathsHost) Dial(to netip.AddrPort, call uint64) {
	if call == 0 {
		h.n.put(Redial{To: to})
		if row, ok := h.n.paths.MemberAt(to); ok {
			h.returned(row.ID)
		}
		return
	}
	h.n.put(ReturnCall{To: to, Call: call})
}
func (h pathsHost) DatagramRTT(row member.Row) time.Duration  { return h.n.probe.RTT(row) }
func (h pathsHost) IsMember(id core.NodeID) bool              { return h.n.has(id, members) }
func (h pathsHost) AwaitsLog() bool                           { return h.n.keys.AwaitsLog() }
func (h pathsHost) Load() core.Load                           { return h.n.work.Load() }
func (h pathsHost) Heard(id core.NodeID, start core.Instance) { h.n.met(id, start) }

func (h pathsHost) SendVia(to, relay core.NodeID, e *wire.Envelope) {
	h.n.sendVia(netip.AddrPort{}, to, relay, e)
}

func (h pathsHost) SendDatagram(to netip.AddrPort, id core.NodeID, data []byte) {
	h.n.sendDatagram(to, id, false, data)
}

// returned repeats what may have been lost while a member was away, without waiting for its timeout.
func (h pathsHost) returned(id core.NodeID) {
	h.n.replogStep(replog.Returned{Node: id})
	if id == h.n.leaseGiver() {
		h.n.commit.Resend()
		h.n.locks.Resend()
	}
}

// Switched repeats what may have been lost on the old path.
func (h pathsHost) Switched(id core.NodeID) {
	n := h.n
	if raft, ok := n.view.RaftOf(id); ok && (n.leading || !n.view.Votes()) {
		n.replogStep(replog.Lost{Raft: raft})
	}
	if id == n.leaseGiver() {
		n.repeatToLeader()
	}
	n.tasks.PathChanged(id)
	n.reviewVoters()
}

func (h pathsHost) LinksChanged() {
	h.n.fitness.LinksChanged()
	h.n.agreeSoon()
}

func (h pathsHost) Reported(from core.NodeID, report *wire.Packet, broken []*wire.BrokenLink) {
	if report.Log.Leader == from {
		h.n.heard(membership.Heard{Node: from, LogHint: report.Log})
		return
	}
	h.n.loaded(membership.Loaded{Node: from, Load: report.Load, Applied: report.Applied})
	h.n.fitness.ReportLinks(from, broken)
}

type fitnessHost struct{ n *Node }

func (h fitnessHost) BrokenLinks() []*wire.BrokenLink         { return h.n.paths.BrokenLinks() }
func (h fitnessHost) LinkMatters(l *wire.BrokenLink) bool     { return h.n.paths.LinkMatters(l) }
func (h fitnessHost) ExpectDatagram(id core.NodeID)           { h.n.paths.ExpectDatagram(id) }
func (h fitnessHost) Unanswered(id core.NodeID) time.Duration { return h.n.paths.Unanswered(id) }
func (h fitnessHost) WatchLinks()                             { h.n.paths.WatchLinks(h.n.silentNewcomers()) }
func (h fitnessHost) Matches() map[core.RaftID]uint64         { return h.n.replog.Matches() }
func (h fitnessHost) LeadingSince() core.Instant              { return h.n.agreement.begun }

func (h fitnessHost) MeasureRoundTrip() {
	if quorum := h.n.paths.MeasureRoundTrip(); h.n.view.Votes() && h.n.replog.WantsRoundTrip(quorum) {
		h.n.replogStep(replog.RoundTrip{Quorum: quorum})
	}
}

func (h fitnessHost) Judged(id core.NodeID, why string) {
	h.n.work.StepDispatcher(dispatch.Impaired{Node: id, Why: why})
	h.n.reviewVoters()
}

func (h fitnessHost) ProposeDown(down *wire.MemberDown) {
	if h.n.agreement.flying == 0 && h.n.mayJudge() {
		h.n.proposeAgreed(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: down}})
	}
}

func (h fitnessHost) HealthChanged(word string) {
	h.n.status.RecordState(Record{Wall: h.n.view.Wall(), Kind: "health", Subject: h.n.self.Name, Detail: word})
}

type lifecycleHost struct{ n *Node }

func (h lifecycleHost) HandOver(to core.RaftID)   { h.n.replogStep(replog.Transfer{To: to}) }
func (h lifecycleHost) TasksBusy() bool           { return h.n.work.Busy() }
func (h lifecycleHost) TasksUnsynced() bool       { return h.n.work.Unsynced() }
func (h lifecycleHost) NeededUntil() core.Instant { return h.n.work.NeededUntil() }

func (h lifecycleHost) HoldsOnly(f core.Fence) bool { return h.n.work.HoldsOnly(f) }

func (h lifecycleHost) ResultsRead()   { h.n.work.ResultsRead() }
func (h lifecycleHost) ReportLoad()    { h.n.work.ReportLoad() }
func (h lifecycleHost) AnnounceLeave() { h.n.memberships.Do(h.n.now, membership.Leave{}) }
func (h lifecycleHost) SetAside()      { h.n.put(SetAside{}) }
func (h lifecycleHost) Stop()          { h.n.stop(nil) }
func (h lifecycleHost) Stopped() bool  { return h.n.stopped }

func (h lifecycleHost) StopTasks(restart bool) {
	if restart {
		h.n.work.StepRunner(runner.Parting{})
	} else {
		h.n.work.StepRunner(runner.Stopping{})
	}
}

type statusHost struct{ n *Node }

func (h statusHost) Log() status.Log                          { return h.n.replog }
func (h statusHost) AskPosition(id core.NodeID, nonce uint64) { h.n.askPosition(id, nonce) }
func (h statusHost) Health() string                           { return h.n.fitness.Health() }
func (h statusHost) HealthReport() *wire.Health               { return h.n.fitness.Report() }
func (h statusHost) BrokenLinks() []*wire.BrokenLink          { return h.n.paths.BrokenLinks() }
func (h statusHost) Obstacle() string                         { return h.n.fitness.Obstacle() }
func (h statusHost) DiskStalled() bool                        { return h.n.fitness.DiskStalled() }
func (h statusHost) Load() core.Load                          { return h.n.work.Load() }
func (h statusHost) OfferCommitted() bool                     { return h.n.work.OfferCommitted() }

func (h statusHost) Certificate() (until int64, expired, hint string) {
	expired, hint = h.n.admission.Expired()
	return h.n.admission.CertifiedUntil(), expired, hint
}

func (h statusHost) Contact(row member.Row) (rtt time.Duration, last core.Instant, heard bool) {
	last, heard = h.n.probe.LastContact(row.ID)
	return h.n.probe.RTT(row), last, heard
}

func (h statusHost) Doubt(id core.NodeID) string {
	_, reason := h.n.presence.Status(id)
	return reason
}

type presenceHost struct{ n *Node }

func (h presenceHost) Unmet(id core.NodeID) bool { return h.n.unmet[id] != nil }

func (h presenceHost) Ping(row member.Row) {
	h.n.memberships.Do(h.n.now, membership.Reach{Ticket: h.n.clients.Ticket(), Target: row.ID, Addr: row.Addr})
}

func (h presenceHost) Answered(id core.NodeID) {
	if m, _ := h.n.ledger.Directory().Member(id); m.GetState() == directory.Down {
		h.n.agreeSoon()
	}
}
