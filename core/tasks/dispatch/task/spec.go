package task

import (
	"slices"

	"hb/core/wire"
)

// AmountOf returns how much a list has of the named resource.
func AmountOf(list []*wire.Amount, name string) uint64 {
	for _, a := range list {
		if a.Name == name {
			return a.Amount
		}
	}
	return 0
}

// BringsFiles reports whether a task has files, input or an environment that its machine must download.
func BringsFiles(s *wire.Spec) bool {
	return len(s.GetFiles().GetId()) > 0 || len(s.GetInput().GetId()) > 0 || s.GetEnvironment() != nil
}

// NeedsRoom reports whether a task with a payload needs room on a disk. The size of what it takes with --from
// is unknown, and so no part of the payload.
func NeedsRoom(s *wire.Spec, p Payload) bool { return p.Total() > 0 || len(s.GetFrom()) > 0 }

// HasKeys reports whether a task has an exclusive or at-most key.
func HasKeys(s *wire.Spec) bool { return s.Leased() }

// ShareKey reports whether two tasks have an exclusive or at-most key in common.
func ShareKey(a, b *wire.Spec) bool {
	if a.AttemptKey() != "" && a.AttemptKey() == b.AttemptKey() {
		return true
	}
	return slices.ContainsFunc(a.AtMost, func(key *wire.Amount) bool { return AmountOf(b.AtMost, key.Name) > 0 })
}

// NeedsOrder reports whether a list has an option with which users rely on the order of its lines.
func NeedsOrder(s *wire.Spec) bool { return s.Parallel > 0 || HasKeys(s) || s.MaxFailures > 0 }
