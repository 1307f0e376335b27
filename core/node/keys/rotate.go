package keys

import (
	"strings"
	"time"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/trust/seal"
	"hb/core/wire"
)

const (
	// keyRetry is the interval between requests for a missing key, and between attempts
	// to propose one.
	keyRetry = time.Second
	// maxKeyWait is how long a node waits for a key that it has asked for. A leader then
	// makes a new one, because all members that knew the last may be gone.
	maxKeyWait = 10 * time.Second
)

// rotation is the state of this node's proposals about keys.
type rotation struct {
	inFlight     bool         // a RotateKey or WrapKey is proposed and not answered yet
	due          core.Instant // when the leader calls maintainKey
	missingSince core.Instant // when the leader found that it lacks the newest key, or 0
}

// Rotate asks for a new generation of the key. The answer is a [View], sent once the
// generation is committed.
type Rotate struct{ request }

func (p *Part) handleRotate(id uint64) {
	if f := p.checkRotate(); f != nil {
		p.clients.Reply(id, f)
		return
	}
	p.rotate(id, "asked for by hb keys rotate", func(f *core.Fault) {
		p.proposalDone(f)
		if f != nil {
			p.clients.Reply(id, f)
			return
		}
		p.commit.Read(func(commit.ReadIndex) { p.clients.Reply(id, p.describe()) })
	})
}

// checkRotate returns an error unless this node can rotate the key for a client.
func (p *Part) checkRotate() *core.Fault {
	if f := p.checkEnabled(); f != nil {
		return f
	}
	switch {
	case p.view.Leader().ID == 0:
		return p.commit.NoQuorum()
	case p.wouldLoseSecrets():
		return core.Faultf(core.CodeBusy, "this node does not have the cluster's newest key yet, without which secrets would be lost").
			WithHint("try again in a moment, or on another member")
	}
	return nil
}

// maintainKey proposes a new generation if the log has no usable one, and otherwise the
// wrapped copies that are missing. Only the leader calls it.
func (p *Part) maintainKey() {
	state, now, r := p.view.Ledger(), p.view.Now(), &p.rotation
	switch {
	case state.Authority().DatagramKey() == nil:
		p.rotate(0, "the cluster begins", p.proposalDone)
	case state.KeyIsStale() && !p.wouldLoseSecrets():
		p.rotate(0, state.KeyStaleReason(), p.proposalDone)
	case p.verified < p.newestInLog():
		if r.missingSince == 0 {
			r.missingSince = now
		}
		if now >= r.missingSince.Add(maxKeyWait) {
			p.replaceMissingKey()
		}
		r.due = now.Add(keyRetry)
		return
	default:
		p.wrapMissing()
	}
	r.missingSince = 0
}

// replaceMissingKey makes a new key on a leader that cannot get the newest. That loses all
// secrets, so it hands over instead if another voter has the key.
func (p *Part) replaceMissingKey() {
	state := p.view.Ledger()
	if p.wouldLoseSecrets() {
		for _, id := range p.view.Voters() {
			if raft, _ := p.view.RaftOf(id); id != p.view.ID() && state.Authority().WrappedFor(id) != nil && p.view.Responsive(raft) {
				p.host.HandOver(raft)
				return
			}
		}
		p.out.Log(true, "no voter that has the cluster key answers, so this leader makes a new one; set these secrets again: "+strings.Join(state.Values().Secrets(), ", "))
	}
	p.rotate(0, "nobody knew the last", p.proposalDone)
}

// rotate proposes the next generation, wrapped for every member with a credential. The log
// names the user of the request client, which is 0 if the leader acts by itself. Done must
// call proposalDone.
func (p *Part) rotate(client uint64, why string, done func(*core.Fault)) {
	key, g := p.vault.Secret(keyBytes), p.newestInLog()+1
	wraps, err := p.wrapAll(p.view.Ledger().Authority().Credentials(), g, key)
	if err != nil {
		done(core.Faultf(core.CodeInternal, "this node cannot encrypt the new key for the members: %v", err))
		return
	}
	p.rotation.inFlight = true
	rotate := &wire.RotateKey{Generation: uint32(g), Wraps: wraps, Why: why, Earlier: p.sealEarlierKeys(g, key)}
	c := p.commit.WithUser(client, &wire.Command{Body: &wire.Command_RotateKey{RotateKey: rotate}})
	propose := p.commit.Propose
	if client == 0 { // the next leader may have the key that this one lacks
		propose = p.commit.Decide
	}
	propose(c, func(r commit.Result) { done(r.Err()) })
}

// wrapMissing proposes copies of the newest key for the members that have none in the log.
func (p *Part) wrapMissing() {
	state, g := p.view.Ledger(), p.newestInLog()
	var missing []*wire.Credential
	for _, c := range state.Authority().Credentials() {
		if state.Authority().WrappedFor(core.NodeID(c.Node)) == nil {
			missing = append(missing, c)
		}
	}
	if len(missing) == 0 || p.verified != g {
		return
	}
	wraps, err := p.wrapAll(missing, g, p.ring.Secret())
	if err != nil {
		p.proposalDone(core.Faultf(core.CodeInternal, "%v", err))
		return
	}
	p.rotation.inFlight = true
	c := &wire.Command{Body: &wire.Command_WrapKey{WrapKey: &wire.WrapKey{Generation: uint32(g), Wraps: wraps}}}
	p.commit.Propose(c, func(r commit.Result) { p.proposalDone(r.Err()) })
}

// wrapAll wraps a key for members. It skips those with an invalid public key, and fails
// only if it has skipped all.
func (p *Part) wrapAll(members []*wire.Credential, g seal.Generation, key []byte) ([]*wire.WrappedKey, error) {
	var wraps []*wire.WrappedKey
	var lastErr error
	for _, c := range members {
		sealed, err := p.vault.Seal(c.WrapKey, p.wrapContext(g), key)
		if err != nil {
			lastErr = err
			continue
		}
		wraps = append(wraps, &wire.WrappedKey{Node: c.Node, WrapKey: c.WrapKey, Sealed: sealed})
	}
	if len(wraps) == 0 {
		return nil, lastErr
	}
	return wraps, nil
}

// proposalDone ends a proposal about keys, and schedules another attempt if it has failed.
func (p *Part) proposalDone(f *core.Fault) {
	p.rotation.inFlight = false
	if f != nil {
		p.rotation.due = p.view.Now().Add(keyRetry)
	}
}
