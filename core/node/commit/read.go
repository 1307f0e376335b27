package commit

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/wire"
)

const (
	// readRetry is how long an unanswered round waits, on a local network, before it is
	// asked again. The answer to an earlier try still counts.
	readRetry = 300 * time.Millisecond
	// readLimit is how long a read waits for a quorum on a local network.
	readLimit = 2 * time.Second
)

// A ReadIndex is the outcome of a read. If OK, then at some moment between question and
// answer Leader led in Term, and the log was committed up to Index.
type ReadIndex struct {
	OK     bool
	Index  uint64
	Term   uint64
	Leader core.NodeID

	sum uint64 // the digest of another leader's log at Index, or 0
}

// A read is one question that a quorum must confirm.
type read struct {
	done     func(ReadIndex)
	deadline core.Instant
	result   ReadIndex // set once its round is answered
	apply    bool      // it also waits until this node has applied result.Index
	extended bool      // the deadline was moved to wait for a relay
}

// reads are confirmed in rounds, one at a time. A read that comes during a round joins the next.
type reads struct {
	waiting []*read // for the next round
	asked   []*read // in the current round
	lagging []*read // confirmed, but not yet applied here

	// The current round has used tickets between first and ticket, which is 0 between rounds.
	first, ticket uint64
	commit        uint64 // this node's commit index when the round began
	retry         core.Instant
	remote        map[uint64]remoteRead // rounds of other members at this leader, by ticket
}

type remoteRead struct {
	from core.NodeID
	*wire.ReadIndex
}

// Confirm has a quorum confirm the leader and its commit index, and calls done with them.
func (p *Pipeline) Confirm(done func(ReadIndex)) { p.read(false, done) }

// Read is like Confirm, but also waits until this node has applied that index, so that done
// sees every change that was acknowledged before the call.
func (p *Pipeline) Read(done func(ReadIndex)) { p.read(true, done) }

// ReadFor is like Read for a client's request. It answers the client if there is no quorum,
// and calls done only if the read is confirmed and the client still waits.
func (p *Pipeline) ReadFor(client uint64, done func()) {
	p.Read(func(r ReadIndex) {
		if !r.OK {
			p.clients.Reply(client, p.NoQuorum())
		} else if p.clients.IsOpen(client) {
			done()
		}
	})
}

func (p *Pipeline) read(apply bool, done func(ReadIndex)) {
	p.reads.waiting = append(p.reads.waiting, &read{done: done, deadline: p.view.Deadline(readLimit), apply: apply})
	if p.reads.ticket == 0 {
		p.startRound()
	}
}

// WhenApplied calls done once this node has applied the log up to index, or a read would
// have timed out.
func (p *Pipeline) WhenApplied(index uint64, done func()) {
	if p.view.Ledger().Applied() >= index {
		done()
		return
	}
	r := &read{done: func(ReadIndex) { done() }, deadline: p.view.Deadline(readLimit), result: ReadIndex{Index: index}}
	p.reads.lagging = append(p.reads.lagging, r)
}

// startRound begins a round for all waiting reads.
func (p *Pipeline) startRound() {
	r := &p.reads
	r.asked, r.waiting, r.first, r.commit = r.waiting, nil, p.clients.Ticket(), p.view.Log().Commit()
	p.askRound()
}

// askRound sends the question of the current round under a new ticket.
func (p *Pipeline) askRound() {
	r := &p.reads
	r.ticket, r.retry = p.clients.Ticket(), p.view.Now().Add(readRetry+2*p.view.RoundTrip())
	switch leader := p.view.Leader().ID; {
	case p.view.Log().Leading():
		p.host.StepLog(replog.Read{Ticket: r.ticket})
	case leader != 0 && leader != p.view.ID():
		p.askReadIndex(leader, r.ticket)
	}
}

func (p *Pipeline) askReadIndex(leader core.NodeID, ticket uint64) {
	p.out.Send(leader, &wire.Envelope{Body: &wire.Envelope_ReadIndex{ReadIndex: &wire.ReadIndex{Id: ticket, Applied: p.view.Ledger().Applied()}}})
}

// inRound reports whether a ticket belongs to the current round.
func (r *reads) inRound(ticket uint64) bool {
	return r.ticket != 0 && r.first <= ticket && ticket <= r.ticket
}

// ReadAnswered takes the outcome of a round, this node's or another member's.
func (p *Pipeline) ReadAnswered(ticket uint64, result ReadIndex) {
	r := &p.reads
	if remote, ok := r.remote[ticket]; ok {
		delete(r.remote, ticket)
		term, _ := p.view.Log().TermAt(remote.Applied)
		p.out.Answer(remote.from, &wire.Envelope{Body: &wire.Envelope_ReadIndexed{ReadIndexed: &wire.ReadIndexed{
			Id: remote.Id, Index: result.Index, Term: result.Term, Leader: uint64(result.Leader),
			Sum: p.DigestAt(result.Index).GetSum(), Digest: p.DigestAt(remote.Applied), Applied: remote.Applied, AppliedTerm: term,
		}}})
		return
	}
	if !r.inRound(ticket) || !result.OK {
		return // advanceReads asks again
	}
	asked := r.asked
	r.asked, r.ticket = nil, 0
	for _, q := range asked {
		q.result = result
		if q.apply && p.view.Ledger().Applied() < result.Index {
			r.lagging = append(r.lagging, q)
			continue
		}
		p.finishRead(q)
	}
	if len(r.waiting) > 0 && r.ticket == 0 {
		p.startRound()
	}
}

// HandleReadIndex takes another member's question to the leader.
func (p *Pipeline) HandleReadIndex(from core.NodeID, m *wire.ReadIndex) {
	if !p.view.Log().Leading() {
		p.out.Answer(from, &wire.Envelope{Body: &wire.Envelope_ReadIndexed{ReadIndexed: &wire.ReadIndexed{Id: m.Id}}})
		return
	}
	ticket := p.clients.Ticket()
	p.reads.remote[ticket] = remoteRead{from, m}
	p.host.StepLog(replog.Read{Ticket: ticket})
}

// HandleReadIndexed takes the leader's answer.
func (p *Pipeline) HandleReadIndexed(m *wire.ReadIndexed) {
	if p.checkHistory(m) {
		p.ReadAnswered(m.Id, ReadIndex{OK: m.Index != 0, Index: m.Index, Term: m.Term, Leader: core.NodeID(m.Leader), sum: m.Sum})
	}
}

// advanceReads completes the reads that this node has caught up with, fails those that have
// waited too long, and repeats an unanswered round.
func (p *Pipeline) advanceReads() {
	r := &p.reads
	for len(r.lagging) > 0 && p.view.Ledger().Applied() >= r.lagging[0].result.Index {
		q := r.lagging[0]
		r.lagging = r.lagging[1:]
		p.finishRead(q)
	}
	r.lagging = p.expire(r.lagging)
	r.asked = p.expire(r.asked)
	r.waiting = p.expire(r.waiting)
	switch {
	case len(r.asked) == 0 && len(r.waiting) > 0:
		p.startRound()
	case len(r.asked) == 0:
		r.ticket = 0
	case p.view.Now() >= r.retry:
		p.askRound()
	}
}

// expire fails the reads whose deadline has passed, and returns the others. The list is
// sorted by deadline.
func (p *Pipeline) expire(list []*read) []*read {
	if len(list) == 0 || p.view.Now() < list[0].deadline {
		return list
	}
	now, kept := p.view.Now(), list[:0:0]
	for _, q := range list {
		if now >= q.deadline && !q.extended && p.host.SeeksRelay() {
			q.deadline, q.extended = now.Add(readLimit), true
		}
		if now < q.deadline {
			kept = append(kept, q)
			continue
		}
		q.done(ReadIndex{})
	}
	slices.SortStableFunc(kept, func(a, b *read) int { return cmp.Compare(a.deadline, b.deadline) })
	return kept
}

// nextRead returns when advanceReads must be called.
func (p *Pipeline) nextRead() core.Instant {
	r := &p.reads
	next := core.Never
	if len(r.asked) > 0 {
		next = r.retry
	}
	for _, list := range [...][]*read{r.asked, r.waiting, r.lagging} {
		if len(list) > 0 {
			next = core.Earlier(next, list[0].deadline)
		}
	}
	return next
}
