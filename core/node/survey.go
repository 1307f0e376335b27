package node

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/links/route"
	"hb/core/wire"
)

// surveyLimit is how long members may take to say how far their logs are.
const surveyLimit = time.Second

// surveying is one client that waits for what members say of their logs.
type surveying struct {
	pending
	nonce   uint64
	limit   core.Instant
	waiting []core.NodeID
	answers map[core.NodeID]*wire.Position
	view    func(map[core.NodeID]*wire.Position) any
}

// survey asks members how far their logs are, for a client: it gets a view of the
// answers of those who gave one in time.
func (n *Node) survey(id uint64, whom []core.NodeID, view func(map[core.NodeID]*wire.Position) any) {
	n.clients.tickets++
	s := &surveying{pending: pending{id}, nonce: n.clients.tickets, limit: n.now.Add(n.timeout(surveyLimit)), answers: map[core.NodeID]*wire.Position{}, view: view}
	for _, id := range whom {
		if id == n.self.id {
			s.answers[id] = n.position(0)
			continue
		}
		s.waiting = append(s.waiting, id)
	}
	for _, id := range s.waiting {
		n.askPosition(id, s.nonce)
	}
	n.wait(s)
}

// position says how far this node's log is.
func (n *Node) position(nonce uint64) *wire.Position {
	p := &wire.Position{
		Nonce: nonce, Term: n.replog.Term(), Commit: n.replog.Commit(), Applied: n.ledger.Applied(),
		First: n.replog.FirstIndex(), Last: n.replog.LastIndex(), Snapshot: n.replog.SnapshotIndex(),
		Role: n.roleOf(n.self.id), Settled: n.replog.Settled(),
	}
	for _, s := range n.replog.Standings() {
		p.Standings = append(p.Standings, &wire.Standing{Raft: uint64(s.Raft), Match: s.Match, Why: s.Why})
	}
	return p
}

// positionAsked answers another member's question.
func (n *Node) positionAsked(from core.NodeID, m *wire.PositionAsk) {
	n.sendTo(from, &wire.Envelope{Body: &wire.Envelope_Position{Position: n.describeSelf(n.position(m.Nonce), m)}})
}

// positionCame is a member's answer.
func (n *Node) positionCame(from core.NodeID, m *wire.Position) {
	if m.Nonce&pathNonce != 0 {
		n.routings.do(n.now, route.Answered{Peer: from, Nonce: m.Nonce &^ pathNonce})
		return
	}
	n.compareWith(from, m)
	for s := range waitersOf[*surveying](n) {
		if at := slices.Index(s.waiting, from); s.nonce == m.Nonce && at >= 0 {
			s.waiting = slices.Delete(s.waiting, at, at+1)
			s.answers[from] = m
		}
	}
}

// serve answers when all have, or had their time.
func (s *surveying) serve(n *Node) core.Instant {
	if len(s.waiting) == 0 || n.now >= s.limit {
		n.reply(s.id, s.view(s.answers), true)
	}
	return s.limit
}
