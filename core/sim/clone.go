package sim

import (
	"fmt"
	"maps"

	owner "hb/core/trust/machine"
)

// hardware is what identifies the machine of a host, and what its data directory records of it.
type hardware struct {
	identity owner.Identity
	record   owner.Record
	cloned   bool // two values have changed at once, and the administrator has not answered yet
}

func newHardware(name string) hardware {
	return hardware{identity: owner.Identity{owner.ID: name, owner.UUID: name, owner.Host: name}}
}

// isHeld reports whether a node that starts on h must wait for its administrator.
func (h *host) isHeld() bool {
	hw := &h.hardware
	if hw.record = hw.record.Next(hw.identity); hw.record.IsClone() != hw.cloned {
		h.w.fail("a copy of a machine acts as no member, and only a copy is held", "%s is %v, and has recorded %+v", h.name, hw.identity, hw.record)
	}
	return hw.record.IsClone()
}

// clone starts the disk of a host that is down on a machine that differs in up to three values.
// The function that it returns is the administrator's answer, if one is needed: it is the old
// machine on new hardware, or a new one, which sets the old data aside.
func (c *chaos) clone(i int) (answer func()) {
	h := c.w.hosts[i]
	if h.hardware.cloned || !maps.Equal(h.hardware.record.Owner, h.hardware.identity) {
		return func() {} // it has not started since the last time
	}
	luck := c.w.chance(fmt.Sprint("clone ", c.count))
	keys := []string{owner.ID, owner.UUID, owner.Host}
	luck.Shuffle(len(keys), func(a, b int) { keys[a], keys[b] = keys[b], keys[a] })
	keys = keys[:1+luck.IntN(len(keys))]
	for _, key := range keys {
		h.hardware.identity[key] += "'"
	}
	if h.hardware.cloned = len(keys) >= 2; !h.hardware.cloned {
		return func() {}
	}
	c.w.trace.note(h, "is a copy, with another %v", keys)
	c.w.Restart(i)
	isNew := luck.IntN(2) == 0
	return func() {
		h.hardware.record, h.hardware.cloned = owner.Record{Owner: maps.Clone(h.hardware.identity)}, false
		if isNew {
			c.loseData(i)
		}
	}
}
