package tasks

import (
	"encoding/binary"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/requests"
	"hb/core/wire"
)

// A spool is a sequence of records: one byte for the stream (1 stdout, 2
// stderr), three bytes for the length, big-endian, then as many bytes of
// output. Offsets always stand at the start of a record.
const spoolHeader = 4

const (
	// outputChunk is how much of a spool travels in one frame, at most: eight of
	// the longest records that a driver makes, whole.
	outputChunk = 8 * (spoolHeader + 32<<10)
	// pacedChunk replaces it for a paced client.
	pacedChunk = outputChunk / 4
	// outputAhead is how much output may wait for a client, by Output.Weight, before no more is
	// asked for: it waits on the disk of its member.
	outputAhead = 4 << 20
	// outputEach is what a piece counts beside its bytes: many are a word or a line, and a
	// client for whom too many wait is taken for one that reads no more.
	outputEach = 1 << 10
	// outputAgain is when an unanswered pull is repeated; a runner answers one
	// of a silent task after half a second.
	outputAgain = 2 * time.Second
	// outputUnreachable is how long there may be no path to the member of an attempt
	// that has ended before the rest of its output is given up.
	outputUnreachable = 4 * time.Second
	// outputRepeats is after how many repeats a runner process may count as stuck.
	outputRepeats = 3
	// outputPause is the wait before asking again for a spool that is not
	// there yet.
	outputPause = 50 * time.Millisecond
)

// Weight is how much a piece of output counts while it waits for its client.
func (o Output) Weight() int { return len(o.Data) + outputEach }

// follower reads one task's output for one client, attempt by attempt.
type follower struct {
	requests.Pending
	n         *Part
	last      *wire.Task // see record
	recalling bool
	follow    bool
	paced     bool
	attempt   int    // position in the task's attempts
	from      uint64 // byte of that attempt's spool
	pull      uint64 // the pull under way; 0: none
	unread    int    // the weight of what the client has not taken yet
	// over says that the attempt had ended when its runner was asked: only then
	// does an answer of "no output here" mean that there will be none.
	over bool
	// holds says that the task is held back for this client, and its runner is told now and
	// then that he is there.
	holds   bool
	again   core.Instant
	repeats int // of the pull under way
}

// record returns the task as it is now, or as it was last seen if the ledger has it no more.
func (f *follower) record(n *Part) *wire.Task {
	if ended(f.last) {
		return f.last
	}
	if t, ok := n.view.Ledger().Task(core.TaskID(f.last.Id)); ok {
		f.last = t
	} else if !f.recalling {
		f.recalling = true
		n.findTask(f.ID, core.TaskID(f.last.Id), func(t *wire.Task) { f.last = t })
	}
	return f.last
}

func (n *Part) newFollower(id uint64, q FollowOutput, t *wire.Task) *follower {
	return &follower{Pending: requests.Pending{ID: id}, n: n, last: t, follow: q.Follow, paced: q.Paced}
}

// pulls are the output questions under way: of this node's clients, and of
// other nodes to this runner.
type pulls struct {
	next uint64
	// remote are other nodes' questions that the driver reads for, by ticket.
	remote map[uint64]outputAsk
}

type outputAsk struct {
	from  core.NodeID
	pull  *wire.OutputPull
	local bool
}

// Serve repeats what went unanswered, and gives up on a runner that is gone once the
// log says that its attempt is over.
func (f *follower) Serve() core.Instant {
	n := f.n
	if f.pull != 0 && (n.view.Now() >= f.again || f.repeats >= outputRepeats) {
		switch t := f.record(n); {
		case f.pull == pausedPull || f.attempt >= len(t.Attempts):
			f.pull = 0
		case n.unreachableRunner(t.Attempts[f.attempt]), f.repeats >= outputRepeats && n.stuckRunner(t.Attempts[f.attempt]):
			f.pull, f.repeats, f.attempt, f.from = 0, 0, f.attempt+1, 0
		case n.view.Now() >= f.again: // under the same ID, so that a late answer counts
			if n.view.PathDown(core.NodeID(t.Attempts[f.attempt].Node)) == 0 {
				f.repeats++ // one that had no path says nothing of the runner
			}
			n.sendPull(f, t.Attempts[f.attempt])
		}
	}
	n.advanceOutput(f)
	if f.pull == 0 && !f.holds {
		return core.Never
	}
	return f.again
}

// advanceOutput asks for what comes next, or ends the request when the task
// has ended and all its output was given.
func (n *Part) advanceOutput(f *follower) {
	t := f.record(n)
	if f.pull != 0 {
		return
	}
	if f.unread >= outputAhead || f.paced && f.unread > 0 {
		n.holdOutput(f, t)
		return
	}
	f.holds = false
	if f.attempt < len(t.Attempts) {
		n.pullOutput(f, t.Attempts[f.attempt])
		return
	}
	if ended(t) || !f.follow {
		n.clients.Reply(f.ID, t)
	}
}

// holdOutput tells the runner of a task that is to lose no output that its reader is there, and
// has not taken yet what he was given.
func (n *Part) holdOutput(f *follower, t *wire.Task) {
	if f.holds = t.Spec.GetNoTruncate() && f.attempt < len(t.Attempts); !f.holds || n.view.Now() < f.again {
		return
	}
	f.again = n.view.Now().Add(outputAgain)
	n.askOutput(t.Attempts[f.attempt], &wire.OutputPull{Task: f.last.Id, From: f.from, Reader: f.ID, Later: true})
}

// pullOutput asks the attempt's runner for the next piece of its spool.
func (n *Part) pullOutput(f *follower, a *wire.Attempt) {
	n.pulls.next++
	f.pull, f.over, f.repeats = n.pulls.next, a.Outcome != "", 0
	n.sendPull(f, a)
}

// pausedPull stands in follower.pull while the follower waits to ask again.
const pausedPull = ^uint64(0)

// sendPull sends the pull under way. Repeats slow down, or a link that is slower than they
// are would fill with copies of one piece.
func (n *Part) sendPull(f *follower, a *wire.Attempt) {
	f.again = n.view.Now().Add(outputAgain<<min(f.repeats/3, 2) + cluster.TimeoutTrips*n.host.PathRTT(core.NodeID(a.Node)))
	pull := &wire.OutputPull{Id: f.pull, Task: f.last.Id, From: f.from, MaxBytes: outputChunk, Reader: f.ID}
	if f.paced {
		pull.MaxBytes = pacedChunk
	}
	n.askOutput(a, pull)
}

// PathChanged has the pulls from a member repeated at once, on a new path.
func (n *Part) PathChanged(from core.NodeID) {
	for f := range requests.Waiting[*follower](n.clients) {
		if t := f.record(n); f.pull != 0 && f.attempt < len(t.Attempts) && core.NodeID(t.Attempts[f.attempt].Node) == from {
			f.again, f.repeats = n.view.Now(), 0
		}
	}
}

// askOutput gives a question to the runner of an attempt.
func (n *Part) askOutput(a *wire.Attempt, pull *wire.OutputPull) {
	pull.Fence = a.Fence
	if runner := core.NodeID(a.Node); runner != n.view.ID() {
		n.out.Send(runner, &wire.Envelope{Body: &wire.Envelope_OutputPull{OutputPull: pull}})
		return
	}
	n.readSpool(outputAsk{pull: pull, local: true})
}

// HandleOutputPull is another node's question for a spool of this one.
func (n *Part) HandleOutputPull(from core.NodeID, pull *wire.OutputPull) {
	n.readSpool(outputAsk{from: from, pull: pull})
}

func (n *Part) readSpool(ask outputAsk) {
	// Members count their clients each for itself.
	read := &wire.RunnerRead{Fence: ask.pull.Fence, From: ask.pull.From, MaxBytes: outputChunk, Reader: uint64(ask.from) + ask.pull.Reader}
	if ask.pull.MaxBytes == pacedChunk {
		read.MaxBytes = pacedChunk
	}
	if !ask.pull.Later {
		n.pulls.next++
		n.pulls.remote[n.pulls.next] = ask
		read.Ticket = n.pulls.next
	}
	n.host.ReadOutput(read)
}

// OutputRead is what the runner process has read.
func (n *Part) OutputRead(o *wire.RunnerOutput) {
	ask, ok := n.pulls.remote[o.Ticket]
	if !ok {
		return
	}
	delete(n.pulls.remote, o.Ticket)
	c := &wire.OutputChunk{Id: ask.pull.Id, Fence: ask.pull.Fence, From: ask.pull.From, Data: o.Data, Eof: o.Eof, Error: o.Error, Skipped: o.Skipped, At: o.At}
	if ask.local {
		n.HandleOutputChunk(c)
		return
	}
	n.out.Answer(ask.from, &wire.Envelope{Body: &wire.Envelope_OutputChunk{OutputChunk: c}})
}

// HandleOutputChunk gives a piece of output to the client that waits for it.
func (n *Part) HandleOutputChunk(c *wire.OutputChunk) {
	for f := range requests.Waiting[*follower](n.clients) {
		if f.pull != 0 && f.pull == c.Id {
			f.pull = 0
			n.outputPiece(f, c)
			return
		}
	}
}

func (n *Part) outputPiece(f *follower, c *wire.OutputChunk) {
	t := f.record(n)
	if f.attempt >= len(t.Attempts) {
		n.advanceOutput(f)
		return
	}
	a, rest, at := t.Attempts[f.attempt], c.Data, c.At
	for len(rest) >= spoolHeader {
		size := int(binary.BigEndian.Uint32(rest) & 0xffffff)
		if size > len(rest)-spoolHeader {
			break
		}
		out := Output{Attempt: a.N, Stream: int(rest[0]), Data: rest[spoolHeader : spoolHeader+size], At: at}
		f.unread += out.Weight()
		n.clients.Stream(f.ID, out)
		rest, at = rest[spoolHeader+size:], 0
	}
	f.from += c.Skipped + uint64(len(c.Data)-len(rest))
	switch {
	case c.Eof, c.Error != "" && f.over:
		f.attempt, f.from = f.attempt+1, 0
	case c.Error != "": // granted, but not started when asked
		f.pull, f.again = pausedPull, n.view.Now().Add(outputPause)
		return
	case !f.follow && len(c.Data) == 0:
		f.attempt = len(t.Attempts)
	}
	n.advanceOutput(f)
}

// OutputTaken goes on with a client that has read what waited for it.
func (n *Part) OutputTaken(client uint64, weight int) {
	for f := range requests.Waiting[*follower](n.clients) {
		if f.ID == client {
			f.unread -= weight
			n.advanceOutput(f)
			return
		}
	}
}

// unreachableRunner says whether the rest of an attempt's output can't be had.
func (n *Part) unreachableRunner(a *wire.Attempt) bool {
	if a.Outcome == "" {
		return false
	}
	m, ok := n.view.Ledger().Member(core.NodeID(a.Node))
	return !ok || m.State != ledger.Up || n.view.PathDown(core.NodeID(a.Node)) >= outputUnreachable
}

// stuckRunner reports whether there is no use in waiting longer for the output of a closed
// attempt: it was taken back without a result, or its member cannot run anything.
func (n *Part) stuckRunner(a *wire.Attempt) bool {
	p := n.view.Peer(core.NodeID(a.Node))
	if core.NodeID(a.Node) == n.view.ID() {
		p = cluster.Peer{Load: n.host.Load(), HasLoad: true}
	}
	return a.Outcome != "" && (a.Result == nil || p.NoSlots())
}

// FollowOutput is answered by any number of Output and, Last, by the
// *wire.Task. With Follow it goes on, over attempts, until the task ends.
type FollowOutput struct {
	request
	Task   core.TaskID
	Follow bool
	Paced  bool // a small chunk at a time, each after the one before is Taken
}

// Output is a piece of a task's output.
type Output struct {
	Attempt uint32
	Stream  int // 1 stdout, 2 stderr
	Data    []byte
	// At is, behind a gap, how many bytes of the attempt's output come
	// before the data, those that are missing counted; 0: no gap.
	At uint64
}
