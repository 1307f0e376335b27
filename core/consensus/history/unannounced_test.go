package history

import (
	"math"
	"slices"
	"testing"
	"time"

	"hb/core"
)

// HasMemberCopies implements Copies.
func (m *member) HasMemberCopies() bool { return true }

// HasMemberCopy implements Copies.
func (m *member) HasMemberCopy(f core.Fence) bool {
	return slices.ContainsFunc(m.outputs, func(o Output) bool { return o.Copy && o.Fence == f })
}

// newHolder returns a member that has got the results of a list from another that has left.
func newHolder(t *testing.T, keep time.Duration, archived bool) (*member, core.TaskID) {
	m := newMember(t)
	m.records.SetSelf(self + 1)
	m.records.SetCopies(m)
	spec := batch(3)
	spec.KeepNanos = int64(keep)
	id := m.run(spec, 1)
	handedOver := m.outputs
	m.outputs = nil
	if archived {
		m.flood()
	}
	for i := range handedOver {
		handedOver[i].Copy = true
	}
	m.outputs = handedOver
	return m, id
}

func TestAnUnannouncedCopyExpiresWithItsTask(t *testing.T) {
	for _, archived := range []bool{false, true} {
		for _, keep := range []time.Duration{time.Hour, 30 * day} {
			m, _ := newHolder(t, keep, archived)
			began := m.now
			m.now = began + int64(keep-time.Minute)
			if v := m.sweep(math.MaxInt64, false); len(v.Kept) != 3 {
				t.Errorf("archived %t: %d copies are left a minute before %v, want 3", archived, len(v.Kept), keep)
			}
			m.now = began + int64(keep+time.Minute)
			if v := m.sweep(math.MaxInt64, false); len(v.Kept) != 0 {
				t.Errorf("archived %t: %d copies are left a minute after %v, want none", archived, len(v.Kept), keep)
			}
		}
	}
}

func TestAnUnannouncedCopyGoesWithItsRecordBeforeAnySweep(t *testing.T) {
	for name, end := range map[string]func(*member, core.TaskID){
		"deleted": func(m *member, id core.TaskID) { m.apply(deletionOf(id)) },
		"expired": func(m *member, _ core.TaskID) { m.now += int64(2 * time.Hour) },
	} {
		for _, archived := range []bool{false, true} {
			m, id := newHolder(t, time.Hour, archived)
			end(m, id)
			if v := m.sweep(math.MaxInt64, false); len(v.Kept) != 0 {
				t.Errorf("%s, archived %t: %d copies are left, want none", name, archived, len(v.Kept))
			}
		}
	}
}
