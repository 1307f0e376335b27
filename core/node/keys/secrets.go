package keys

import (
	"bytes"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// This file is secrets: values that nobody is shown, and that the tasks get which ask for
// them in hb.toml. In the log, in snapshots and on disks they are sealed with a key that is
// derived from the one for datagrams (keys.go), so that every member can open them, and
// nobody with a copy of the log alone. A rotation takes the keys for those that are there
// along, sealed with the next: no secret must be sealed again for it.

// ownSecretKey derives the key that secrets are sealed with now; nil: this node has not
// got the newest generation.
func (n *Part) ownSecretKey() []byte {
	if n.ring == nil || n.sure == 0 || n.sure != n.newestKey() || n.sure != n.ring.Newest() {
		return nil
	}
	return seal.SecretKey(n.ring.Secret(), n.sure)
}

// secretKeyOf finds the key that a generation's secrets are sealed with; nil: this node does
// not know it.
func (n *Part) secretKeyOf(g seal.Generation) []byte {
	own := n.ownSecretKey()
	if own == nil || g == n.newestKey() {
		return own
	}
	earlier, err := seal.OpenSecret(own, earlierKeys, n.view.Ledger().DatagramKey().Earlier)
	if err != nil {
		return nil
	}
	return seal.FindSecretKey(earlier, g)
}

// earlierKeys is what the list of earlier generations' keys is sealed for.
const earlierKeys = "earlier keys"

// takeSecretsAlong seals the keys of the secrets that are there with that of the next
// generation; those of the last two always, for a secret may be on its way.
func (n *Part) takeSecretsAlong(next seal.Generation, generationKey []byte) []byte {
	if n.view.Ledger().Features() < core.FeaturesValues {
		return nil
	}
	var list []byte
	add := func(g seal.Generation) {
		if g == 0 || seal.FindSecretKey(list, g) != nil {
			return
		}
		if key := n.secretKeyOf(g); key != nil {
			list = seal.AppendSecretKey(list, g, key)
		}
	}
	add(next - 1)
	if next > 1 {
		add(next - 2)
	}
	for _, v := range n.view.Ledger().Values() {
		add(seal.Generation(v.Generation))
	}
	return seal.SealSecret(seal.SecretKey(generationKey, next), n.vault.Secret(seal.SecretNonce), earlierKeys, list)
}

// wouldLoseSecrets reports whether a rotation by this node would leave nobody who can open the
// secrets that there are.
func (n *Part) wouldLoseSecrets() bool {
	return n.ownSecretKey() == nil && n.view.Ledger().HasSecrets()
}

// Secret opens a secret for a task that asks for it. Only the loop of the driver calls it.
func (n *Part) Secret(key string) ([]byte, *core.Fault) {
	v, known := n.view.Ledger().Value(key)
	switch {
	case !known:
		return nil, core.Faultf(core.CodeUnheard, "the secret %s is not set", key).WithHint("hb set --secret %s @FILE", key)
	case v.Generation == 0:
		return nil, core.Faultf(core.CodeBadInput, "the value %s is not a secret", key).WithHint("hb set --secret %s @FILE", key)
	case n.ownSecretKey() == nil:
		return nil, core.Faultf(core.CodeBusy, "this node does not have the cluster's newest key yet, which decrypts secrets")
	}
	plain, err := n.openSecret(v)
	if err != nil {
		return nil, core.Faultf(core.CodeTaskLost, "no member has the key of the secret %s any more", key).WithHint("set it again: hb set --secret %s @FILE", key)
	}
	return plain, nil
}

func (n *Part) openSecret(v *wire.Value) ([]byte, error) {
	key := n.secretKeyOf(seal.Generation(v.Generation))
	if key == nil {
		return nil, seal.ErrSecret
	}
	return seal.OpenSecret(key, v.Key, v.Value)
}

// SealValue is a command with its value sealed. One that is set to what it is already stays as
// it is, so that nobody hears of a change that is none.
func (n *Part) SealValue(c *wire.SetValue) (*wire.SetValue, *core.Fault) {
	if f := n.withoutKeys(); f != nil {
		f.Code, f.Message = core.CodeConfig, "there is no key to seal a secret with: "+f.Message
		return nil, f
	}
	if err := ledger.CheckSecretKey(c.Key); err != nil {
		return nil, core.Faultf(core.CodeBadInput, "%v", err)
	}
	if len(c.Value) > ledger.MaxValueBytes {
		return nil, core.Faultf(core.CodeBadInput, "the value has %d bytes: at most %d are allowed", len(c.Value), ledger.MaxValueBytes)
	}
	own := n.ownSecretKey()
	if own == nil {
		return nil, core.Faultf(core.CodeBusy, "this node does not have the cluster's newest key yet, which encrypts secrets").WithHint("try again in a moment, or on another member")
	}
	out := &wire.SetValue{Key: c.Key, IfIndex: c.IfIndex, IfAbsent: c.IfAbsent, By: c.By, Generation: uint32(n.newestKey())}
	if old, known := n.view.Ledger().Value(c.Key); known && old.Generation != 0 {
		if plain, err := n.openSecret(old); err == nil && bytes.Equal(plain, c.Value) {
			out.Value, out.Generation = old.Value, old.Generation
			return out, nil
		}
	}
	out.Value = seal.SealSecret(own, n.vault.Secret(seal.SecretNonce), c.Key, c.Value)
	return out, nil
}

// HoldGrant keeps a grant until this node has applied what was in the log before it, if its
// task asks for secrets: one may just have been set. It reports whether the grant waits.
func (n *Part) HoldGrant(g *wire.Grant) bool {
	if n.ring == nil || core.Fence(g.GetFence()).Index() <= n.view.Ledger().Applied() || !n.asksForSecrets(g.GetSpec()) {
		return false
	}
	n.early = append(n.early, g)
	n.host.FetchLog(n.view.Leader().ID, core.Fence(g.Fence).Index())
	return true
}

// grantEarly takes the grants that need not wait for secrets any more.
func (n *Part) grantEarly() {
	for len(n.early) > 0 && core.Fence(n.early[0].Fence).Index() <= n.view.Ledger().Applied() {
		g := n.early[0]
		n.early = n.early[1:]
		n.host.StartGrant(g)
	}
}

func (n *Part) asksForSecrets(spec *wire.Spec) bool {
	i := slices.IndexFunc(n.view.Self().Offer.GetTasks(), func(d *wire.Definition) bool { return d.Name == spec.GetName() })
	return i >= 0 && len(spec.GetArgv()) == 0 && len(n.view.Self().Offer.Tasks[i].Secrets) > 0
}
