package commit

import (
	"slices"

	"hb/core"
	"hb/core/wire"
)

// A copy of a request can sit in a stalled stream, or in the socket of a frozen leader, until its sender no
// longer waits for it. The leader therefore takes a copy at once only if
//
//   - it was sent to this leader's present term,
//   - no later copy of any request of its sender has overtaken it, and
//   - the request has not been answered before (results.go).
//
// If a copy may be late, the leader drops it and challenges the sender. A sender that still waits sends the
// request again, with the challenge's timestamp. A needless challenge thus costs a round trip but loses no
// write, and only the leader's own clock is read.

// serials holds the highest serial that each member has sent to this leader.
type serials map[core.NodeID]uint64

// observe records the serial of a copy, and reports whether a later copy has come before it.
func (s serials) observe(from core.NodeID, serial uint64) (overtaken bool) {
	overtaken = serial <= s[from]
	s[from] = max(s[from], serial)
	return overtaken
}

// mustBeFresh reports whether a command does harm if it takes effect after its client has given up.
func mustBeFresh(c *wire.Command) bool { return c.GetSubmit().GetSpec().GetExec() }

// mayBeLate reports whether the leader must challenge a copy.
func (p *Pipeline) mayBeLate(m *wire.Propose, overtaken bool) bool {
	switch {
	case m.Serial == 0: // hb 0.9 and earlier know no challenges
		return false
	case overtaken || m.Term != p.view.Log().Term():
		return true
	case m.Stamp != 0:
		return p.view.Now().Sub(core.Instant(m.Stamp)) > p.view.Timeout(ProposeLimit)
	}
	return mustBeFresh(m.Command) || m.Repeat && !p.results.covers(m.Applied)
}

// challenge asks the proposer of a dropped command, which may be this node, to send it again.
func (p *Pipeline) challenge(c *wire.Command) {
	p.pending.remove(c)
	from := core.NodeID(c.Proposer)
	challenge := &wire.Challenge{Term: p.view.Log().Term(), Serial: p.serials[from], Stamp: int64(p.view.Now())}
	if from == p.view.ID() {
		p.handleChallenge(c.Id, challenge)
		return
	}
	m := &wire.Proposed{Id: c.Id, Verdict: wire.VerdictOf(errNotLeading()), Challenge: challenge}
	p.out.Answer(from, &wire.Envelope{Body: &wire.Envelope_Proposed{Proposed: m}})
}

// handleChallenge sends a proposal again if it is still wanted.
func (p *Pipeline) handleChallenge(id uint64, challenge *wire.Challenge) {
	pr := p.proposals.open[id]
	if pr == nil || pr.client != 0 && !p.clients.IsOpen(pr.client) {
		return
	}
	if pr.challenge == nil && pr.extension == 0 { // the first challenge does not count against the deadline
		pr.deadline = max(pr.deadline, p.view.Deadline(ProposeLimit))
	}
	// A node that has started from a copy of its disk may have lower serials than the leader has already seen.
	p.proposals.serial = max(p.proposals.serial, challenge.Serial)
	pr.challenge = challenge
	pr.sent = 0
	pr.copies--
	p.transmit(pr)
}

// nextCopy returns the message that takes a proposal to a remote leader.
func (p *Pipeline) nextCopy(pr *proposal) *wire.Propose {
	p.proposals.serial = max(p.proposals.serial+1, p.clients.Ticket())
	m := &wire.Propose{Id: pr.command.Id, Command: pr.command, Serial: p.proposals.serial, Term: p.view.Leader().Term}
	if pr.copies > 0 {
		m.Repeat = true
		m.Applied = pr.applied
	}
	if c := pr.challenge; c != nil && c.Term >= m.Term {
		m.Term = c.Term
		m.Stamp = c.Stamp
	}
	return m
}

// takeBatch empties the batch, and returns the commands that still belong in the log. It omits commands that
// an earlier leader has already logged. It challenges commands that must be fresh, but have waited too long
// for the disk or for a frozen process.
func (p *Pipeline) takeBatch() []*wire.Command {
	commands := slices.DeleteFunc(p.batch.take(), func(c *wire.Command) bool {
		if c.Id == 0 {
			return false
		}
		accepted, open := p.pending.ids[proposalID{c.Proposer, c.Id}]
		stale := open && mustBeFresh(c) && p.view.Now().Sub(accepted) > core.ExecStartWithin
		if stale {
			p.challenge(c)
		}
		return stale || !open
	})
	return append(commands, p.batch.take()...) // this node has answered its own challenges
}
