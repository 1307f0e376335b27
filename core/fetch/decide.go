package fetch

import (
	"time"

	"hb/core/bundle"
)

// conflict describes a result, and a file here with other contents that it would replace.
type conflict struct {
	origin   bundle.Origin
	modified time.Time // of the result
	sent     time.Time // of a changed input: the time that it was sent with
	partial  bool      // the task has not succeeded
	old      bool      // the result is older than its attempt, which had inputs

	samePath      bool // the file here is where the input came from, as far as its name tells
	sameSize      bool
	localModified time.Time
	localTouched  bool // the file here has changed since the task was submitted
	localMoved    bool // it may have come here since then, with a directory or link
	localOwn      bool // hb has written it for an earlier run of the same work, and it is unchanged
	superseded    bool // also, that was for this line, which has now succeeded, and the journal lists the file
}

// action is what happens to the file here.
type action int

const (
	overwrite action = iota
	backUp           // it is replaced, and kept under another name
	keep             // the result is not written
)

const newerThanPartial = "it is newer than the copy of a task that has not succeeded"

// isInput reports whether the file here was sent to the task. Otherwise it may be another task's
// result, which the user must not take for this one's.
func (c conflict) isInput() bool { return c.origin == bundle.Changed && c.samePath }

// decide returns what to do about a conflict, and the reason for the user.
func (c conflict) decide() (action, string) {
	newer := c.localModified.After(c.modified)
	switch {
	case c.superseded:
		return overwrite, ""
	case c.origin == bundle.Unchanged && c.sameSize && c.localModified.Equal(c.modified):
		return backUp, "its contents differ, although its size and time do not"
	case c.origin == bundle.Unchanged && (c.samePath || c.localTouched || c.localMoved):
		return keep, "the task has not changed the copy that it was sent"
	case c.origin == bundle.Unknown && c.old && newer:
		return keep, "it is newer than the copy that the task seems to have been sent"
	case c.partial && newer:
		return keep, newerThanPartial
	case c.partial:
		return backUp, "the new one may be incomplete"
	case c.origin == bundle.Unchanged, c.origin == bundle.Unknown && c.old:
		return backUp, "the new one is a copy of what was sent"
	case c.localOwn:
		return overwrite, ""
	case c.localTouched, c.origin == bundle.Changed && c.samePath && !c.localModified.Equal(c.sent):
		return backUp, "it has changed here since the task was submitted"
	case c.localMoved:
		return backUp, "a directory or link on its path may have been moved there since the task was submitted"
	}
	return overwrite, ""
}
