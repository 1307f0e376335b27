package node

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/links/route"
	"hb/core/node/requests"
	"hb/core/wire"
)

// surveyLimit is how long members may take to say how far their logs are.
const surveyLimit = time.Second

// surveying is one client that waits for what members say of their logs.
type surveying struct {
	requests.Pending
	n       *Node
	nonce   uint64
	limit   core.Instant
	waiting []core.NodeID
	answers map[core.NodeID]*wire.Position
	view    func(map[core.NodeID]*wire.Position) any
}

// survey asks members how far their logs are, for a client: it gets a view of the
// answers of those who gave one in time.
func (n *Node) survey(id uint64, whom []core.NodeID, view func(map[core.NodeID]*wire.Position) any) {
	s := &surveying{Pending: requests.Pending{ID: id}, n: n, nonce: n.clients.Ticket(), limit: n.view.Deadline(surveyLimit), answers: map[core.NodeID]*wire.Position{}, view: view}
	for _, id := range whom {
		if id == n.self.ID {
			s.answers[id] = n.position(0)
			continue
		}
		s.waiting = append(s.waiting, id)
	}
	for _, id := range s.waiting {
		n.askPosition(id, s.nonce)
	}
	n.clients.Wait(s)
}

// position says how far this node's log is.
func (n *Node) position(nonce uint64) *wire.Position {
	p := &wire.Position{
		Nonce: nonce, Term: n.replog.Term(), Commit: n.replog.Commit(), Applied: n.ledger.Applied(),
		First: n.replog.FirstIndex(), Last: n.replog.LastIndex(), Snapshot: n.replog.SnapshotIndex(),
		Role: n.view.Role(n.self.ID), Settled: n.replog.Settled(),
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
		n.routings.Do(n.now, route.Answered{Peer: from, Nonce: m.Nonce &^ pathNonce})
		return
	}
	n.compareWith(from, m)
	for s := range requests.Waiting[*surveying](n.clients) {
		if at := slices.Index(s.waiting, from); s.nonce == m.Nonce && at >= 0 {
			s.waiting = slices.Delete(s.waiting, at, at+1)
			s.answers[from] = m
		}
	}
}

// Serve answers when all have, or had their time.
func (s *surveying) Serve() core.Instant {
	n := s.n
	if len(s.waiting) == 0 || n.now >= s.limit {
		n.clients.Reply(s.ID, s.view(s.answers))
	}
	return s.limit
}
