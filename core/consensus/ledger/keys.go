package ledger

import (
	"slices"

	"hb/core"
	"hb/core/wire"
)

// KeyIsStale reports whether a member that knows the newest key has since left or been forgotten.
func (s *State) KeyIsStale() bool { return s.KeyStaleReason() != "" }

// KeyStaleReason returns why the newest key must be replaced, or "".
func (s *State) KeyStaleReason() string {
	key := s.authority.DatagramKey()
	hasLeft := func(w *wire.WrappedKey) bool { return s.members[core.NodeID(w.Node)].GetState() == Left }
	n := len(s.tombstones)
	for n > 0 && s.tombstones[n-1].Pool != "" { // workers never had a key
		n--
	}
	switch {
	case key == nil:
	case n > 0 && s.tombstones[n-1].Index >= key.Index:
		return "a member was forgotten"
	case slices.ContainsFunc(key.Wraps, hasLeft):
		return "a member left"
	}
	return ""
}
