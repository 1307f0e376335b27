package valuetable

import (
	"fmt"

	"hb/core/wire"
)

// Bounds are what the rest of the ledger allows the values.
type Bounds struct {
	Applied    uint64 // the index of the last entry
	Generation uint32 // of the cluster's newest key
	Bytes      int    // MaxTotalBytes with all reserves
}

// Save adds the values to a snapshot.
func (v *View) Save(snapshot *wire.Ledger) {
	snapshot.Values = v.All()
	snapshot.ValuesIndex = v.changedAt
}

// Load fills an empty table from a snapshot, and checks it.
func (t *Table) Load(snapshot *wire.Ledger, b Bounds) error {
	t.values = snapshot.Values
	t.changedAt = snapshot.ValuesIndex
	for _, value := range t.values {
		t.bytes += sizeOf(value)
	}
	return t.Check(b)
}

// Check returns an error unless the invariants of the fields hold, and the values keep their bounds.
func (v *View) Check(b Bounds) error {
	total := 0
	previous := ""
	for _, value := range v.values {
		if err := v.checkValue(value, b); err != nil {
			return fmt.Errorf("value %q: %w", value.Key, err)
		}
		if value.Key <= previous {
			return fmt.Errorf("value %q is out of order", value.Key)
		}
		previous = value.Key
		total += sizeOf(value)
	}
	switch {
	case total != v.bytes || total > b.Bytes:
		return fmt.Errorf("the values have %d bytes, but %d are counted and %d allowed", total, v.bytes, b.Bytes)
	case v.changedAt > b.Applied:
		return fmt.Errorf("the values changed at index %d, but the last entry is %d", v.changedAt, b.Applied)
	}
	return nil
}

func (v *View) checkValue(value *wire.Value, b Bounds) error {
	switch {
	case value.Index == 0 || value.Index > v.changedAt:
		return fmt.Errorf("it has the index %d, but the last change was at %d", value.Index, v.changedAt)
	case len(value.Value) > maxStoredBytes(value.Generation):
		return fmt.Errorf("it has %d bytes", len(value.Value))
	case value.Generation > b.Generation:
		return fmt.Errorf("it is sealed with generation %d, but the newest is %d", value.Generation, b.Generation)
	case isSecret(value):
		return CheckSecretKey(value.Key)
	}
	return CheckKey(value.Key)
}
