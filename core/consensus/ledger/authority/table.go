package authority

import (
	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// A View reads the tokens, credentials and keys.
type View struct {
	// certificate is that of the certificate authority. If it is empty, so are all other fields.
	certificate []byte
	// tokens has at most KeepTokens, the oldest first. Their IDs differ, and none is used more often
	// than it allows. Readers share the slice, so a change replaces it.
	tokens []*wire.JoinToken
	// credentials has each member and worker that was admitted, until it leaves or is forgotten.
	credentials map[core.NodeID]*wire.Credential
	// keys has at most KeepKeys consecutive generations, the oldest first. Only the newest has wraps,
	// which are sorted by node. Readers share the slice, so a change replaces it.
	keys []*wire.DatagramKey
}

// A Table changes the tokens, credentials and keys.
type Table struct{ View }

// New returns the table of a cluster without an authority.
func New() Table { return Table{View{credentials: map[core.NodeID]*wire.Credential{}}} }

// Certificate returns the certificate of the cluster's authority. It is empty if there is none.
func (v *View) Certificate() []byte { return v.certificate }

// CheckEnabled refuses a command in a cluster without an authority.
func (v *View) CheckEnabled() *wire.Verdict {
	if len(v.certificate) > 0 {
		return nil
	}
	verdict := subject.Refuse(core.CodeNo, "this cluster has no credentials, because it was created with hb node --dev")
	verdict.Hint = "hb init creates a cluster that other machines can join"
	return verdict
}

// Found gives the cluster its authority, its first member and its first token.
func (t *Table) Found(certificate []byte, founder *wire.Credential, first *wire.JoinToken) {
	clear(t.credentials)
	t.install(certificate, founder, first)
}

// Replace gives the cluster a new authority, whose private key holder has. All machines stay admitted,
// but their certificates and all earlier tokens become void. Replace reports whether the datagram
// keys are lost, because holder cannot unwrap them. The leader then creates a first one again.
func (t *Table) Replace(certificate []byte, holder *wire.Credential, first *wire.JoinToken) (keysLost bool) {
	for _, old := range t.AllAdmitted() {
		c := t.edit(old)
		c.Certificate = nil
		c.UntilNanos = 0
		c.Authority = nil
	}
	// The holder comes after the loop, to keep its certificate, and before WrappedFor, which needs its key.
	t.install(certificate, holder, first)
	if t.WrappedFor(core.NodeID(holder.Node)) != nil {
		return false
	}
	t.keys = nil
	return true
}

func (t *Table) install(certificate []byte, holder *wire.Credential, first *wire.JoinToken) {
	holder.Token = first.Id
	t.certificate = certificate
	t.tokens = []*wire.JoinToken{first}
	t.Admit(holder)
}
