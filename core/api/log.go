package api

import "time"

// Entry is the shape hb.entry/1: one entry of the replicated log.
type Entry struct {
	Schema   string     `json:"schema"`
	Index    string     `json:"index"`
	Term     string     `json:"term"`
	Time     *time.Time `json:"time"`
	Kind     string     `json:"kind"` // commands, conf, empty; gap: this entry is deleted, too
	Commands []Command  `json:"commands"`
	Text     string     `json:"text"` // what the entry does, in words
	// MissingFrom is set if the node has deleted the entries from that index up to this one.
	MissingFrom *string `json:"missing_from,omitempty"`
}

// SkipsEntries reports whether entries are missing when a reader that wants one index gets
// another. Wanting 0 means any, and no log has an entry 1.
func SkipsEntries(want, got uint64) bool { return want != 0 && got > max(want, 2) }

// Command is one command of an entry.
type Command struct {
	Kind     string  `json:"kind"`
	Proposer *string `json:"proposer"`
	Task     *string `json:"task"`
	Text     *string `json:"text"` // the text, if it is a note
	// Base64 has the bytes of a note that is not UTF-8. Text has U+FFFD for each wrong byte then.
	Base64 *string `json:"base64,omitempty"`
	// Outcome is "refused" if the command had no effect, and "unknown" if it is so old that the
	// node does not know. Element is Task as ID.N, while the node has that element in memory.
	Outcome string `json:"outcome,omitempty"`
	Element string `json:"element,omitempty"`
}

// Bytes returns a note as it was appended, or nil if the command is no note.
func (c *Command) Bytes() []byte { return (&Value{Value: c.Text, Base64: c.Base64}).Bytes() }

// Appended is what POST /v1/log answers.
type Appended struct {
	Index string `json:"index"`
}
