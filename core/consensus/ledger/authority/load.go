package authority

import (
	"cmp"
	"fmt"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// Save adds the tokens, credentials and keys to a snapshot.
func (v *View) Save(snapshot *wire.Ledger) {
	snapshot.Authority = v.certificate
	snapshot.Tokens = v.tokens
	snapshot.Credentials = v.AllAdmitted()
	snapshot.DatagramKeys = v.keys
}

// Load fills an empty table from a snapshot, and checks it.
func (t *Table) Load(snapshot *wire.Ledger) error {
	t.certificate = snapshot.Authority
	t.tokens = snapshot.Tokens
	t.keys = snapshot.DatagramKeys
	for _, c := range snapshot.Credentials {
		if id := core.NodeID(c.Node); t.credentials[id] != nil {
			return fmt.Errorf("member %v was let in twice", id)
		}
		t.Admit(c)
	}
	return t.Check(snapshot.Applied, snapshot.Tombstones)
}

// Check returns an error unless the invariants of the fields hold at the applied index.
func (v *View) Check(applied uint64, forgotten []*wire.Tombstone) error {
	if len(v.certificate) == 0 && len(v.tokens)+len(v.credentials)+len(v.keys) > 0 {
		return fmt.Errorf("%d tokens, %d credentials and %d keys without an authority", len(v.tokens), len(v.credentials), len(v.keys))
	}
	return cmp.Or(v.checkTokens(), v.checkCredentials(forgotten), v.checkKeys(applied))
}

func (v *View) checkTokens() error {
	if len(v.tokens) > KeepTokens {
		return fmt.Errorf("%d tokens", len(v.tokens))
	}
	seen := map[string]bool{}
	for _, token := range v.tokens {
		switch {
		case len(token.Id) != tokenIDBytes || len(token.Hash) != hashBytes:
			return fmt.Errorf("token %x has an ID of %d and a hash of %d bytes", token.Id, len(token.Id), len(token.Hash))
		case seen[string(token.Id)]:
			return fmt.Errorf("token %x is there twice", token.Id)
		case token.Uses > 0 && token.Used > token.Uses:
			return fmt.Errorf("token %x was used %d times, but allows %d", token.Id, token.Used, token.Uses)
		}
		seen[string(token.Id)] = true
	}
	return nil
}

func (v *View) checkCredentials(forgotten []*wire.Tombstone) error {
	for _, c := range v.AllAdmitted() {
		identified := c.Node != 0 && c.Name != ""
		if !identified || !validKeys(c.SignKey, c.WrapKey) {
			return fmt.Errorf("the credential of %v (%q) has no usable ID, name or key", core.NodeID(c.Node), c.Name)
		}
	}
	for _, tombstone := range forgotten {
		if id := core.NodeID(tombstone.Node); v.credentials[id] != nil {
			return fmt.Errorf("%v (%q) has a credential, but was forgotten", id, tombstone.Name)
		}
	}
	return nil
}

func (v *View) checkKeys(applied uint64) error {
	if len(v.keys) > KeepKeys {
		return fmt.Errorf("%d generations of keys", len(v.keys))
	}
	for i, key := range v.keys {
		consecutive := key.Generation != 0 && key.Generation == v.keys[0].Generation+uint32(i)
		isNewest := i == len(v.keys)-1
		hasWraps := len(key.Wraps) > 0
		switch {
		case !consecutive || key.Index > applied:
			return fmt.Errorf("generation %d of the key, of entry %d, is out of order", key.Generation, key.Index)
		case hasWraps != isNewest || !slices.IsSortedFunc(key.Wraps, byNode):
			return fmt.Errorf("generation %d of the key has %d wraps, or they are out of order", key.Generation, len(key.Wraps))
		}
	}
	return nil
}
