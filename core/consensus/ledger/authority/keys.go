package authority

import (
	"bytes"
	"cmp"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

const (
	// KeepKeys is how many generations hb keys can list.
	KeepKeys = 10

	maxWrapBytes = 256
	maxWhyBytes  = 256
	// maxEarlierBytes is enough for the keys of thousands of generations that still seal secrets.
	maxEarlierBytes = 1 << 20
)

// DatagramKeys returns the last generations, the oldest first. The caller must not modify the slice.
func (v *View) DatagramKeys() []*wire.DatagramKey { return v.keys }

// DatagramKey returns the newest generation, or nil if there is none yet.
func (v *View) DatagramKey() *wire.DatagramKey {
	if len(v.keys) == 0 {
		return nil
	}
	return v.keys[len(v.keys)-1]
}

// WrappedFor returns the newest key as it is wrapped for the credential of a member, or nil.
func (v *View) WrappedFor(id core.NodeID) []byte {
	wraps := v.DatagramKey().GetWraps()
	i, found := searchWraps(wraps, uint64(id))
	if !found || !v.fitsMember(wraps[i]) {
		return nil
	}
	return wraps[i].Sealed
}

// RotateKey adds the next generation.
func (t *Table) RotateKey(x subject.Context, c *wire.RotateKey) *wire.Verdict {
	if verdict := t.CheckEnabled(); verdict != nil {
		return verdict
	}
	if newest := t.DatagramKey().GetGeneration(); c.GetGeneration() != newest+1 {
		return subject.Refuse(core.CodeBusy, "generation %d of the key cannot follow %d: another rotation came first", c.GetGeneration(), newest)
	}
	tooLong := len(c.Why) > maxWhyBytes || len(c.Earlier) > maxEarlierBytes
	if len(c.Wraps) == 0 || tooLong {
		return subject.Refuse(core.CodeBadInput, "a key for nobody, a reason of %d bytes, or %d bytes of earlier keys", len(c.Why), len(c.Earlier))
	}
	if verdict := t.checkWraps(c.Wraps); verdict != nil {
		return verdict
	}
	var keys []*wire.DatagramKey
	for _, old := range t.keys[max(0, len(t.keys)-KeepKeys+1):] {
		keys = append(keys, metadataOf(old))
	}
	t.keys = append(keys, &wire.DatagramKey{
		Generation: c.Generation,
		SinceNanos: x.Wall,
		Index:      x.Fence.Index(),
		Why:        c.Why,
		Wraps:      c.Wraps,
		Earlier:    c.Earlier,
	})
	return nil
}

// WrapKey gives the newest key to further members, and drops the wraps of those that have departed.
func (t *Table) WrapKey(c *wire.WrapKey) *wire.Verdict {
	old := t.DatagramKey()
	if old == nil || c.GetGeneration() != old.Generation {
		return subject.Refuse(core.CodeBusy, "generation %d of the key is not the newest", c.GetGeneration())
	}
	if len(c.Wraps) == 0 {
		return subject.Refuse(core.CodeBadInput, "a key for nobody")
	}
	if verdict := t.checkWraps(c.Wraps); verdict != nil {
		return verdict
	}
	key := metadataOf(old)
	key.Earlier = old.Earlier
	key.Wraps = slices.Clone(c.Wraps)
	for _, w := range old.Wraps {
		_, isMember := t.Credential(core.NodeID(w.Node))
		_, replaced := searchWraps(c.Wraps, w.Node)
		if isMember && !replaced {
			key.Wraps = append(key.Wraps, w)
		}
	}
	slices.SortFunc(key.Wraps, byNode)
	t.keys = slices.Clone(t.keys)
	t.keys[len(t.keys)-1] = key
	return nil
}

// checkWraps refuses wraps that are malformed, or would give the key to a machine that has departed
// since they were proposed.
func (v *View) checkWraps(wraps []*wire.WrappedKey) *wire.Verdict {
	for i, w := range wraps {
		if !v.fitsMember(w) {
			return subject.Refuse(core.CodeBusy, "the key is wrapped for %v, who is no member any more, or has other keys", core.NodeID(w.GetNode()))
		}
		validSize := len(w.Sealed) > 0 && len(w.Sealed) <= maxWrapBytes
		inOrder := i == 0 || wraps[i-1].Node < w.Node
		if !validSize || !inOrder {
			return subject.Refuse(core.CodeBadInput, "a wrapped key of %d bytes, or out of order", len(w.Sealed))
		}
	}
	return nil
}

// fitsMember reports whether a wrap is for the current public key of a member.
func (v *View) fitsMember(w *wire.WrappedKey) bool {
	c, isMember := v.Credential(core.NodeID(w.GetNode()))
	return isMember && bytes.Equal(c.WrapKey, w.WrapKey)
}

// metadataOf returns a copy of a generation without key material.
func metadataOf(key *wire.DatagramKey) *wire.DatagramKey {
	return &wire.DatagramKey{Generation: key.Generation, SinceNanos: key.SinceNanos, Index: key.Index, Why: key.Why}
}

func searchWraps(wraps []*wire.WrappedKey, node uint64) (int, bool) {
	return slices.BinarySearchFunc(wraps, node, func(w *wire.WrappedKey, node uint64) int { return cmp.Compare(w.Node, node) })
}

func byNode(a, b *wire.WrappedKey) int { return cmp.Compare(a.Node, b.Node) }
