package ledger

import (
	"bytes"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// memberUp takes rows into the directory. A row of an older instance than the
// directory knows is stale, as is one of an instance that left: neither changes
// anything. The verdict names the first row that was refused.
func (s *State) memberUp(o *Outcome, c *wire.MemberUp) {
	for _, row := range c.GetRows() {
		if v := s.CheckRow(row); v != nil {
			if o.Verdict == nil {
				o.Verdict = v
			}
			continue
		}
		s.rowUp(o, row, time.Duration(c.UptimeNanos))
	}
}

// CheckRow returns why the directory does not take a row as that of a member that is up;
// nil if it does.
func (s *State) CheckRow(row *wire.Row) *wire.Verdict {
	if row.GetId() == 0 || row.GetName() == "" {
		return refuse(core.CodeBadInput, "a member without an ID or a name")
	}
	if t, was := s.directory.TombstoneOf(row); was {
		return refuse(core.CodeBadInput, "member %v (%s) was forgotten in entry %d: its IDs are void", core.NodeID(t.Node), t.Name, t.Index)
	}
	if v := s.authority.CheckAdmitted(row); v != nil {
		return v
	}
	if c := s.authority.Find(core.NodeID(row.Id)); c.GetWorker() != nil {
		row = WorkerRow(c, row) // it applies no log, so its level does not matter
	} else if core.Features(row.Features) < s.features {
		return refuse(core.CodeBadInput, "member %s knows feature level %d, the log is at %d", row.Name, row.Features, s.features)
	}
	if holder, taken := s.directory.UpByName(row.Name); taken && holder != core.NodeID(row.Id) {
		return refuse(core.CodeBadInput, "the name %s is taken by member %v", row.Name, holder)
	}
	return nil
}

func (s *State) rowUp(o *Outcome, row *wire.Row, leaderUptime time.Duration) {
	id := core.NodeID(row.Id)
	lasting, where := lastingRow(row), "at "+row.Addr
	if c := s.authority.Find(id); c.GetWorker() != nil {
		lasting, where = WorkerRow(c, row), "in pool "+c.Worker.Pool
	}
	old, known := s.directory.Member(id)
	switch {
	case !known:
	case row.Instance < old.Row.Instance, row.Instance == old.Row.Instance && old.State == directory.Left:
		return
	case old.State == directory.Up && proto.Equal(old.Row, lasting), s.HeldByOther(lasting):
		return
	}
	m := &wire.Agreed{Row: lasting, State: directory.Up, SinceNanos: s.wall, Index: s.applied}
	if !known {
		kept := s.authority.Find(id).GetInherited()
		m.Drained, m.Vote = kept.GetDrained(), kept.GetVote()
	} else if old.State != directory.Left {
		m.Drained, m.Evict, m.Vote, m.Offer, m.Turn = old.Drained, old.Evict, old.Vote, old.Offer, old.Turn
		m.Outages, m.Absence, m.Move = outagesAfter(old, s.wall, s.features), absenceOnReturn(old, s.wall, leaderUptime), old.Move
		m.Losses = lossesOnUp(o, old, row, leaderUptime)
		if m.TurnState = proto.CloneOf(old.TurnState); m.TurnState != nil && row.Instance > old.Row.Instance {
			m.TurnState.Rebooting = false
		}
	}
	m.OwnDrain = old.GetOwnDrain()
	if directory.IsWorker(m) && m.Offer == nil {
		m.Offer = &wire.Offer{} // nil would offer every command
	}
	if known && old.State == directory.Up && old.Row.Instance == row.Instance {
		m.SinceNanos, m.Outages, m.Absence = old.SinceNanos, old.Outages, old.Absence // a new address or tag: it was up all the time
		m.ExpectedNanos = old.ExpectedNanos
		s.setMember(m)
		o.Members = append(o.Members, m)
		return
	}
	s.setMember(m)
	o.Members = append(o.Members, m)
	o.Events = append(o.Events, Event{"agreed-up", lasting.Name, fmt.Sprintf("instance %d %s", row.Instance, where)})
}

// lastingRow is what the log keeps of a row. The rest is the detector's: it
// changes with the weather.
func lastingRow(row *wire.Row) *wire.Row {
	return &wire.Row{
		Id: row.Id, Name: row.Name, Addr: row.Addr, Instance: row.Instance,
		Version: row.Version, Features: row.Features, Tags: row.Tags, Raft: row.Raft,
	}
}

// memberDown marks members down, or left if that is the reason. Each counts
// only if the directory still knows the instance that the evidence is about.
func (s *State) memberDown(o *Outcome, c *wire.MemberDown) {
	if len(c.GetIds()) != len(c.GetInstances()) {
		o.Verdict = refuse(core.CodeBadInput, "%d members down with %d instances", len(c.GetIds()), len(c.GetInstances()))
		return
	}
	state := directory.Down
	if c.Reason == directory.Left {
		state = directory.Left
	}
	waitsForLocks := s.locks.WaitingNodes()
	for i, id := range c.Ids {
		old, known := s.directory.Member(core.NodeID(id))
		if c.Reason == Overdue && old.GetLosses() != nil { // it may have returned since this was proposed
			if old.Losses.Deferred {
				s.setMember(fireDeferred(o, old))
			}
			continue
		}
		late := known && old.State == directory.Down && old.Reason == Restart && c.Reason == Overdue && s.features >= core.FeaturesDownDetails
		if !known || old.Row.Instance != c.Instances[i] || old.State == directory.Left || old.State == state && !late {
			continue
		}
		if state == directory.Left {
			s.depart(o, old.Row, directory.Left)
			continue
		}
		m := &wire.Agreed{Row: old.Row, State: directory.Down, Reason: c.Reason, SinceNanos: s.wall, Index: s.applied}
		if late {
			m.SinceNanos = old.SinceNanos
			m.StayedDown = old.StayedDown
		}
		m.Drained, m.Evict, m.Vote, m.Offer, m.Turn = old.Drained, old.Evict, old.Vote, old.Offer, old.Turn
		m.TurnState, m.Outages = old.TurnState, outagesAfter(old, s.wall, s.features)
		m.Absence, m.Move, m.OwnDrain = absenceAt(old, s.wall), old.Move, old.OwnDrain
		m.ExpectedNanos = old.ExpectedNanos
		m.Losses = lossesOnDown(o, old, c.Reason, s.features, s.wall)
		s.setMember(m)
		o.Members = append(o.Members, m)
		o.Events = append(o.Events, Event{"agreed-down", old.Row.Name, c.Reason})
		s.targetGone(o, core.NodeID(id), directory.Down)
		if waitsForLocks[core.NodeID(id)] && c.Reason != Restart { // after a restart its clients come back
			o.addLockChanges(s.locks.DropWaiters(s.context(o), core.NodeID(id)))
		}
	}
	if state == directory.Left {
		s.directory.PruneLeft(s.features, s.bounds.left)
	}
}

// drain keeps new work from a member, or lets it come again. The wish lasts over
// restarts of the member, until it leaves. To end what runs there, too, is
// refused without a drain, for the member would get it back.
func (s *State) drain(o *Outcome, c *wire.Drain) {
	old, known := s.directory.Member(core.NodeID(c.GetNode()))
	switch {
	case !known || old.State == directory.Left:
		o.Verdict = refuse(core.CodeUnheard, "no member %v is in the directory", core.NodeID(c.GetNode()))
		return
	case c.Evict && !c.On:
		o.Verdict = refuse(core.CodeBadInput, "member %s: hb can end the tasks there only while the member is drained", old.Row.Name)
		return
	case old.Drained == c.On && old.Evict == c.Evict && (len(c.Turn) == 0 || bytes.Equal(c.Turn, old.Turn)):
		s.redrain(o, old, c)
		skipDrained(s, o, s.directory.Find(core.NodeID(c.Node)))
		return
	}
	if len(c.Turn) > 0 {
		if o.Verdict = s.judgeTurn(c); o.Verdict != nil {
			return
		}
	}
	m := &wire.Agreed{
		Row: old.Row, State: old.State, Reason: old.Reason, SinceNanos: old.SinceNanos, Index: s.applied, Outages: old.Outages,
		Drained: c.On, Evict: c.Evict, Offer: old.Offer, Turn: c.Turn, TurnState: s.turnStateAfter(old, c), Absence: old.Absence, Move: old.Move,
		Losses: old.Losses, ExpectedNanos: old.ExpectedNanos, StayedDown: old.StayedDown,
	}
	o.addLockChanges(s.locks.ExpectBack(s.context(o), c))
	if c.On && len(c.Turn) == 0 {
		m.Turn = old.Turn
	}
	if s.features >= core.FeaturesWishLasts {
		m.Vote = old.Vote
	}
	s.setMember(m)
	o.Members = append(o.Members, m)
	if m.Drained != old.Drained {
		o.Events = append(o.Events, drainEvent(o, m, c.Turn))
	}
	if m.Evict {
		s.voidSuspended(func(a *wire.Attempt) bool { return a.Node == m.Row.Id })
	}
	skipDrained(s, o, m)
}

// drainEvent tells that a member is drained now, or is not any more, and for whom: for
// somebody, or for its turn at a task.
func drainEvent(o *Outcome, m *wire.Agreed, turn []byte) Event {
	ev := Event{Kind: Resumed, Subject: m.Row.Name}
	if m.Drained {
		ev.Kind = Drained
	}
	switch {
	case len(turn) > 0:
		ev.Detail = "for task " + core.TaskID(turn).String()
	case o.By != "":
		ev.Detail = "by " + o.By
	}
	return ev
}

// setMember puts a row into the directory, and keeps the pools' count of offers in step.
func (s *State) setMember(m *wire.Agreed) {
	old := s.directory.Put(m)
	inheritCopyNotes(m, old)
	s.tasks.pools.countOffer(old, m)
}
