package node

import (
	"net/netip"

	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/links/health"
	"hb/core/membership"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// This file implements the Host interface of each part. It is the only way from one
// part to another.

type commitHost struct{ n *Node }

func (h commitHost) StepLog(ev replog.Event) { h.n.replogStep(ev) }
func (h commitHost) NoQuorum() *core.Fault   { return h.n.noQuorum() }

func (h commitHost) MayPropose(from core.NodeID, c *wire.Command) bool {
	return h.n.has(from, commandRight(from, c))
}

func (h commitHost) Screen(c *wire.Command) {
	switch c.Body.(type) {
	case *wire.Command_Admit:
		h.n.admission.Screen(c)
	case *wire.Command_Forget:
		h.n.screenForget(c)
	default:
		h.n.commit.Enqueue(c)
	}
}

func (h commitHost) WithGrants(commands []*wire.Command) []*wire.Command {
	return h.n.work.WithGrants(commands)
}

func (h commitHost) Dropped(commands []*wire.Command) {
	for _, c := range commands {
		delete(h.n.losing, core.NodeID(c.GetForget().GetNode()))
	}
	h.n.work.StepDispatcher(dispatch.Dropped{Commands: commands})
}

func (h commitHost) SeeksRelay() bool {
	n := h.n
	leader := n.leader().ID
	row, known := n.membership.Table().Get(leader)
	return known && leader != n.self.ID && row.Living() && n.routes.Changing(n.now, leader)
}

type keysHost struct{ n *Node }

func (h keysHost) StartGrant(g *wire.Grant) { h.n.work.HandleGrant(g) }

func (h keysHost) FetchLog(from core.NodeID, commit uint64) {
	h.n.replogStep(replog.Heard{Node: from, Commit: commit})
}

type admissionHost struct{ n *Node }

func (h admissionHost) SaveCertificate(der []byte) { h.n.put(SaveCertificate{Certificate: der}) }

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
	h.n.put(Recall{Ticket: ticket, Tasks: ids})
}
func (h tasksHost) Explain(q *wire.Explain) *wire.Explained { return h.n.work.Explain(q) }
func (h tasksHost) PathRTT(id core.NodeID) time.Duration    { return h.n.routes.RTT(id) }
func (h tasksHost) Load() core.Load                         { return h.n.work.Load() }

func (h tasksHost) Archive(moved ledger.Moved) {
	h.n.put(Archive(moved))
	if count := moved.Count(); count >= manyMoved {
		h.n.replog.Shed(count)
	}
}

func (h tasksHost) ReadOutput(read *wire.RunnerRead) {
	h.n.put(RunnerOrder{Body: &wire.ToRunner_Read{Read: read}})
}

func (h tasksHost) CheckMember(word string) *core.Fault {
	view := h.n.membersView(h.n.view.Lookup(word))
	_, f := view.Find(word)
	return f
}

func (h tasksHost) Labels(id core.NodeID) *wire.Row {
	if m, ok := h.n.viewOf(id); ok && m.Status != core.Left {
		return &wire.Row{Id: uint64(m.ID), Name: m.Name, Tags: m.Tags}
	}
	return nil
}

type workHost struct{ n *Node }

func (h workHost) AskLease(ask *wire.LeaseAsk)      { h.n.askLease(ask) }
func (h workHost) Started(s dispatch.Start)         { h.n.monitors.Do(h.n.now, health.Start(s)) }
func (h workHost) Obstacle() string                 { return h.n.unfit() }
func (h workHost) Leaving() bool                    { return h.n.life.leaving != nil }
func (h workHost) Stopping() bool                   { return h.n.life.stopping }
func (h workHost) TurnWaits(run core.TaskID) string { return h.n.turns.Waits(run) }

func (h workHost) Perform(f runner.Effect) {
	switch f := f.(type) {
	case runner.Journal:
		h.n.put(Journal(f))
	case runner.Order:
		h.n.put(RunnerOrder(f))
	case runner.Fetch:
		h.n.put(FetchFiles(f))
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

func (h workHost) ReportLoad(load core.Load) {
	if h.n.leading {
		h.n.heardLoad(h.n.self.ID, load)
	} else if leader := h.n.leader().ID; leader != 0 {
		h.n.sendLoad(leader, load)
	}
}

type turnsHost struct{ n *Node }

func (h turnsHost) QuorumWithout(away func(core.NodeID) bool) bool { return h.n.quorumWithout(away) }
func (h turnsHost) Successor() core.RaftID                         { return h.n.successor(h.n.self.ID) }
func (h turnsHost) HandOver(to core.RaftID)                        { h.n.replogStep(replog.Transfer{To: to}) }
