package status

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// surveyTimeout is how long a survey waits for answers on a local network.
const surveyTimeout = time.Second

// positions holds the answers to a survey, by member.
type positions map[core.NodeID]*wire.Position

// A survey is a request that waits for members to report the positions of their logs.
type survey struct {
	requests.Pending
	part     *Part
	nonce    uint64
	deadline core.Instant
	waiting  []core.NodeID // the members that have not answered
	answers  positions
	result   func(positions) any
}

// startSurvey asks the targets for their positions. The request is answered with the result
// of the answers that come in time.
func (p *Part) startSurvey(id uint64, targets []core.NodeID, result func(positions) any) {
	s := &survey{Pending: requests.Pending{ID: id}, part: p, nonce: p.clients.Ticket(), deadline: p.view.Deadline(surveyTimeout), answers: positions{}, result: result}
	for _, peer := range targets {
		if peer == p.view.ID() {
			s.answers[peer] = p.OwnPosition(0)
			continue
		}
		s.waiting = append(s.waiting, peer)
	}
	for _, peer := range s.waiting {
		p.host.AskPosition(peer, s.nonce)
	}
	p.clients.Wait(s)
}

// HandlePosition adds a member's answer to the survey that waits for it, if any.
func (p *Part) HandlePosition(from core.NodeID, m *wire.Position) {
	for s := range requests.Waiting[*survey](p.clients) {
		if at := slices.Index(s.waiting, from); s.nonce == m.Nonce && at >= 0 {
			s.waiting = slices.Delete(s.waiting, at, at+1)
			s.answers[from] = m
		}
	}
}

// Serve answers once all members have answered or the deadline has passed.
func (s *survey) Serve() core.Instant {
	if len(s.waiting) == 0 || s.part.view.Now() >= s.deadline {
		s.part.clients.Reply(s.ID, s.result(s.answers))
	}
	return s.deadline
}

// OwnPosition returns the position of this node's log, as the answer to a question with
// this nonce.
func (p *Part) OwnPosition(nonce uint64) *wire.Position {
	pos := &wire.Position{
		Nonce: nonce, Term: p.view.Log().Term(), Commit: p.view.Log().Commit(), Applied: p.view.Ledger().Applied(),
		First: p.host.Log().FirstIndex(), Last: p.host.Log().LastIndex(), Snapshot: p.host.Log().SnapshotIndex(),
		Role: p.view.Role(p.view.ID()), Settled: p.host.Log().Settled(), Obstacle: p.host.Obstacle(),
	}
	for _, s := range p.host.Log().Standings() {
		pos.Standings = append(pos.Standings, &wire.Standing{Raft: uint64(s.Raft), Match: s.Match, Why: s.Why})
	}
	return pos
}
