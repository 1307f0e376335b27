package keys

import (
	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// exchange is the state of the KeyAsk and KeyGiven frames that this node has sent.
type exchange struct {
	askedAt    core.Instant                 // when the last KeyAsk was sent
	asked      core.NodeID                  // to whom
	cursor     int                          // into the ledger's members, for asking them in turn
	unknown    int                          // counts the attempts that SawUnknownGeneration has made
	answeredAt map[core.NodeID]core.Instant // when each member was last sent a KeyGiven
}

// SawUnknownGeneration handles a datagram that this node has no key for. Its header is not
// authenticated, so a later generation only leads to one question a second, over a stream,
// to the claimed sender and to other members in alternation.
func (p *Part) SawUnknownGeneration(h seal.Header) {
	if h.Generation <= p.ring.Newest() || !p.mayAsk() {
		return
	}
	if p.exchange.unknown++; p.exchange.unknown%2 == 1 {
		p.ask(h.From)
	} else {
		p.askNextMember()
	}
}

// mayAsk reports whether the last KeyAsk was long enough ago for another.
func (p *Part) mayAsk() bool { return p.view.Now() >= p.exchange.askedAt.Add(keyRetry) }

// askNextMember asks the member whose turn it is, unless that one has left.
func (p *Part) askNextMember() {
	members := p.view.Ledger().Directory().Members()
	if !p.mayAsk() || len(members) == 0 {
		return
	}
	p.exchange.cursor++
	if m := members[p.exchange.cursor%len(members)]; m.State != directory.Left {
		p.ask(core.NodeID(m.Row.Id))
	}
}

// ask sends a KeyAsk to another member with a known address. The caller checks mayAsk.
func (p *Part) ask(id core.NodeID) {
	if _, known := p.view.Addr(id); !known || id == p.view.ID() {
		return
	}
	p.exchange.askedAt, p.exchange.asked = p.view.Now(), id
	p.out.Send(id, &wire.Envelope{Body: &wire.Envelope_KeyAsk{KeyAsk: &wire.KeyAsk{Generation: uint32(p.verified)}}})
}

// HandleKeyAsk sends the newest key to a member that has an older one.
func (p *Part) HandleKeyAsk(from core.NodeID, m *wire.KeyAsk) {
	now := p.view.Now()
	if seal.Generation(m.Generation) >= p.verified || now < p.exchange.answeredAt[from].Add(keyRetry/2) {
		return
	}
	given := p.WrapFor(from)
	if given == nil {
		return
	}
	p.exchange.answeredAt[from] = now
	p.out.Send(from, &wire.Envelope{Body: &wire.Envelope_KeyGiven{KeyGiven: given}})
	// A leader cannot wrap a borrowed key for itself. Without help, one that has just
	// joined would have to make a new key.
	if from == p.view.Leader().ID && p.view.Ledger().Authority().WrappedFor(from) == nil && !p.rotation.inFlight {
		p.wrapMissing()
	}
}

// WrapFor returns the newest key wrapped for a member. It returns nil if the member has no
// credential, or this node has not read that key from the log.
func (p *Part) WrapFor(id core.NodeID) *wire.KeyGiven {
	c, known := p.view.Ledger().Authority().Credential(id)
	if !known || !p.hasCurrentKey() {
		return nil
	}
	sealed, err := p.vault.Seal(c.WrapKey, p.wrapContext(p.verified), p.ring.Secret())
	if err != nil {
		return nil
	}
	return &wire.KeyGiven{Generation: uint32(p.verified), Sealed: sealed, Commit: p.view.Log().Commit()}
}

// HandleKeyGiven handles the answer to a recent KeyAsk. It fetches the log from any sender,
// but borrows the key only from the member that was asked last.
func (p *Part) HandleKeyGiven(from core.NodeID, m *wire.KeyGiven) {
	if p.ring == nil || p.view.Now() >= p.exchange.askedAt.Add(maxKeyWait) {
		return
	}
	if from == p.exchange.asked {
		p.Borrow(from, m, m.Commit)
	}
	p.host.FetchLog(from, m.Commit)
}
