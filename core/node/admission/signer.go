package admission

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// notaryRetry is how long after an error the notary is tried again.
const notaryRetry = 2 * time.Second

// A Notary does all that needs the private key of the cluster's certificate authority. The
// driver gives one to each node with credentials. A call may take as long as a signature.
type Notary interface {
	// Open decrypts and keeps the key, which the log has sealed for this node. Authority
	// is the certificate of the CA.
	Open(authority, sealed []byte) error
	// Close discards the key.
	Close()
	// Certify signs a member's certificate at the time wall, and returns when it expires.
	// Both are Unix times in nanoseconds.
	Certify(c *wire.Credential, wall int64) (certificate []byte, until int64, err error)
	// SealFor encrypts the key for another voter's wrapping key.
	SealFor(wrap []byte) ([]byte, error)
	// Sign signs an endorsement with this node's own key.
	Sign(statement []byte) []byte
	// Verify reports whether the owner of a public key has signed an endorsement.
	Verify(key, statement, signature []byte) bool
}

// updateCAKey keeps the CA key open exactly while this node votes and the log has a copy for it.
func (p *Part) updateCAKey() {
	c, _ := p.view.Ledger().Authority().Credential(p.view.ID())
	sealed := c.GetAuthority()
	if !p.view.Votes() {
		sealed = nil
	}
	if bytes.Equal(sealed, p.openKey) {
		return
	}
	p.notary.Close()
	p.openKey = nil
	if len(sealed) == 0 {
		return
	}
	if err := p.notary.Open(p.view.Ledger().Authority().Certificate(), sealed); err != nil {
		p.notaryFailed("this node cannot open the key of the cluster's certificate authority", err)
		return
	}
	p.openKey = sealed
}

// hasCAKey reports whether the notary can sign.
func (p *Part) hasCAKey() bool { return len(p.openKey) > 0 }

// notaryFailed schedules another attempt, and logs the error unless it repeats the last.
func (p *Part) notaryFailed(what string, err error) {
	p.checkWithin(notaryRetry)
	if text := fmt.Sprintf("%s: %v", what, err); text != p.lastError {
		p.lastError = text
		p.out.Log(true, text)
	}
}

// isSigner reports whether this node signs for the cluster. The signer is the leader or,
// while the leader lacks the CA key, the living holder with the lowest ID. If two nodes sign
// at once, the ledger keeps the first certificate.
func (p *Part) isSigner() bool {
	self, leader := p.view.ID(), p.view.Leader().ID
	if !p.hasCAKey() || leader == 0 {
		return false
	}
	if c, _ := p.view.Ledger().Authority().Credential(leader); leader == self || len(c.GetAuthority()) > 0 {
		return leader == self
	}
	for _, c := range p.view.Ledger().Authority().Credentials() {
		id := core.NodeID(c.Node)
		if row, known := p.view.Table().Get(id); len(c.Authority) > 0 && known && row.Living() {
			return id == self
		}
	}
	return false
}

// certifyPending proposes a certificate for each credential that has none.
func (p *Part) certifyPending() {
	for _, c := range p.view.Ledger().Authority().AdmittedFunc(func(c *wire.Credential) bool { return len(c.Certificate) == 0 }) {
		certificate, until, err := p.notary.Certify(c, p.view.ClusterWall())
		if err != nil {
			p.notaryFailed("this node cannot make a certificate for "+c.Name, err)
			continue
		}
		certify := &wire.Certify{Node: c.Node, SignKey: c.SignKey, Certificate: certificate, UntilNanos: until}
		p.proposeAsSigner(&wire.Command{Body: &wire.Command_Certify{Certify: certify}})
	}
}

// entrustVoters proposes a copy of the CA key for each voter that has none, and the removal
// of the copies of members that no longer vote.
func (p *Part) entrustVoters() {
	for _, c := range p.view.Ledger().Authority().Credentials() {
		raft, _ := p.view.RaftOf(core.NodeID(c.Node))
		votes := slices.Contains(p.view.Log().Voters(), raft)
		if votes == (len(c.Authority) > 0) {
			continue
		}
		entrust := &wire.Entrust{Node: c.Node, WrapKey: c.WrapKey}
		if votes {
			sealed, err := p.notary.SealFor(c.WrapKey)
			if err != nil {
				p.notaryFailed("this node cannot encrypt the key of the cluster's certificate authority for "+c.Name, err)
				continue
			}
			entrust.Sealed, entrust.Endorsements = sealed, p.endorse(c)
		}
		p.proposeAsSigner(&wire.Command{Body: &wire.Command_Entrust{Entrust: entrust}})
	}
}

// proposeAsSigner proposes c, and schedules a check for when it has succeeded or failed.
func (p *Part) proposeAsSigner(c *wire.Command) {
	p.inFlight++
	p.commit.Propose(c, func(commit.Result) {
		p.inFlight--
		p.checkWithin(0)
	})
}
