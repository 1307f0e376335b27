package commit

import (
	"hb/core"
	"hb/core/wire"
)

// The limits of what a leader keeps for its challenges. Beyond them, senders repeat their commands.
const (
	maxHeld      = 1024
	maxHeldBytes = 8 << 20
	holdTime     = SlowCommitLimit
)

// held keeps the commands that this leader has challenged, until their senders confirm them.
type held struct {
	limit    int // on the number of commands
	commands map[proposalID]heldCommand
	bytes    int
	sweepAt  core.Instant // no command expires earlier
}

// A heldCommand is encoded, because a decoded one can take many times its size.
type heldCommand struct {
	data    []byte
	expires core.Instant
}

// put keeps c, and reports whether there was room for it.
func (h *held) put(now core.Instant, c *wire.Command) bool {
	id := proposalID{c.Proposer, c.Id}
	h.remove(id)
	data := wire.Marshal(c)
	if len(h.commands) >= h.limit || h.bytes+len(data) > maxHeldBytes {
		return false
	}
	if h.commands == nil {
		h.commands = map[proposalID]heldCommand{}
	}
	h.commands[id] = heldCommand{data: data, expires: now.Add(holdTime)}
	h.bytes += len(data)
	return true
}

// get returns a command. If that is not held, the result has its IDs but no body.
func (h *held) get(id proposalID) *wire.Command {
	c := &wire.Command{}
	if kept, ok := h.commands[id]; ok && wire.UnmarshalLong(kept.data, c) == nil {
		return c
	}
	return &wire.Command{Proposer: id.proposer, Id: id.id}
}

func (h *held) remove(id proposalID) {
	h.bytes -= len(h.commands[id].data)
	delete(h.commands, id)
}

// expire drops the commands whose time is over.
func (h *held) expire(now core.Instant) {
	if now < h.sweepAt {
		return
	}
	h.sweepAt = now.Add(holdTime)
	for id, c := range h.commands { // each on its own, in any order
		if now >= c.expires {
			h.remove(id)
		} else {
			h.sweepAt = min(h.sweepAt, c.expires)
		}
	}
}
