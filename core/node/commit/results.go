package commit

import (
	"hb/core"
	"hb/core/wire"
)

// keepResults is how many request results a member caches. If an older request is repeated,
// its sender must first confirm that it still waits for the answer.
const keepResults = 2048

// results holds the results of the latest proposals of all members, so that a leader answers a
// repeat without applying it again. Every member keeps them, because it may be the next leader.
type results struct {
	limit int
	byID  map[proposalID]Result
	order []proposalID // oldest first
	// known is the index after which no result is missing. It means nothing while byID is nil.
	known uint64
}

// add remembers the first result of a command. Applied is the last index that the ledger has applied.
func (s *results) add(c *wire.Command, r Result, applied uint64) {
	if s.byID == nil {
		s.byID = map[proposalID]Result{}
		s.known = applied
	}
	if c.GetNote() != nil {
		return // it is never repeated, and would only displace the results of others
	}
	id := proposalID{c.Proposer, c.Id}
	if _, seen := s.byID[id]; seen {
		return
	}
	if len(s.order) == s.limit {
		oldest := s.order[0]
		s.known = max(s.known, s.byID[oldest].Fence.Index())
		delete(s.byID, oldest)
		s.order = s.order[1:]
	}
	s.byID[id] = r
	s.order = append(s.order, id)
}

// find returns the result of the proposal that m repeats, if there is one.
func (s *results) find(from core.NodeID, m *wire.Propose) (Result, bool) {
	r, found := s.byID[proposalID{uint64(from), m.Id}]
	return r, found && m.Repeat
}

// covers reports whether all results after an index are remembered.
func (s *results) covers(index uint64) bool { return s.byID != nil && index >= s.known }

// LedgerReplaced forgets the results, because those of the skipped entries are unknown.
func (p *Pipeline) LedgerReplaced() { p.results = results{limit: p.results.limit} }
