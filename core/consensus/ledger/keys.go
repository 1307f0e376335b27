package ledger

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// KeyIsStale reports whether a member that knows the newest key has since left or been forgotten.
func (s *State) KeyIsStale() bool { return s.KeyStaleReason() != "" }

// KeyStaleReason returns why the newest key must be replaced, or "".
func (s *State) KeyStaleReason() string {
	key := s.authority.DatagramKey()
	hasLeft := func(w *wire.WrappedKey) bool {
		return s.directory.Find(core.NodeID(w.Node)).GetState() == directory.Left
	}
	tombstones := s.directory.Tombstones()
	n := len(tombstones)
	for n > 0 && tombstones[n-1].Pool != "" { // workers never had a key
		n--
	}
	switch {
	case key == nil:
	case n > 0 && tombstones[n-1].Index >= key.Index:
		return "a member was forgotten"
	case slices.ContainsFunc(key.Wraps, hasLeft):
		return "a member left"
	}
	return ""
}
