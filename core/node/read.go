package node

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/wire"
)

const (
	// readAgain is when an unanswered round is asked once more, on a local
	// network. The answer to an earlier asking still counts.
	readAgain = 300 * time.Millisecond
	// readLimit is how long a read waits for a quorum there.
	readLimit = 2 * time.Second
)

// readResult says that, at some moment between question and answer, leader led
// in term and everything up to index was committed.
type readResult struct {
	ok     bool
	index  uint64
	term   uint64
	leader core.NodeID
}

// read is one question that must be confirmed by a quorum.
type read struct {
	done  func(readResult)
	limit core.Instant
	// index is set once the round is answered: done when applied that far.
	result readResult
	local  bool // wait until this node has applied it
	// extended means that limit was moved to wait for a relay.
	extended bool
}

// reads are answered by rounds, one at a time: whoever asks while a round is
// under way joins the next, for only a round begun after the question counts.
type reads struct {
	waiting []*read // for the next round
	asked   []*read // on the round under way
	lagging []*read // answered, but not yet applied here
	ticket  uint64  // of the round under way; 0: none
	first   uint64  // the round's first ticket; each asking has a new one
	again   core.Instant
	// remote are rounds that other nodes asked of this leader, by ticket.
	remote map[uint64]remoteRead
	next   uint64
}

type remoteRead struct {
	from core.NodeID
	id   uint64
}

// readIndex asks for a linearizable point. With local, done is called when
// this node's ledger has reached it.
func (n *Node) readIndex(local bool, done func(readResult)) {
	r := &read{done: done, limit: n.now.Add(n.timeout(readLimit)), local: local}
	n.reads.waiting = append(n.reads.waiting, r)
	if n.reads.ticket == 0 {
		n.startRound()
	}
}

// readFor goes on with a client's request once this node has applied what a quorum had
// agreed on when asked. Without a quorum the client is told so.
func (n *Node) readFor(id uint64, done func()) {
	n.readIndex(true, func(res readResult) {
		if !res.ok {
			n.reply(id, n.noQuorum(), true)
		} else if n.asks(id) {
			done()
		}
	})
}

// whenApplied goes on once this node has applied the log up to an index, or has not for
// readLimit.
func (n *Node) whenApplied(index uint64, then func()) {
	if n.ledger.Applied() >= index {
		then()
		return
	}
	r := &read{done: func(readResult) { then() }, limit: n.now.Add(n.timeout(readLimit)), result: readResult{index: index}}
	n.reads.lagging = append(n.reads.lagging, r)
}

// startRound puts all waiting questions on one round.
func (n *Node) startRound() {
	r := &n.reads
	r.asked, r.waiting, r.first = r.waiting, nil, r.next+1
	n.askRound()
}

// askRound asks the round's question under a new ticket.
func (n *Node) askRound() {
	r := &n.reads
	r.next++
	r.ticket, r.again = r.next, n.now.Add(readAgain+2*n.condition.roundTrip)
	switch leader := n.leader(); {
	case n.replog.Leading():
		n.replogStep(replog.Read{Ticket: r.ticket})
	case leader.id != 0 && leader.id != n.self.id:
		n.sendTo(leader.id, &wire.Envelope{Body: &wire.Envelope_ReadIndex{ReadIndex: &wire.ReadIndex{Id: r.ticket}}})
	}
}

// readAnswered is the end of a round, of this node's own or of another's.
func (n *Node) readAnswered(ticket uint64, res readResult) {
	r := &n.reads
	if from, ok := r.remote[ticket]; ok {
		delete(r.remote, ticket)
		n.answerTo(from.from, &wire.Envelope{Body: &wire.Envelope_ReadIndexed{ReadIndexed: &wire.ReadIndexed{
			Id: from.id, Index: res.index, Term: res.term, Leader: uint64(res.leader),
		}}})
		return
	}
	if r.ticket == 0 || ticket < r.first || ticket > r.ticket || !res.ok {
		return // asked again at its time
	}
	asked := r.asked
	r.asked, r.ticket = nil, 0
	for _, q := range asked {
		q.result = res
		if q.local && n.ledger.Applied() < res.index {
			r.lagging = append(r.lagging, q)
			continue
		}
		q.done(res)
	}
	if len(r.waiting) > 0 && r.ticket == 0 {
		n.startRound()
	}
}

// readAsked is another node's question to the leader.
func (n *Node) readAsked(from core.NodeID, m *wire.ReadIndex) {
	if !n.replog.Leading() {
		n.answerTo(from, &wire.Envelope{Body: &wire.Envelope_ReadIndexed{ReadIndexed: &wire.ReadIndexed{Id: m.Id}}})
		return
	}
	n.reads.next++
	n.reads.remote[n.reads.next] = remoteRead{from: from, id: m.Id}
	n.replogStep(replog.Read{Ticket: n.reads.next})
}

// readIndexedCame is the leader's answer.
func (n *Node) readIndexedCame(m *wire.ReadIndexed) {
	n.readAnswered(m.Id, readResult{ok: m.Index != 0, index: m.Index, term: m.Term, leader: core.NodeID(m.Leader)})
}

// serveReads answers what this node has meanwhile applied, asks again what
// went unanswered, and gives up on what waited too long.
func (n *Node) serveReads() {
	r := &n.reads
	for len(r.lagging) > 0 && n.ledger.Applied() >= r.lagging[0].result.index {
		q := r.lagging[0]
		r.lagging = r.lagging[1:]
		q.done(q.result)
	}
	r.lagging = n.expireReads(r.lagging)
	r.asked = n.expireReads(r.asked)
	r.waiting = n.expireReads(r.waiting)
	switch {
	case len(r.asked) == 0 && len(r.waiting) > 0:
		n.startRound()
	case len(r.asked) == 0:
		r.ticket = 0
	case n.now >= r.again:
		n.askRound()
	}
}

// expireReads ends the questions whose time is over and gives back the rest.
func (n *Node) expireReads(list []*read) []*read {
	if len(list) == 0 || n.now < list[0].limit { // in order of asking: the first ends first
		return list
	}
	kept := list[:0:0]
	for _, q := range list {
		if n.now >= q.limit && !q.extended && n.seeksRelay() {
			q.limit, q.extended = n.now.Add(readLimit), true
		}
		if n.now < q.limit {
			kept = append(kept, q)
			continue
		}
		q.done(readResult{})
	}
	slices.SortStableFunc(kept, func(a, b *read) int { return cmp.Compare(a.limit, b.limit) })
	return kept
}

// seeksRelay reports whether this node has just found its link to a living leader
// broken, and may soon reach it through a relay.
func (n *Node) seeksRelay() bool {
	leader := n.leader().id
	row, known := n.membership.Table().Get(leader)
	return known && leader != n.self.id && row.Living() && n.routes.Changing(n.now, leader)
}

// nextRead is when serveReads has something to do.
func (n *Node) nextRead() core.Instant {
	r := &n.reads
	next := core.Never
	if len(r.asked) > 0 {
		next = r.again
	}
	for _, list := range [][]*read{r.asked, r.waiting, r.lagging} {
		if len(list) > 0 {
			next = core.Earlier(next, list[0].limit)
		}
	}
	return next
}
