package parttest

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/links/clocks"
	"hb/core/membership"
	"hb/core/membership/detect"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// state implements cluster.State.
type state struct{ c *Cluster }

func (s state) Now() core.Instant                     { return s.c.Now }
func (s state) WallOffset() time.Duration             { return s.c.Offset }
func (s state) Clock() clocks.Judgement               { return s.c.Clock }
func (s state) Self() *cluster.Self                   { return &s.c.Self }
func (s state) LastLeader() cluster.Leader            { return s.c.lastLeader }
func (s state) Leading() bool                         { return s.c.Leader == s.c.Self.ID }
func (s state) Log() cluster.Log                      { return log(s) }
func (s state) Ledger() *ledger.State                 { return s.c.Ledger }
func (s state) Members() cluster.Members              { return members(s) }
func (s state) Peer(id core.NodeID) cluster.Peer      { return s.c.Peers[id] }
func (s state) PathDown(id core.NodeID) time.Duration { return s.c.PathDown[id] }
func (s state) RoundTrip() time.Duration              { return s.c.RoundTrip }

func (s state) Leader() cluster.Leader {
	if s.c.Leader == 0 {
		return cluster.Leader{}
	}
	return cluster.Leader{ID: s.c.Leader, Term: s.c.Term, Heard: s.c.Now}
}

func (s state) Status(id core.NodeID) core.Status {
	row, _ := s.c.Table.Get(id)
	return row.Status
}

func (s state) NodeOf(raft core.RaftID) (core.NodeID, bool) {
	_, ok := s.c.Table.Get(core.NodeID(raft))
	return core.NodeID(raft), ok
}

// log implements cluster.Log.
type log struct{ c *Cluster }

func (l log) Leading() bool         { return l.c.Leader == l.c.Self.ID }
func (l log) HandsOver() bool       { return false }
func (l log) AwaitsVotes() bool     { return false }
func (l log) Stored(i uint64) bool  { return i <= l.Commit() }
func (l log) Unsynced() bool        { return l.c.DiskBusy }
func (l log) Term() uint64          { return l.c.Term }
func (l log) Commit() uint64        { return l.c.Ledger.Applied() }
func (l log) Voters() []core.RaftID { return l.c.Voters }
func (l log) Joint() bool           { return false }

// LastIndex counts the entries that wait for a quorum, too.
func (l log) LastIndex() uint64 {
	last := l.Commit()
	for _, ev := range l.c.log {
		if p, is := ev.(replog.Propose); is {
			last += uint64(len(p.Data))
		}
	}
	return last
}

func (l log) TermAt(uint64) (uint64, bool) { return l.c.Term, true }

func (l log) Role(raft core.RaftID) string {
	switch {
	case !slices.Contains(l.c.Voters, raft):
		return "member"
	case core.NodeID(raft) == l.c.Leader:
		return "leader"
	}
	return "voter"
}

// members implements cluster.Members.
type members struct{ c *Cluster }

func (m members) Table() *member.Table                         { return m.c.Table }
func (m members) Isolated() bool                               { return m.c.Isolated }
func (members) Unreachable(core.NodeID) bool                   { return false }
func (members) RTT(core.NodeID) (time.Duration, bool)          { return 0, false }
func (members) Blame(core.NodeID) string                       { return "" }
func (members) Unrest(core.Instant, core.NodeID) []core.NodeID { return nil }
func (members) Uses(detect.Extras) bool                        { return true }

func (members) Steadiness(core.Instant, core.NodeID) membership.Steadiness { return membership.Steady }

// outlet implements cluster.Out.
type outlet struct{ c *Cluster }

func (o outlet) Send(to core.NodeID, e *wire.Envelope)   { o.c.Frames = append(o.c.Frames, Frame{to, e}) }
func (o outlet) Answer(to core.NodeID, e *wire.Envelope) { o.Send(to, e) }
func (o outlet) Log(_ bool, text string)                 { o.c.Lines = append(o.c.Lines, text) }

// host implements commit.Host.
type host struct{ c *Cluster }

func (h host) StepLog(ev replog.Event)                           { h.c.log = append(h.c.log, ev) }
func (host) MayPropose(core.NodeID, *wire.Command) bool          { return true }
func (host) LeaderOnly(*wire.Command) bool                       { return false }
func (host) WithGrants(commands []*wire.Command) []*wire.Command { return commands }
func (host) Dropped([]*wire.Command)                             {}
func (h host) Diverged(core.NodeID, uint64)                      { h.c.Lines = append(h.c.Lines, "diverged") }
func (host) Raise() []*wire.Command                              { return nil }
func (host) SeeksRelay() bool                                    { return false }
func (host) NoQuorum() *core.Fault                               { return core.Faultf(core.CodeNoQuorum, "no quorum") }

func (h host) Screen(c *wire.Command) {
	if h.c.Screen != nil {
		h.c.Screen(c)
		return
	}
	h.c.Commit.Enqueue(c)
}

func (l log) BatchUntil() core.Instant {
	if l.c.DiskBusy {
		return core.Never
	}
	return 0
}

func (state) CountFrom(began core.Instant) core.Instant { return began }
