package keys

import (
	"bytes"
	"fmt"
	"time"

	"math/rand/v2"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// Vault holds a node's private keys, and all that is done with them. It may be
// slow (tens of microseconds), and it draws from a source of chance of its own
// that nobody can guess.
type Vault interface {
	// Seal encrypts something to a member's wrapping key; nobody else can open
	// it, and only for the same context.
	Seal(wrap []byte, context string, plain []byte) ([]byte, error)
	// Open is the way back, of what was sealed to this node's own.
	Open(context string, sealed []byte) ([]byte, error)
	// Shared is the secret that only this node and whoever has a wrapping key
	// know.
	Shared(wrap []byte) ([]byte, error)
	// Secret makes so many bytes that nobody can guess.
	Secret(n int) []byte
}

// sharedSecret is what this node has in common with a member's wrapping key.
type sharedSecret struct {
	wrap   string
	secret func() []byte // a function, so that nothing that prints a node prints it
}

const (
	keyBytes = 32
	// keyAgain is how often a missing key is asked for, and given to one member.
	keyAgain = time.Second
	// keyless is how long a leader looks for somebody who knows the newest key
	// before it makes another: all who knew it may be gone.
	keyless = 10 * time.Second
)

// keyContext is what a generation's key is wrapped for.
func (n *Part) keyContext(g uint32) string {
	return fmt.Sprintf("datagrams of %s, generation %d", n.view.Self().Cluster, g)
}

// Joined begins to seal, for a member of a cluster with credentials. Datagrams
// carry the tag of the first epoch: members of a later one must see who is left
// behind in an earlier.
func (n *Part) Joined(r *rand.Rand) {
	if n.vault == nil || !n.view.Self().Joined {
		return
	}
	n.shared, n.given = map[core.NodeID]sharedSecret{}, map[core.NodeID]core.Instant{}
	n.ring = seal.New(seal.Options{
		Cluster: wire.TagOf(n.view.Self().Cluster, 0), Self: n.view.ID(), Instance: n.view.Self().Instance,
		Start: r.Uint32(), Shared: n.sharedWith,
	})
	n.ring.Advance(n.view.Wall())
	n.changed, n.asked = true, -core.Instant(keyAgain)
	n.sure, n.lent = 0, lentKey{}
}

// sharedWith is the secret in common with a member; not ok for who is none.
func (n *Part) sharedWith(id core.NodeID) ([]byte, bool) {
	c, known := n.view.Ledger().Credential(id)
	if !known {
		return nil, false
	}
	if s, has := n.shared[id]; has && s.wrap == string(c.WrapKey) {
		return s.secret(), true
	}
	secret, err := n.vault.Shared(c.WrapKey)
	if err != nil {
		return nil, false
	}
	n.shared[id] = sharedSecret{string(c.WrapKey), func() []byte { return secret }}
	return secret, true
}

// touchesKeys says whether an outcome may have changed who knows which key.
func touchesKeys(o *ledger.Outcome) bool {
	switch o.Command.GetBody().(type) {
	case *wire.Command_RotateKey, *wire.Command_WrapKey, *wire.Command_Admit, *wire.Command_Forget:
		return true
	}
	return o.Command.GetMemberDown().GetReason() == ledger.Left
}

// Advance follows the log, and on the leader sees to it that the log has what
// everybody needs.
func (n *Part) Advance() {
	if n.ring == nil {
		return
	}
	n.ring.Turn(n.view.Now())
	n.grantEarly()
	n.judgeLent()
	if n.changed {
		n.changed, n.look = false, n.view.Now()
		n.forgetShared()
		n.learnKey()
	}
	if n.view.Members().Isolated() || n.ring.Newest() < n.newestKey() {
		n.askSomebody()
	}
	if n.view.Leading() && !n.flying && n.view.Now() >= n.look {
		n.look = core.Never
		n.leadKeys()
	}
}

// Next is when keepKeys has something to do.
func (n *Part) Next() core.Instant {
	next := core.Never
	if n.ring == nil {
		return next
	}
	if l := n.lent; l.generation != 0 && l.until > n.view.Now() {
		next = l.until
	}
	if n.view.Leading() && !n.flying {
		next = core.Earlier(next, n.look)
	}
	return next
}

// newestKey is the newest generation in the log.
func (n *Part) newestKey() seal.Generation {
	return seal.Generation(n.view.Ledger().DatagramKey().GetGeneration())
}

// forgetShared drops what was in common with members that are gone, or have
// other keys.
func (n *Part) forgetShared() {
	// Each by itself, so that the order does not matter.
	for id, s := range n.shared {
		if c, known := n.view.Ledger().Credential(id); !known || s.wrap != string(c.WrapKey) {
			delete(n.shared, id)
			n.ring.Rekeyed(id)
		}
	}
}

// learnKey takes the newest key out of the log, if it is there for this node. One
// that others have known for a while is used at once. Whatever another member gave
// as the same generation yields to it.
func (n *Part) learnKey() {
	g, wrapped := n.newestKey(), n.view.Ledger().WrappedFor(n.view.ID())
	if g <= n.sure || wrapped == nil || g < n.ring.Newest() { // the last: until judgeLent has judged
		return
	}
	secret, err := n.vault.Open(n.keyContext(uint32(g)), wrapped)
	if err != nil || len(secret) != keyBytes {
		n.out.Log(true, fmt.Sprintf("this node cannot read generation %d of the key for datagrams in the log: %v", g, err))
		return
	}
	if n.lent.generation == g && !bytes.Equal(secret, n.ring.Secret()) {
		n.dropLent("differs from the one in the log")
	}
	n.ring.Learn(n.view.Now(), g, secret)
	n.sure, n.lent = g, lentKey{}
	if age := time.Duration(n.view.WallAt(n.view.Now()) - n.view.Ledger().DatagramKey().SinceNanos); age > seal.Settle {
		n.ring.Hurry(n.view.Now())
	}
}

// leadKeys proposes what the log lacks.
func (n *Part) leadKeys() {
	switch key := n.view.Ledger().DatagramKey(); {
	case key == nil:
		n.rotateKey(0, "the cluster begins", n.keyProposed)
	case n.view.Ledger().KeyIsStale() && !n.wouldLoseSecrets():
		n.rotateKey(0, n.view.Ledger().KeyStaleReason(), n.keyProposed)
	case n.sure < n.newestKey():
		if n.lacks == 0 {
			n.lacks = n.view.Now()
		}
		if n.view.Now() >= n.lacks.Add(keyless) {
			n.rotateKey(0, "nobody knew the last", n.keyProposed)
		}
		n.look = n.view.Now().Add(keyAgain)
		return
	default:
		n.wrapMissing(key)
	}
	n.lacks = 0
}

// keyProposed ends the proposal of a command about keys.
func (n *Part) keyProposed(f *core.Fault) {
	n.flying = false
	if f != nil {
		n.look = n.view.Now().Add(keyAgain)
	}
}

// rotateKey proposes a new generation, wrapped to everybody who was let in and
// has not left. Any member can. The log says which user asked for it by a request; 0 is
// none.
func (n *Part) rotateKey(id uint64, why string, done func(*core.Fault)) {
	secret, g := n.vault.Secret(keyBytes), uint32(n.newestKey())+1
	wraps, err := n.wrapFor(n.view.Ledger().Credentials(), g, secret)
	if err != nil {
		done(core.Faultf(core.CodeInternal, "this node cannot encrypt the new key for the members: %v", err))
		return
	}
	n.flying = true
	c := &wire.RotateKey{Generation: g, Wraps: wraps, Why: why, Earlier: n.takeSecretsAlong(seal.Generation(g), secret)}
	n.commit.Propose(n.commit.WithUser(id, &wire.Command{Body: &wire.Command_RotateKey{RotateKey: c}}), func(a commit.Result) { done(a.Err()) })
}

// wrapMissing gives the newest key to those in the log who have not got it.
func (n *Part) wrapMissing(key *wire.DatagramKey) {
	var missing []*wire.Credential
	for _, c := range n.view.Ledger().Credentials() {
		if n.view.Ledger().WrappedFor(core.NodeID(c.Node)) == nil {
			missing = append(missing, c)
		}
	}
	if len(missing) == 0 || n.sure != seal.Generation(key.Generation) {
		return
	}
	wraps, err := n.wrapFor(missing, key.Generation, n.ring.Secret())
	if err != nil {
		n.keyProposed(core.Faultf(core.CodeInternal, "%v", err))
		return
	}
	n.flying = true
	c := &wire.WrapKey{Generation: key.Generation, Wraps: wraps}
	n.commit.Propose(&wire.Command{Body: &wire.Command_WrapKey{WrapKey: c}}, func(a commit.Result) { n.keyProposed(a.Err()) })
}

// wrapFor wraps a key to members. Who has a key that is none gets nothing.
func (n *Part) wrapFor(members []*wire.Credential, g uint32, secret []byte) (wraps []*wire.WrappedKey, err error) {
	for _, c := range members {
		sealed, failed := n.vault.Seal(c.WrapKey, n.keyContext(g), secret)
		if failed != nil {
			err = failed
			continue
		}
		wraps = append(wraps, &wire.WrappedKey{Node: c.Node, WrapKey: c.WrapKey, Sealed: sealed})
	}
	if len(wraps) > 0 {
		err = nil
	}
	return wraps, err
}
