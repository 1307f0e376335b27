package node

import (
	"fmt"
	"strings"
	"time"

	"hb/core"
	"hb/core/links/clocks"
	"hb/core/tasks/timetable"
	"hb/core/wire"
)

// This file drives core/links/clocks. The voters ask each other for their positions, which tell
// their clocks and their histories. A leader acts on the clock of the majority, and hands
// over (core/node/lifecycle) if that is not its own.

// setClock takes the driver's word for the wall clock.
func (n *Node) setClock(offset time.Duration) {
	n.clock = offset
	n.clocks.Set(n.now, offset)
	n.judgeClocks()
}

// readsClocks reports whether this node asks the voters for their clocks by itself.
func (n *Node) readsClocks() bool {
	return n.self.Features >= core.FeaturesRewind && n.clock != 0 && n.view.Votes()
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
			if v.ID != n.self.ID && !v.Old && (!v.Down || n.replog.Leading() && n.view.ClockPending()) {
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
	if n.self.Features < core.FeaturesRewind {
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
		n.tasks.SetClock(timetable.Clock{
			Offset: j.Offset, Pending: j.Verdict == clocks.Pending, Confirmed: j.Verdict == clocks.Agrees || j.Verdict == clocks.Wrong,
		})
	}
	if j.Verdict == before.Verdict {
		return
	}
	var skews []string
	for _, v := range n.status.WrongClocks() {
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

// describeSelf adds this node's clock and history to its answer to a question.
func (n *Node) describeSelf(p *wire.Position, q *wire.PositionAsk) *wire.Position {
	if n.self.Features >= core.FeaturesRewind && n.clock != 0 {
		p.Asked, p.WallNanos = q.Asked, n.view.Wall()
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

// positionAsked answers another member's question.
func (n *Node) positionAsked(from core.NodeID, m *wire.PositionAsk) {
	n.sendTo(from, &wire.Envelope{Body: &wire.Envelope_Position{Position: n.describeSelf(n.status.OwnPosition(m.Nonce), m)}})
}
