package control

import (
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// An outputCount tracks the position in a stream of a task's output, to detect a missing end.
type outputCount struct {
	attempt   uint32 // of the last piece
	offset    uint64 // where that piece ends in the attempt's output
	abandoned uint32 // the attempt of the last tasks.CutOutput
}

// add counts a piece. It returns the piece's offset, and how many bytes are missing just before it.
func (c *outputCount) add(piece tasks.Output) (offset, gap uint64) {
	if piece.Attempt != c.attempt {
		c.attempt = piece.Attempt
		c.offset = 0
	}
	offset = max(piece.At, c.offset)
	gap = offset - c.offset
	c.offset = offset + uint64(len(piece.Data))
	return offset, gap
}

// isCut reports whether a task has ended, and the stream lacks the end of its last attempt's output. It uses
// the byte count in the record. Without a count, the attempt's machine must have reported the end.
func (c *outputCount) isCut(t *wire.Task) bool {
	if !ledger.IsFinal(t.Status) || len(t.Attempts) == 0 {
		return false
	}
	last := t.Attempts[len(t.Attempts)-1]
	var read uint64
	if c.attempt == last.N {
		read = c.offset
	}
	if total := totalOutput(t); total > 0 {
		return read < total
	}
	recorded := uint64(len(t.Result.GetStdoutTail()) + len(t.Result.GetStderrTail()))
	switch {
	case read < recorded, last.Result.GetOutputLost() != "":
		return true
	case read == recorded && recordHasOutput(t):
		return false
	}
	return c.abandoned == last.N && (read > 0 || mayHavePrinted(t))
}

// totalOutput returns how many bytes the last attempt of an ended task has printed, or 0 if they
// were not counted.
func totalOutput(t *wire.Task) uint64 {
	if !ledger.IsFinal(t.Status) || len(t.Attempts) == 0 {
		return 0
	}
	return t.Attempts[len(t.Attempts)-1].Result.GetOutputBytes()
}

// recordHasOutput reports whether the tails in a task's record are all of its last attempt's output.
func recordHasOutput(t *wire.Task) bool { return t.Result != nil && !tailTruncated(t.Result) }

// mayHavePrinted reports whether the last attempt of a task has output, or was lost while it may have run.
func mayHavePrinted(t *wire.Task) bool {
	if len(t.Attempts) == 0 {
		return false
	}
	last := t.Attempts[len(t.Attempts)-1]
	lost := last.Lost || last.Result.GetLost() || t.Status == ledger.Unknown
	return lost || last.Result.GetOutputBytes() > 0 || t.Result.GetTruncated()
}
