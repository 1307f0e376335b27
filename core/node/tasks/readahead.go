package tasks

import (
	"time"

	"hb/core"
	"hb/core/machinekit/readahead"
	"hb/core/node/requests"
	"hb/core/wire"
)

// A pull may ask for several chunks, so that a long link does not idle for a round trip after each.

const (
	// maxAhead is the most chunks that follow the first of a pull.
	maxAhead = 63
	// AheadBudget is how many bytes all readers of a node together may have pulled beyond maxUnread
	// and one chunk each. It is less than a member queues for one peer.
	AheadBudget = 22 << 20
	// The answer to a pull should take pullTime and pullTrips round trips. Other readers of the same
	// machine's output may wait that long.
	pullTime  = 500 * time.Millisecond
	pullTrips = 6
)

// readAhead is the progress of a reader's latest pull.
type readAhead struct {
	chunks int           // how many may still follow the next one
	got    int           // bytes
	took   time.Duration // until the last chunk
}

// chunksAhead returns how many chunks should follow the first of the next pull, by the rate of the
// last pull and the memory that is left.
func (r *outputReader) chunksAhead(a *wire.Attempt) int {
	p := r.part
	isLocal := core.NodeID(a.Node) == p.view.ID()
	want := readahead.Size(r.ahead.got, r.ahead.took, pullTime+pullTrips*p.host.PathRTT(core.NodeID(a.Node)))
	if isLocal || r.paced || want <= maxChunk {
		return 0
	}
	free := AheadBudget
	for other := range requests.Waiting[*outputReader](p.clients) {
		free -= max(other.unread-maxUnread-maxChunk, 0)
		if other.pull != 0 {
			free -= other.ahead.chunks * maxChunk
		}
	}
	// Data pulled for a stalled client stays in memory, so each reader leaves part of the budget to other readers.
	room := max(free*2/3, 0)
	return min((want-1)/maxChunk, room/maxChunk, maxAhead)
}

// countChunk counts a chunk of the open pull, and closes the pull unless another chunk follows.
func (r *outputReader) countChunk(c *wire.OutputChunk) {
	r.ahead.got += len(c.Data)
	r.ahead.took = r.part.view.Now().Sub(r.asked)
	if c.More && r.ahead.chunks > 0 && mayHaveMore(c) {
		r.ahead.chunks--
		return
	}
	r.ahead.chunks = 0
	r.pull = 0
}

// missedChunkBefore reports whether c shows that an earlier chunk of the open pull was lost or overtaken.
// Retrying the same pull is not enough, because the sender may drop its answer as a duplicate.
func (r *outputReader) missedChunkBefore(c *wire.OutputChunk) bool {
	isOfPull := r.pull != 0 && r.pull == c.Id
	return isOfPull && c.Continued && c.From > r.offset
}

// mayHaveMore reports whether a spool may have more data after a chunk.
func mayHaveMore(c *wire.OutputChunk) bool { return len(c.Data) > 0 && !c.Eof && c.Error == "" }

// NextPull returns the pull that the sender of a chunk serves next without being asked, or nil.
func NextPull(pull *wire.OutputPull, c *wire.OutputChunk) *wire.OutputPull {
	if !c.More {
		return nil
	}
	return &wire.OutputPull{
		Id:        pull.Id,
		Fence:     pull.Fence,
		From:      c.From + c.Skipped + uint64(len(c.Data)),
		Ahead:     min(pull.Ahead, maxAhead) - 1,
		Continued: true,
	}
}
