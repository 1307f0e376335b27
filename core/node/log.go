package node

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/fsm"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/membership"
	"hb/core/membership/discover"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// replogStep tells the log something and carries out what it wants.
func (n *Node) replogStep(ev replog.Event) { n.replogs.Do(n.now, ev) }

// carryLog carries out one effect of the log.
func (n *Node) carryLog(f replog.Effect) {
	switch f := f.(type) {
	case replog.Append:
		n.fitness.Appending(f.Seq)
		n.put(Append{Seq: f.Seq, Records: f.Records})
	case replog.Send:
		n.sendRaft(f)
	case replog.Apply:
		n.apply(f.Entries)
	case replog.Examine:
		at := f.Snapshot.Metadata
		n.put(DecodeSnapshot{Index: at.GetIndex(), Term: at.GetTerm(), Body: f.Snapshot.Data})
	case replog.Install:
		n.install(f.Snapshot)
	case replog.WantSnapshot:
		n.makeSnapshot(f)
	case replog.Pull:
		n.sendTo(f.To, &wire.Envelope{Body: &wire.Envelope_Pull{Pull: f.Pull}})
	case replog.Page:
		n.addDigest(f.Page)
		n.answerTo(f.To, &wire.Envelope{Body: &wire.Envelope_Page{Page: f.Page}})
	case replog.Note:
		n.log(f.Warn, f.Text)
	default:
		n.carryLogNews(f)
	}
}

// carryLogNews carries out the effects that tell rather than want.
func (n *Node) carryLogNews(f replog.Effect) {
	switch f := f.(type) {
	case replog.ReadOK:
		n.commit.ReadAnswered(f.Ticket, commit.ReadIndex{OK: true, Index: f.Index, Term: f.Term, Leader: n.self.ID})
	case replog.ReadFailed:
		n.commit.ReadAnswered(f.Ticket, commit.ReadIndex{})
	case replog.Dropped:
		n.commit.Dropped(f.Busy)
	case replog.Led:
		n.led(f.Predecessors)
	case replog.Deposed:
		n.deposed()
	case replog.LeaderIs:
		n.commit.LeaderChanged()
		n.leaderChanged()
	case replog.Diverged:
		leader, _ := n.nodeOf(f.Leader)
		n.stopDiverged(leader, f.Index)
	case replog.Silent:
		if id, known := n.nodeOf(f.Raft); known {
			n.memberships.Do(n.now, membership.Missed{ID: id})
			n.paths.Silent(id)
		}
	case replog.Conf:
		n.confChanged()
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

func (n *Node) pullAsked(from core.NodeID, p *wire.Pull) {
	n.replogStep(replog.PullAsked{From: from, Pull: p})
}

func (n *Node) pageCame(from core.NodeID, p *wire.Page) {
	if n.continuesOwnLog(from, p) {
		n.replogStep(replog.PageCame{From: from, Page: p})
	}
}

// apply carries committed entries into the ledger and tells everybody whom
// their outcome concerns.
func (n *Node) apply(entries []*raftpb.Entry) {
	for _, raw := range entries {
		e := &wire.Entry{}
		if raw.GetType() == raftpb.EntryNormal {
			var err error
			if e, err = wire.DecodeEntry(raw.Data); err != nil {
				n.stop(core.Faultf(core.CodeInternal, "log entry %d: %v", raw.GetIndex(), err))
				return
			}
		}
		if err := ledger.Understood(e); err != nil {
			fault := core.Faultf(core.CodeConfig, "log entry %d: %v", raw.GetIndex(), err)
			n.stop(fault.WithHint("the other members run a newer hb: install the same version here"))
			return
		}
		fsm.Share(e, raw.Data)
		n.applying.index = raw.GetIndex()
		n.applying.entry = e
		n.applying.inLedger = true
		outcomes := n.ledger.Apply(raw.GetIndex(), e)
		n.applying.inLedger = false
		if n.tooOld() {
			n.applying.entry = nil
			return
		}
		for _, event := range moveEvents(raw) {
			n.status.Record(event)
		}
		n.outcomes(raw.GetIndex(), e.WallNanos, outcomes)
		n.applying.entry = nil
	}
}

// outcomes tells what an applied entry came to.
func (n *Node) outcomes(index uint64, wall int64, list []ledger.Outcome) {
	if len(list) == 0 {
		return
	}
	for i := range list {
		o := &list[i]
		for _, ev := range o.Events {
			n.status.Record(Record{Wall: wall, Index: index, Kind: ev.Kind, Subject: ev.Subject, Detail: ev.Detail, By: o.By})
			n.notices.Event(ev.Kind)
		}
		for _, m := range o.Members {
			n.agreedChanged(m)
		}
		if n.leading && n.sendsRounds() {
			n.notices.Committed(n.now, 1+len(o.Also))
		}
		n.work.Applied(o)
		n.admission.Applied(o)
		if o.Command.GetSetVoters() != nil || o.Command.GetSetHealth() != nil {
			n.reviewVoters()
		}
		n.fitness.Applied(o)
		delete(n.voters.losing, core.NodeID(o.Command.GetForget().GetNode()))
		n.keys.Applied(o)
		n.status.Applied(o)
		n.commit.Applied(o) // last: its callbacks expect the parts to know
	}
	n.work.EntryApplied(list)
	n.turns.EntryApplied(list)
	n.tasks.EntryApplied(list)
	n.locks.EntryApplied(list)
	for i := range list {
		n.work.MembersChanged(list[i].Members)
		if o := &list[i]; o.Command.GetUnpause() != nil && len(o.Events) > 0 && n.leading {
			n.startWork()
		}
	}
}

// led begins what only a leader does.
func (n *Node) led(before replog.Predecessors) {
	n.leading = true
	n.admission.Led()
	n.lifecycle.Led()
	n.status.Led()
	n.beginAgreement()
	n.keys.Led()
	n.locks.Led(before)
	n.workers.Led()
	if !n.ledger.Paused() {
		n.startWork()
	}
	n.agreeSoon()
	n.discover(discover.Leading{Yes: true})
}

// startWork has this leader place tasks and fire schedules.
func (n *Node) startWork() {
	n.fitness.Led()
	n.work.Led()
	var alive []*wire.Agreed
	for _, m := range n.ledger.Directory().Members() {
		if row, ok := n.membership.Table().Get(core.NodeID(m.Row.Id)); ok && row.Status != core.Alive {
			n.work.StepDispatcher(dispatch.Lost{Node: row.ID}) // such as the last leader
		} else {
			alive = append(alive, m)
		}
	}
	n.tasks.Led()
	n.turns.Led()
	n.peers[n.self.ID] = cluster.Peer{Load: n.work.Load(), HasLoad: true}
	n.work.MembersChanged(alive)
}

// deposed ends it: whoever waits here is told to ask the next leader.
func (n *Node) deposed() {
	n.leading = false
	delete(n.peers, n.self.ID) // only a leader keeps its own load up to date there
	n.fitness.MembersChanged()
	clear(n.voters.losing)
	n.fitness.Deposed()
	n.paths.Deposed()
	n.reviewVoters()
	n.work.Deposed()
	n.workers.Deposed()
	n.tasks.Deposed()
	n.locks.Deposed()
	n.turns.Deposed()
	n.discover(discover.Leading{})
	n.commit.Deposed()
}
