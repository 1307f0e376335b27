package events

import (
	"slices"
	"strings"

	"hb/core"
)

// Gap is the kind of a record that stands for missing events.
const Gap = "gap"

// A Record is one event. Its JSON form is what the history database holds.
type Record struct {
	Cursor  uint64 `json:"-"`
	Wall    int64  `json:"wall"`            // when it happened, in Unix nanoseconds
	Index   uint64 `json:"index,omitempty"` // the log entry that it comes from; 0: only this node saw it
	Kind    string `json:"kind"`
	Subject string `json:"subject,omitempty"`
	Detail  string `json:"detail,omitempty"`
	By      string `json:"by,omitempty"` // who asked for it, as USER@MEMBER; empty: nobody did

	// From is, for a gap, when the span of the missing events begins; 0: unknown.
	From int64 `json:"from,omitempty"`
	// OnlyFrequent says of a gap that all missing events are of Frequent kinds.
	OnlyFrequent bool `json:"-"`
	// Restart says of a gap that the node was not running. It has since got the stored kinds of events
	// from the log, or has recorded another gap for them.
	Restart bool `json:"-"`
}

// Concerns reports whether a gap may hide an event of one of the kinds. No kinds means all.
func (r *Record) Concerns(kinds []string) bool {
	switch {
	case len(kinds) == 0 || slices.ContainsFunc(kinds, Frequent):
		return true
	case r.Restart:
		return slices.ContainsFunc(kinds, func(kind string) bool { return !fromLog(kind) })
	}
	return !r.OnlyFrequent
}

// fromLog reports whether all events of a kind come from the log, and none is a node's own observation.
func fromLog(kind string) bool {
	family, _, _ := strings.Cut(kind, "-")
	switch family {
	case "agreed", "schedule", "lock", "link", "drained", "resumed", "admin", "vote", "address":
		return true
	}
	return kind == "member-impaired" || kind == "member-working"
}

// Frequent reports whether a busy cluster has events of a kind all the time. They are not stored.
func Frequent(kind string) bool { return core.IsFrequentEvent(kind) }

// InstanceBits is the bit offset of the instance number in a cursor.
const InstanceBits = 40

// tagBits is the bit offset of the node's tag, which takes the byte below the instance number.
const tagBits = 32

// size returns about how many bytes a record takes, in memory and on disk.
func (r *Record) size() int { return 120 + len(r.Kind) + len(r.Subject) + len(r.Detail) + len(r.By) }

// identity returns what is equal in two records of the same event of the log.
func (r Record) identity() Record {
	r.Cursor = 0
	return r
}

// A loss is the newest event that a buffer has dropped.
type loss struct {
	Cursor uint64 `json:"cursor"`
	Wall   int64  `json:"wall"`
}

func (l *loss) add(r *Record) { l.Cursor, l.Wall = max(l.Cursor, r.Cursor), max(l.Wall, r.Wall) }
