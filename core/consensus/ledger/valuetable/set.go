package valuetable

import (
	"bytes"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// A Context is what Set needs to know of the ledger.
type Context struct {
	subject.Context
	Generation uint32 // of the cluster's newest key
	ByNonAdmin bool   // the value is to be marked as set by an ordinary user

	// Owns reports whether the By of a value names the requester.
	Owns func(by string) bool
	// Admits reports whether the ledger's reserves let the bytes of all users grow to total, of
	// which own are the requester's.
	Admits func(limit, total, own int) bool
}

// An Effect is what a command has done to a value.
type Effect int

// The effects.
const (
	Unchanged Effect = iota
	Changed          // it was set or deleted
	Confirmed        // an administrator has set it to what an ordinary user had set
)

// Set sets or deletes a value. A value that is set to what it is keeps its index, so that its
// watchers do not wake up.
func (t *Table) Set(x Context, c *wire.SetValue) (Effect, *wire.Verdict) {
	if err := CheckKey(c.GetKey()); err != nil {
		return Unchanged, subject.Refuse(core.CodeBadInput, "%v", err)
	}
	if len(c.Value) > maxStoredBytes(c.Generation) {
		return Unchanged, subject.Refuse(core.CodeBadInput, "the value is too long (%d bytes; limit %d)", len(c.Value), MaxValueBytes)
	}
	old, exists := t.Get(c.Key)
	if verdict := checkConditions(c, old); verdict != nil {
		return Unchanged, verdict
	}
	// This precedes the remaining checks, so that a repeated command succeeds even if the key has
	// been rotated or the table has filled up.
	same := exists && bytes.Equal(old.Value, c.Value) && old.Generation == c.Generation
	if same && !c.Unset {
		return t.confirm(x, old), nil
	}
	if verdict := checkSealing(x, c, old); verdict != nil {
		return Unchanged, verdict
	}
	index := x.Fence.Index()
	if c.Unset {
		t.remove(c.Key)
		t.changedAt = index
		return Changed, nil
	}
	value := &wire.Value{Key: c.Key, Value: c.Value, Index: index, SetNanos: x.Wall, By: c.By, Generation: c.Generation, ByNonAdmin: x.ByNonAdmin}
	if !t.hasRoom(x, old, value) {
		verdict := subject.Refuse(core.CodeBusy, "there is no room for this value: all together have %d bytes, and the limit is %d", t.bytes, MaxTotalBytes)
		verdict.Hint = "hb get lists them with their sizes; hb unset deletes one"
		return Unchanged, verdict
	}
	t.put(value)
	t.changedAt = index
	return Changed, nil
}

// checkConditions refuses a command that expects another value than old, which may be nil.
func checkConditions(c *wire.SetValue, old *wire.Value) *wire.Verdict {
	switch {
	case old == nil && c.Unset:
		return subject.Refuse(core.CodeUnheard, "%s is not set", c.Key)
	case old == nil && c.IfIndex != 0:
		return subject.Refuse(core.CodeNo, "%s is not set", c.Key)
	case old == nil:
		return nil
	case c.IfAbsent:
		return subject.Refuse(core.CodeNo, "%s is already set, at index %d", c.Key, old.Index)
	case c.IfIndex != 0 && c.IfIndex != old.Index:
		return subject.Refuse(core.CodeNo, "%s has changed: its index is now %d, not %d", c.Key, old.Index, c.IfIndex)
	}
	return nil
}

// checkSealing refuses a plain value in the place of a secret, and a secret that tasks could not get.
func checkSealing(x Context, c *wire.SetValue, old *wire.Value) *wire.Verdict {
	if c.Generation == 0 {
		if c.Unset || !isSecret(old) {
			return nil
		}
		verdict := subject.Refuse(core.CodeBadInput, "%s is a secret, but everybody could read this value", c.Key)
		verdict.Hint = "use hb set --secret, or delete it first with hb unset"
		return verdict
	}
	if err := CheckSecretKey(c.Key); err != nil {
		return subject.Refuse(core.CodeBadInput, "%v", err)
	}
	// A rotation may overtake a secret, so each generation can also open those of the one before.
	if c.Generation > x.Generation || c.Generation+1 < x.Generation {
		return subject.Refuse(core.CodeBusy, "the cluster replaced its key while it received the secret: try again")
	}
	return nil
}

// hasRoom reports whether value may replace old, which may be nil.
func (v *View) hasRoom(x Context, old, value *wire.Value) bool {
	total := v.bytes - sizeOf(old) + sizeOf(value)
	if total <= MaxTotalBytes {
		return true
	}
	if total <= v.bytes && x.Features >= core.FeaturesReserves {
		return true // others use the reserves, and this value does not grow
	}
	own := sizeOf(value)
	for _, other := range v.values {
		if other != old && x.Owns(other.By) {
			own += sizeOf(other)
		}
	}
	return x.Admits(MaxTotalBytes, total, own)
}

// confirm removes an ordinary user's mark from a value, if the requester is an administrator.
func (t *Table) confirm(x Context, value *wire.Value) Effect {
	if !value.ByNonAdmin || !x.Admin {
		return Unchanged
	}
	value = proto.CloneOf(value)
	value.ByNonAdmin = false
	t.put(value)
	return Confirmed
}

// DropSecrets deletes all secrets at a log index. It is for a restore that has lost their keys.
func (t *Table) DropSecrets(index uint64) {
	for _, value := range t.values {
		if isSecret(value) {
			t.bytes -= sizeOf(value)
			t.changedAt = index
		}
	}
	t.values = slices.DeleteFunc(t.values, isSecret)
}

func (t *Table) put(value *wire.Value) {
	t.bytes += sizeOf(value)
	i, found := t.search(value.Key)
	if !found {
		t.values = slices.Insert(t.values, i, value)
		return
	}
	t.bytes -= sizeOf(t.values[i])
	t.values[i] = value
}

// remove deletes the value of a key, which must be set.
func (t *Table) remove(key string) {
	i, _ := t.search(key)
	t.bytes -= sizeOf(t.values[i])
	t.values = slices.Delete(t.values, i, i+1)
}

// EventOf returns the event of a command that has changed or confirmed a value.
func EventOf(c *wire.SetValue) subject.Event {
	switch {
	case c.Unset:
		return subject.Event{Kind: "value-unset", Subject: c.Key}
	case c.Generation != 0:
		return subject.Event{Kind: "value-set", Subject: c.Key, Detail: "a secret"}
	}
	return subject.Event{Kind: "value-set", Subject: c.Key, Detail: fmt.Sprintf("%d bytes", len(c.Value))}
}
