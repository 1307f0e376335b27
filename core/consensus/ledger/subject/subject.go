// Package subject has what the ledger shares with the packages that own a part of its state.
//
// These packages have one shape. A View has the private fields and their readers, and the ledger
// hands it to everybody. A Table embeds the View and adds the commands, and only the ledger has it.
// A command gets a Context, and returns a verdict and what it has changed. If it is refused, it
// changes nothing. The ledger then carries out what follows for the other subjects.
//
// Stored records are immutable: a change replaces a record with a modified copy. So a reader may
// keep what it got, and a snapshot can be encoded while the ledger goes on.
package subject

import (
	"fmt"

	"hb/core"
	"hb/core/wire"
)

// A Context is what a subject may know of the ledger while it applies a command.
type Context struct {
	Features core.Features
	Fence    core.Fence // the command's position in the log
	Wall     int64      // the entry's Unix time, in nanoseconds
	User     string     // who asked for the command; empty if hb itself did
	Admin    bool       // that user is an administrator

	// OwnersOnly means that owners_only restricts that user, who is no administrator.
	OwnersOnly bool

	// NameOf returns the name of a member, for verdicts and events.
	NameOf func(core.NodeID) string
}

// An Event is a line for hb events.
type Event struct {
	Kind    string // one of hb-events(1)
	Subject string // like the name of a member or a lock
	Detail  string
}

// Refuse returns the verdict of a command that is refused.
func Refuse(code core.Code, format string, args ...any) *wire.Verdict {
	return &wire.Verdict{Code: uint32(code), Message: fmt.Sprintf(format, args...)}
}
