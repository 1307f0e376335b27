package valuetable

import (
	"slices"
	"strings"

	"hb/core/wire"
)

// The limits of values.
const (
	MaxValueBytes = 64 << 10 // of one value
	MaxTotalBytes = 16 << 20 // of all values and keys, apart from the ledger's reserves

	// sealOverhead is more than the bytes by which sealing lengthens a secret.
	sealOverhead = 64
)

// A View reads the values.
type View struct {
	values    []*wire.Value // sorted by key, and no key occurs twice
	bytes     int           // the sum of their sizes
	changedAt uint64        // the log index of the last change; no value has a greater one
}

// A Table changes the values. The zero Table is empty.
type Table struct{ View }

// All returns the values, sorted by key.
func (v *View) All() []*wire.Value { return slices.Clone(v.values) }

// Get returns the value of a key, and whether it is set.
func (v *View) Get(key string) (*wire.Value, bool) {
	i, found := v.search(key)
	if !found {
		return nil, false
	}
	return v.values[i], true
}

// ChangedAt returns the log index at which a value was last set or deleted.
func (v *View) ChangedAt() uint64 { return v.changedAt }

// HasSecrets reports whether any value is a secret.
func (v *View) HasSecrets() bool { return slices.ContainsFunc(v.values, isSecret) }

// Secrets returns the keys of the secrets, sorted.
func (v *View) Secrets() []string {
	var keys []string
	for _, value := range v.values {
		if isSecret(value) {
			keys = append(keys, value.Key)
		}
	}
	return keys
}

func (v *View) search(key string) (int, bool) {
	return slices.BinarySearchFunc(v.values, key, func(value *wire.Value, key string) int { return strings.Compare(value.Key, key) })
}

func isSecret(value *wire.Value) bool { return value.GetGeneration() != 0 }

// sizeOf returns what a value, which may be nil, counts against MaxTotalBytes.
func sizeOf(value *wire.Value) int { return len(value.GetKey()) + len(value.GetValue()) }

// maxStoredBytes returns the limit of a value that is sealed with a generation, or with 0 is plain.
func maxStoredBytes(generation uint32) int {
	if generation != 0 {
		return MaxValueBytes + sealOverhead
	}
	return MaxValueBytes
}
