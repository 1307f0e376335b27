package ledger

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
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
	if t, was := s.buried(row); was {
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
	if holder, taken := s.names[row.Name]; taken && holder != core.NodeID(row.Id) {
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
	old, known := s.members[id]
	switch {
	case !known:
	case row.Instance < old.Row.Instance, row.Instance == old.Row.Instance && old.State == Left:
		return
	case old.State == Up && proto.Equal(old.Row, lasting), Workers{s}.HeldByOther(lasting):
		return
	}
	m := &wire.Agreed{Row: lasting, State: Up, SinceNanos: s.wall, Index: s.applied}
	if kept := s.authority.Find(id).GetInherited(); !known {
		m.Drained, m.Vote = kept.GetDrained(), kept.GetVote()
	} else if old.State != Left {
		m.Drained, m.Evict, m.Vote, m.Offer, m.Turn = old.Drained, old.Evict, old.Vote, old.Offer, old.Turn
		m.Outages, m.Absence, m.Move = outagesAfter(old, s.wall, s.features), absenceOnReturn(old, s.wall, leaderUptime), old.Move
		m.Losses = lossesOnUp(o, old, row, leaderUptime)
		if m.TurnState = proto.CloneOf(old.TurnState); m.TurnState != nil && row.Instance > old.Row.Instance {
			m.TurnState.Rebooting = false
		}
	}
	if m.OwnDrain = old.GetOwnDrain(); IsWorker(m) && m.Offer == nil {
		m.Offer = &wire.Offer{} // nil would offer every command
	}
	if known && old.State == Up && old.Row.Instance == row.Instance {
		m.SinceNanos, m.Outages, m.Absence = old.SinceNanos, old.Outages, old.Absence // a new address or tag: it was up all the time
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
	state := Down
	if c.Reason == Left {
		state = Left
	}
	for i, id := range c.Ids {
		old, known := s.members[core.NodeID(id)]
		if c.Reason == Overdue && old.GetLosses() != nil { // it may have returned since this was proposed
			if old.Losses.Deferred {
				s.setMember(fireDeferred(o, old))
			}
			continue
		}
		late := known && old.State == Down && old.Reason == Restart && c.Reason == Overdue && s.features >= core.FeaturesDownDetails
		if !known || old.Row.Instance != c.Instances[i] || old.State == Left || old.State == state && !late {
			continue
		}
		if state == Left {
			s.depart(o, old.Row, Left)
			continue
		}
		m := &wire.Agreed{Row: old.Row, State: Down, Reason: c.Reason, SinceNanos: s.wall, Index: s.applied}
		if late {
			m.SinceNanos = old.SinceNanos
		}
		m.Drained, m.Evict, m.Vote, m.Offer, m.Turn = old.Drained, old.Evict, old.Vote, old.Offer, old.Turn
		m.TurnState, m.Outages = old.TurnState, outagesAfter(old, s.wall, s.features)
		m.Absence, m.Move, m.OwnDrain = absenceAt(old, s.wall), old.Move, old.OwnDrain
		m.Losses = lossesOnDown(o, old, c.Reason, s.features, s.wall)
		s.setMember(m)
		o.Members = append(o.Members, m)
		o.Events = append(o.Events, Event{"agreed-down", old.Row.Name, c.Reason})
		s.targetGone(o, core.NodeID(id), Down)
		if c.Reason != Restart { // then its clients come back
			o.addLockChanges(s.locks.DropWaiters(s.context(o), core.NodeID(id)))
		}
	}
	if state == Left {
		s.forgetLeft()
	}
}

// drain keeps new work from a member, or lets it come again. The wish lasts over
// restarts of the member, until it leaves. To end what runs there, too, is
// refused without a drain, for the member would get it back.
func (s *State) drain(o *Outcome, c *wire.Drain) {
	old, known := s.members[core.NodeID(c.GetNode())]
	switch {
	case !known || old.State == Left:
		o.Verdict = refuse(core.CodeUnheard, "no member %v is in the directory", core.NodeID(c.GetNode()))
		return
	case c.Evict && !c.On:
		o.Verdict = refuse(core.CodeBadInput, "member %s: hb can end the tasks there only while the member is drained", old.Row.Name)
		return
	case old.Drained == c.On && old.Evict == c.Evict && (len(c.Turn) == 0 || bytes.Equal(c.Turn, old.Turn)):
		s.redrain(o, old, c)
		skipDrained(s, o, s.members[core.NodeID(c.Node)])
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
		Losses: old.Losses,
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

// setMember puts a row into the directory.
func (s *State) setMember(m *wire.Agreed) {
	id := core.NodeID(m.Row.Id)
	old, known := s.members[id]
	if !known {
		ids := &s.ids
		if IsWorker(m) {
			ids = &s.workerIDs
		}
		at, _ := slices.BinarySearch(*ids, id)
		*ids = slices.Insert(*ids, at, id)
	} else if old.State == Up {
		delete(s.names, old.Row.Name)
	}
	if m.State == Up {
		s.names[m.Row.Name] = id
	}
	inheritCopyNotes(m, old)
	s.tasks.pools.countOffer(old, m)
	s.members[id] = m
}

// forgetLeft drops the rows of members that left longest ago, above the bound.
func (s *State) forgetLeft() {
	for _, ids := range []*[]core.NodeID{&s.ids, &s.workerIDs} {
		var left []*wire.Agreed
		for _, id := range *ids {
			if m := s.members[id]; m.State == Left {
				left = append(left, m)
			}
		}
		if len(left) <= s.bounds.left {
			continue
		}
		slices.SortStableFunc(left, func(a, b *wire.Agreed) int { return int(int64(a.Index - b.Index)) })
		for _, m := range (Pools{s}).spareRows(left, len(left)-s.bounds.left) {
			id := core.NodeID(m.Row.Id)
			at, _ := slices.BinarySearch(*ids, id)
			*ids = slices.Delete(*ids, at, at+1)
			delete(s.members, id)
		}
	}
}

// nameOf is how people call a member, or its ID once its row is gone.
func (s *State) nameOf(id core.NodeID) string {
	if m, ok := s.members[id]; ok {
		return m.Row.Name
	}
	return id.String()
}
