package node

import (
	"hb/core"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// AppendNote is answered by an Appended once the note is durable.
type AppendNote struct {
	requests.Base
	Text []byte
}

// Appended is the index of a note.
type Appended struct{ Index uint64 }

// noteMost is the longest note in bytes.
const noteMost = 64 << 10

// appendNote puts a user's note in the log.
func (n *Node) appendNote(id uint64, text []byte) {
	if len(text) > noteMost {
		n.clients.Reply(id, core.Faultf(core.CodeBadInput, "the note has %d bytes: at most %d are allowed", len(text), noteMost))
		return
	}
	c := &wire.Command{Body: &wire.Command_Note{Note: &wire.Note{Text: text}}}
	n.commit.ProposeFor(id, c, func(a commit.Result) { n.clients.Reply(id, Appended{Index: a.Fence.Index()}) })
}
