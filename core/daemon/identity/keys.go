package identity

import (
	"crypto/rand"
	"time"

	"hb/core"
	"hb/core/node/admission"
	"hb/core/node/keys"
	"hb/core/trust/pki"
	"hb/core/wire"
)

// notary is the admission.Notary of a node with credentials. The loop alone uses it.
type notary struct {
	keys      *pki.Keys
	cluster   core.ClusterID
	authority *pki.Authority // nil: this node does not hold its key
}

// Notary returns a new notary, or nil if c is nil.
func (c *Credentials) Notary() admission.Notary {
	if c == nil {
		return nil
	}
	own := c.current.Load()
	return &notary{keys: own.Keys, cluster: own.Identity.Cluster}
}

// Open decrypts the authority's key.
func (n *notary) Open(authority, sealed []byte) (err error) {
	n.authority, err = pki.OpenAuthority(authority, sealed, n.keys)
	return err
}

// Close forgets the authority's key.
func (n *notary) Close() { n.authority = nil }

// Certify issues a certificate, and returns it with its expiry.
func (n *notary) Certify(c *wire.Credential, wall int64) ([]byte, int64, error) {
	if n.authority == nil {
		return nil, 0, errNoKey
	}
	id := pki.Identity{
		Cluster: n.cluster, Node: core.NodeID(c.Node), Role: pki.RoleMember, Name: c.Name,
		Expiry: time.Unix(0, wall).Add(pki.Lifetime).Truncate(time.Second), // as the certificate says it
	}
	if c.Worker != nil {
		id.Role = pki.RoleWorker
	}
	cert, err := n.authority.Sign(id, pki.PublicKeys{Sign: c.SignKey, Wrap: c.WrapKey}, n.notBefore(wall))
	return cert, id.Expiry.UnixNano(), err
}

// notBefore returns the start of a certificate issued at wall: the second in which the cluster was
// founded, so that it stays valid if a clock that is ahead gets corrected. The nanoseconds of wall
// are kept, because they make serial numbers unique.
func (n *notary) notBefore(wall int64) time.Time {
	now := time.Unix(0, wall)
	founded, err := pki.FoundedAt(n.authority.Certificate())
	if err != nil || founded.After(now) {
		return now
	}
	return founded.Truncate(time.Second).Add(time.Duration(now.Nanosecond()))
}

// SealFor seals the key to another voter.
func (n *notary) SealFor(wrap []byte) ([]byte, error) {
	if n.authority == nil {
		return nil, errNoKey
	}
	return n.authority.SealFor(wrap)
}

const endorsementContext = "endorsement"

// Sign signs an endorsement.
func (n *notary) Sign(statement []byte) []byte { return n.keys.Prove(endorsementContext, statement) }

// Verify checks the signature of an endorsement.
func (n *notary) Verify(key, statement, signature []byte) bool {
	public := n.keys.Public() // Proven wants a wrapping key, but does not use it
	public.Sign = key
	return pki.Proven(public, endorsementContext, statement, signature)
}

var errNoKey = core.Faultf(core.CodeInternal, "this node does not hold the key of the cluster's certificate authority")

// vault is the keys.Vault of a node with credentials: its keys, and the system's
// random source.
type vault struct{ keys *pki.Keys }

// Vault returns the node's vault, or nil if c is nil.
func (c *Credentials) Vault() keys.Vault {
	if c == nil {
		return nil
	}
	return vault{c.current.Load().Keys}
}

// Seal encrypts to a member's wrapping key.
func (v vault) Seal(wrap []byte, context string, plain []byte) ([]byte, error) {
	return pki.Seal(wrap, context, plain)
}

// Open decrypts what was sealed for this node.
func (v vault) Open(context string, sealed []byte) ([]byte, error) {
	secret, err := v.keys.Open(context, sealed)
	return secret.Reveal(), err
}

// Shared returns the secret shared with the owner of a wrapping key.
func (v vault) Shared(wrap []byte) ([]byte, error) {
	secret, err := v.keys.Shared(wrap)
	return secret.Reveal(), err
}

// Secret returns n random bytes.
func (v vault) Secret(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}
