package status

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// surveyLimit is how long members may take to say how far their logs are.
const surveyLimit = time.Second

// surveying is one client that waits for what members say of their logs.
type surveying struct {
	requests.Pending
	n       *Part
	nonce   uint64
	limit   core.Instant
	waiting []core.NodeID
	answers map[core.NodeID]*wire.Position
	view    func(map[core.NodeID]*wire.Position) any
}

// survey asks members how far their logs are, for a client: it gets a view of the
// answers of those who gave one in time.
func (n *Part) survey(id uint64, whom []core.NodeID, view func(map[core.NodeID]*wire.Position) any) {
	s := &surveying{Pending: requests.Pending{ID: id}, n: n, nonce: n.clients.Ticket(), limit: n.view.Deadline(surveyLimit), answers: map[core.NodeID]*wire.Position{}, view: view}
	for _, id := range whom {
		if id == n.view.ID() {
			s.answers[id] = n.OwnPosition(0)
			continue
		}
		s.waiting = append(s.waiting, id)
	}
	for _, id := range s.waiting {
		n.host.AskPosition(id, s.nonce)
	}
	n.clients.Wait(s)
}

// OwnPosition says how far this node's log is.
func (n *Part) OwnPosition(nonce uint64) *wire.Position {
	p := &wire.Position{
		Nonce: nonce, Term: n.view.Log().Term(), Commit: n.view.Log().Commit(), Applied: n.view.Ledger().Applied(),
		First: n.host.Log().FirstIndex(), Last: n.host.Log().LastIndex(), Snapshot: n.host.Log().SnapshotIndex(),
		Role: n.view.Role(n.view.ID()), Settled: n.host.Log().Settled(),
	}
	for _, s := range n.host.Log().Standings() {
		p.Standings = append(p.Standings, &wire.Standing{Raft: uint64(s.Raft), Match: s.Match, Why: s.Why})
	}
	return p
}

// HandlePosition is a member's answer.
func (n *Part) HandlePosition(from core.NodeID, m *wire.Position) {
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
	if len(s.waiting) == 0 || n.view.Now() >= s.limit {
		n.clients.Reply(s.ID, s.view(s.answers))
	}
	return s.limit
}
