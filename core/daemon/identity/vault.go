package identity

import (
	"crypto/rand"

	"hb/core/node/keys"
	"hb/core/trust/pki"
)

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
