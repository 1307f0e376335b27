package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/links/clocks"
	"hb/core/tasks/timetable"
	"hb/core/wire"
)

// This file drives core/links/clocks. The voters ask each other for their positions, which tell
// their clocks and their histories. A leader acts on the clock of the majority, and hands
// over (drain.go) if that is not its own.

// ClockView says how far a member's clock is ahead of the majority's, or of this node's if
// no clock has a majority. It is negative if the clock is behind.
type ClockView struct {
	Name  string
	Ahead time.Duration
}

// String describes the clock for people, like "b is 2h ahead".
func (v ClockView) String() string {
	way := "ahead"
	if v.Ahead < 0 {
		way = "behind"
	}
	return fmt.Sprintf("%s is %s %s", v.Name, core.FormatDuration(v.Ahead.Abs().Round(time.Second)), way)
}

// setClock takes the driver's word for the wall clock.
func (n *Node) setClock(offset time.Duration) {
	n.clock = offset
	n.clocks.Set(n.now, offset)
	n.judgeClocks()
}

// clusterWall returns the Unix time, in nanoseconds, by which this node decides for the
// cluster: the majority's if its own clock is wrong.
func (n *Node) clusterWall() int64 { return int64(n.now.Add(n.clocks.Last().Offset)) }

// clockPending reports whether a leader must wait a moment before it writes anything.
func (n *Node) clockPending() bool { return n.clocks.Last().Verdict == clocks.Pending }

// clockWrong reports whether most voters disagree with this node's clock.
func (n *Node) clockWrong() bool { return n.clocks.Last().Verdict == clocks.Wrong }

// clockMayLead reports whether this node may hand over to a voter, as far as clocks go.
func (n *Node) clockMayLead(id core.NodeID) bool {
	switch j := n.clocks.Last(); j.Verdict {
	case clocks.Wrong:
		return slices.Contains(j.Heirs, id)
	case clocks.Agrees:
		return !slices.ContainsFunc(j.Skews, func(s clocks.Skew) bool { return s.Node == id })
	}
	return true
}

// expiresTooEarly reports whether a command would drop records by a time that is in doubt.
// Records expire by the time of the last entry; to keep them a while longer harms nobody.
func (n *Node) expiresTooEarly(c *wire.Command) bool {
	return c.GetExpire() != nil &&
		(n.clocksDisputed() || n.ledger.Wall() > n.clusterWall()+int64(clocks.Tolerance))
}

// clocksDisputed reports whether no majority of the voters agrees on the time.
func (n *Node) clocksDisputed() bool { return n.clocks.Last().Verdict == clocks.Disputed }

// readsClocks reports whether this node asks the voters for their clocks by itself.
func (n *Node) readsClocks() bool {
	return n.opts.Features >= core.FeaturesRewind && n.clock != 0 && n.votes()
}

// keepClocks asks the other voters when that is due, and judges their answers.
func (n *Node) keepClocks() {
	if !n.readsClocks() {
		return
	}
	n.noteLeader()
	if n.clocks.Stale(n.now) {
		n.judgeClocks()
	}
	if n.clocks.Ask(n.now) {
		for _, v := range n.clockVoters() {
			if v.ID != n.self.id && !v.Old && (!v.Down || n.replog.Leading() && n.clockPending()) {
				n.askPosition(v.ID, 0)
			}
		}
		n.noteLeader()
	}
}

func (n *Node) noteLeader() {
	leader, term := n.replog.Leader()
	if leader == 0 {
		term = 0
	}
	n.clocks.Led(n.now, term, n.replog.Leading())
}

// nextClocks returns when keepClocks has something to do.
func (n *Node) nextClocks() core.Instant {
	if !n.readsClocks() {
		return core.Never
	}
	return n.clocks.Next()
}

// clockVoters returns the voters, and whether each can be expected to tell its clock.
func (n *Node) clockVoters() (voters []clocks.Voter) {
	if n.opts.Features < core.FeaturesRewind {
		return nil
	}
	for _, raft := range n.replog.Voters() {
		id, _ := n.nodeOf(raft)
		row, known := n.membership.Table().Get(id)
		voters = append(voters, clocks.Voter{ID: id, Old: known && row.Features < core.FeaturesRewind, Down: !known || !row.Living()})
	}
	return voters
}

// judgeClocks renews the judgement, tells the timetable, and logs what has changed.
func (n *Node) judgeClocks() {
	before := n.clocks.Last()
	j := n.clocks.Judge(n.now, n.clockVoters())
	if j.Verdict != before.Verdict || j.Offset != before.Offset {
		n.timetables.do(n.now, timetable.Clock{
			Offset: j.Offset, Pending: j.Verdict == clocks.Pending, Confirmed: j.Verdict == clocks.Agrees || j.Verdict == clocks.Wrong,
		})
	}
	if j.Verdict == before.Verdict {
		return
	}
	var skews []string
	for _, v := range n.wrongClocks() {
		skews = append(skews, v.String())
	}
	switch {
	case j.Verdict == clocks.Wrong:
		n.log(true, fmt.Sprintf("this machine's clock disagrees with most voters (%s): set it; until then this node leads only if no other can, and by their time", strings.Join(skews, ", ")))
	case j.Verdict == clocks.Disputed && n.replog.Leading():
		n.log(true, fmt.Sprintf("no clock agrees with a majority of the voters (%s): set them; this leader goes on by its own clock", strings.Join(skews, ", ")))
	case j.Verdict == clocks.Agrees && before.Verdict == clocks.Wrong:
		n.log(false, "this machine's clock agrees with most voters again")
	}
}

// wrongClocks returns the clocks that the last judgement found wrong, by name.
func (n *Node) wrongClocks() (list []ClockView) {
	for _, s := range n.clocks.Last().Skews {
		list = append(list, ClockView{Name: n.nameOf(s.Node), Ahead: s.Ahead})
	}
	slices.SortFunc(list, func(a, b ClockView) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// describeSelf adds this node's clock and history to its answer to a question.
func (n *Node) describeSelf(p *wire.Position, q *wire.PositionAsk) *wire.Position {
	if n.opts.Features >= core.FeaturesRewind && n.clock != 0 {
		p.Asked, p.WallNanos = q.Asked, n.wall()
	}
	p.Digest = n.digestAt(min(q.Applied, n.ledger.Applied()))
	return p
}

// compareWith compares this node's clock and history with those in a member's answer.
func (n *Node) compareWith(from core.NodeID, p *wire.Position) {
	if p.Role == "leader" && p.Term >= n.replog.Term() && n.differs(p.Digest) && n.has(from, voters) {
		n.stopDiverged(from, p.Digest.Index)
		return
	}
	if p.Asked != 0 && n.clock != 0 {
		n.clocks.Record(n.now, clocks.Reading{From: from, Asked: core.Instant(p.Asked), Wall: p.WallNanos})
		n.judgeClocks()
	}
}
