package tasks

import (
	"encoding/binary"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/cluster"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// maxUnread is the weight of output that may wait for a client before pulling stops.
	// The rest stays on the disk of the member that has it.
	maxUnread = 4 << 20
	// outputOverhead is what an Output weighs in addition to its data. It bounds the number
	// of small ones, because a client with too many waiting replies is taken to be stuck.
	outputOverhead = 1 << 10
	// pullRetry is how long an unanswered pull waits before it is repeated. A runner answers
	// after half a second even if the task is silent.
	pullRetry = 2 * time.Second
	// pullReorder is how much later than a pull another may be sent, and still be answered first.
	pullReorder = time.Second
	// pullPause is the wait before the next pull from a spool that does not exist yet, unless the
	// task ends sooner.
	pullPause = 50 * time.Millisecond
	// eagerElements is how many elements of a task are pulled as soon as they start. Clients read
	// that many at once, so later ones cannot count on a reader from their first byte anyway.
	eagerElements = 32
	// shortElement is how long the first pull for a later element waits for it to end.
	shortElement = 150 * time.Millisecond
	// stuckRetries is the number of retries after which a runner process may count as stuck.
	stuckRetries = 3
	// workerRetries is the same for a worker, which may be unable to connect to this member.
	workerRetries = 6
	// silentRetries is the number of retries after which the client is told of such a worker.
	silentRetries = 2
	// unreachableAfter is how long the member of a closed attempt may be unreachable before
	// the rest of its output is given up, on a local network. A relay is found sooner.
	unreachableAfter = 4 * time.Second
)

// FollowOutput asks for the output of a task's attempts. Its answer is a stream of [Output],
// [CutOutput] and [SilentWorker] that ends with the *wire.Task.
type FollowOutput struct {
	request
	Task   core.TaskID
	Stale  bool // as in Get
	Follow bool // continue, through further attempts, until the task ends
	Paced  bool // pull small chunks, each after the client has taken the one before
}

// An Output is a piece of a task's output.
type Output struct {
	Attempt uint32
	Stream  int // 1 is stdout, 2 is stderr
	Data    []byte
	// At is 0 unless output is missing before Data. It then is the offset of Data in the
	// attempt's output, missing bytes included.
	At uint64
}

// Weight returns how much o counts while it waits for its client.
func (o Output) Weight() int { return len(o.Data) + outputOverhead }

// A SilentWorker names a worker that does not answer the pulls of an attempt's output.
type SilentWorker struct{ Name string }

// handleFollowOutput starts a reader. It needs no linearizable read to follow a task that still runs
// by the ledger, since the answer lasts until its end. A client that follows a large array asks for
// each element, so their first pulls are put off; see awaitEnd.
func (p *Part) handleFollowOutput(id uint64, q FollowOutput) {
	r := &outputReader{Pending: requests.Pending{ID: id}, part: p, follow: q.Follow, paced: q.Paced}
	start := func(t *wire.Task) {
		r.task = t
		p.clients.Wait(r)
	}
	state := p.view.Ledger()
	if t, ok := state.Task(q.Task); ok && q.Follow && p.view.Leader().ID != 0 {
		if t.N > eagerElements {
			_, parentEnded, _ := state.Ended(core.TaskID(t.Parent))
			r.deferred, r.due = !parentEnded, core.Never
		}
		if r.deferred || !ended(t) {
			start(t)
			return
		}
	}
	p.readForOutput(id, q, start)
}

// HandleOutputChunk passes a chunk to the client whose pull it answers, if from ran the attempt.
func (p *Part) HandleOutputChunk(from core.NodeID, c *wire.OutputChunk) {
	for r := range requests.Waiting[*outputReader](p.clients) {
		switch {
		case r.source != from:
		case r.awaits(c):
			r.countChunk(c)
			if len(c.Data) > 0 {
				p.postponeRetries(r)
			}
			r.deliver(c)
			return
		case r.missedChunkBefore(c):
			r.pull = 0
			r.ahead = readAhead{}
			r.advance()
			return
		}
	}
}

// awaits reports whether a chunk has the number, the attempt and the offset of the open pull.
func (r *outputReader) awaits(c *wire.OutputChunk) bool {
	if r.pull == 0 || r.pull != c.Id || r.attempt >= len(r.task.Attempts) {
		return false
	}
	return c.Fence == r.task.Attempts[r.attempt].Fence && c.From == r.offset
}

// postponeRetries restarts the timeouts of the pulls whose chunks may be queued behind the one that
// a reader has just got. On a slow link they would otherwise be repeated, and their runner taken
// for stuck. A pull that was lost is postponed only until the answers to later ones arrive.
func (p *Part) postponeRetries(answered *outputReader) {
	for r := range requests.Waiting[*outputReader](p.clients) {
		open := r.pull != 0 && r.pull != pausedPull
		if open && r.source == answered.source && answered.asked < r.asked.Add(pullReorder) {
			r.due = max(r.due, p.view.Now().Add(pullRetry))
			r.retries = 0
		}
	}
}

// OutputTaken records that a client has read output of this weight, and pulls more if it can.
func (p *Part) OutputTaken(client uint64, weight int) {
	for r := range requests.Waiting[*outputReader](p.clients) {
		if r.ID == client {
			r.unread -= weight
			r.advance()
			return
		}
	}
}

// PathChanged makes the open pulls from a member due at once, since they may have been lost
// on the old path.
func (p *Part) PathChanged(from core.NodeID) {
	for r := range requests.Waiting[*outputReader](p.clients) {
		if t := r.record(); r.pull != 0 && !r.fromCopy && r.attempt < len(t.Attempts) && core.NodeID(t.Attempts[r.attempt].Node) == from {
			r.due, r.retries, r.unsent = p.view.Now(), 0, 0
		}
	}
}

// An outputReader pulls the output of a task for one client, attempt by attempt.
type outputReader struct {
	requests.Pending
	part   *Part
	follow bool
	paced  bool

	task      *wire.Task // as last seen; use record
	checked   uint64     // the applied index at which task was looked up
	deferred  bool       // the first pull is put off; see awaitEnd
	recalling bool       // the task has left the ledger, and the history was asked

	attempt int    // index into the task's attempts
	offset  uint64 // into that attempt's spool
	unread  int    // the weight of the output that the client has not taken yet

	ahead readAhead

	pull    uint64       // the ID of the open pull, 0 or pausedPull
	source  core.NodeID  // to which it was sent
	asked   core.Instant // when that was first done
	retries int          // of the open pull, while there was a path
	unsent  int          // and while there was none
	due     core.Instant // of the next retry or keepalive, or the end of a pause
	// wasClosed reports whether the attempt was closed when the pull was first sent. Only
	// then does a missing spool mean that there will be no output.
	wasClosed bool
	// keepingAlive reports whether the reader sends keepalives instead of pulls.
	keepingAlive bool

	fromCopy  bool   // the open pull is of a copy, which the driver always answers
	noCopy    uint64 // the fence of an attempt whose copies could not be read
	suspended bool   // the reader waits to see whether the attempt continues
}

// pausedPull is the value of outputReader.pull during a pullPause.
const pausedPull = ^uint64(0)

// record returns the current record of the task. While that is looked up in the history, it
// returns the last one that it has seen.
func (r *outputReader) record() *wire.Task {
	applied := r.part.view.Ledger().Applied()
	if r.checked == applied || ended(r.task) {
		return r.task
	}
	r.checked = applied
	id := core.TaskID(r.task.Id)
	if t, ok := r.part.view.Ledger().Task(id); ok {
		r.task = t
	} else if !r.recalling {
		r.recalling = true
		r.part.findTask(r.ID, id, func(t *wire.Task) { r.task = t })
	}
	return r.task
}

// Serve repeats an unanswered pull, skips a closed attempt whose runner is gone, and advances.
func (r *outputReader) Serve() core.Instant {
	if r.deferred && r.awaitEnd() {
		return r.due
	}
	if r.pull == pausedPull && ended(r.record()) {
		r.pull = 0
	}
	p := r.part
	late, mayBeStuck := p.view.Now() >= r.due, r.retries >= stuckRetries
	cutOff := r.unsent >= stuckRetries // PathDown starts over with each search for a path
	if r.pull != 0 && !r.fromCopy && (late || mayBeStuck || cutOff || r.suspended) {
		t := r.record()
		r.suspended = r.mayContinue(t)
		switch {
		case r.pull == pausedPull || r.attempt >= len(t.Attempts) || r.hasCopy(t.Attempts[r.attempt]):
			r.pull = 0
		case r.suspended:
			if late {
				r.retries, r.unsent = 0, 0
				r.sendPull(t.Attempts[r.attempt], 0)
			}
		case p.runnerUnreachable(t.Attempts[r.attempt]), mayBeStuck && p.runnerStuck(t.Attempts[r.attempt]),
			cutOff && t.Attempts[r.attempt].Outcome != "" && t.Attempts[r.attempt].Result == nil,
			r.retries >= workerRetries && p.onWorker(t.Attempts[r.attempt]) && t.Attempts[r.attempt].Outcome != "":
			r.pull = 0
			r.retries = 0
			r.abandon(t.Attempts[r.attempt])
		case late && r.offset == 0 && p.onWorker(t.Attempts[r.attempt]) && r.sendRecorded(t):
			r.pull = 0
		case late:
			a := t.Attempts[r.attempt]
			if p.view.PathDown(core.NodeID(a.Node)) > 0 {
				r.unsent++
			} else if !p.onWorker(a) || p.view.Leader().ID != 0 {
				r.retries++ // without a path, silence says nothing about the runner
				if r.retries == silentRetries && p.onWorker(a) {
					p.clients.Stream(r.ID, SilentWorker{p.view.Name(core.NodeID(a.Node))})
				}
			}
			r.sendPull(a, 0)
		}
	}
	r.advance()
	if r.pull == 0 && !r.keepingAlive {
		return core.Never
	}
	return r.due
}

// awaitEnd reports whether the first pull is still put off. If the task has ended meanwhile and its
// record has all of the output, awaitEnd sends that, and nothing is pulled.
func (r *outputReader) awaitEnd() bool {
	t, now := r.record(), r.part.view.Now()
	if len(t.Attempts) > 0 {
		r.due = core.Earlier(r.due, now.Add(shortElement))
	}
	if r.deferred = !ended(t) && now < r.due; r.deferred {
		return true
	}
	r.sendRecorded(t)
	return false
}

// sendRecorded sends the output in a task's record if that is all of it, and reports whether it is.
func (r *outputReader) sendRecorded(t *wire.Task) bool {
	out, ok := recordedOutput(t, r.attempt)
	if ok {
		r.attempt++
		if len(out.Data) > 0 {
			r.part.clients.Stream(r.ID, out)
		}
	}
	return ok
}

// recordedOutput returns the output of the attempt with this index that a task's record has, and
// whether it equals that in the spool. A record does not say how two streams were interleaved.
func recordedOutput(t *wire.Task, attempt int) (Output, bool) {
	r := t.Result
	if attempt != len(t.Attempts)-1 || t.Status != ledger.Succeeded || r.Truncated || r.OutputLost != "" || len(r.StderrTail) > 0 || len(r.StdoutTail) >= ledger.KeepTail {
		return Output{}, false
	}
	return Output{Attempt: t.Attempts[attempt].N, Stream: 1, Data: r.StdoutTail}, true
}

// advance pulls the next chunk if the client has room for it, or ends the request if all
// output has been sent. It pulls nothing for a task that has succeeded without output.
func (r *outputReader) advance() {
	p, t := r.part, r.record()
	if r.pull != 0 {
		return
	}
	if r.unread >= maxUnread || r.paced && r.unread > 0 {
		r.keepAlive(t)
		return
	}
	r.keepingAlive = false
	r.skipWorkers(t)
	if out, whole := recordedOutput(t, r.attempt); r.attempt < len(t.Attempts) && (!whole || len(out.Data) > 0) {
		a := t.Attempts[r.attempt]
		r.asked = p.view.Now()
		r.ahead = readAhead{chunks: r.chunksAhead(a)}
		r.suspended, r.fromCopy = r.mayContinue(t), r.hasCopy(a)
		r.pull, r.wasClosed, r.retries, r.unsent = p.clients.Ticket(), a.Outcome != "" && !r.suspended, 0, 0
		r.sendPull(a, r.ahead.chunks)
		return
	}
	if ended(t) || !r.follow {
		p.clients.Reply(r.ID, t)
	}
}

// keepAlive reports to the runner, every pullRetry, that a slow client is still there. The
// runner then blocks a task with NoTruncate instead of dropping its output.
func (r *outputReader) keepAlive(t *wire.Task) {
	now := r.part.view.Now()
	r.keepingAlive = t.Spec.GetNoTruncate() && r.attempt < len(t.Attempts) && !r.fromCopy
	if !r.keepingAlive || now < r.due {
		return
	}
	r.due = now.Add(pullRetry)
	r.part.sendToRunner(t.Attempts[r.attempt], &wire.OutputPull{Task: r.task.Id, From: r.offset, Reader: r.ID, Later: true})
}

// sendPull sends the open pull. A retry keeps the ID, so that a late answer counts. Retries
// back off, so that their answers do not fill a slow link. They ask for no chunks ahead.
func (r *outputReader) sendPull(a *wire.Attempt, ahead int) {
	p := r.part
	r.due = p.view.Now().Add(pullRetry<<min(r.retries/3, 2) + cluster.TimeoutTrips*p.host.PathRTT(core.NodeID(a.Node)))
	r.source = core.NodeID(a.Node)
	pull := &wire.OutputPull{Id: r.pull, Task: r.task.Id, From: r.offset, MaxBytes: maxChunk, Reader: r.ID, Ahead: uint32(ahead)}
	if r.paced {
		pull.MaxBytes = maxPacedChunk
	}
	if r.fromCopy {
		r.source, r.due = p.view.ID(), core.Never
		pull.Fence = a.Fence
		p.readSpool(spoolRead{pull: pull, local: true, copy: true})
		return
	}
	p.sendToRunner(a, pull)
}

// deliver sends the whole records of a chunk to the client, and advances past them.
func (r *outputReader) deliver(c *wire.OutputChunk) {
	p, t := r.part, r.record()
	if r.attempt >= len(t.Attempts) {
		r.advance()
		return
	}
	a, rest, at := t.Attempts[r.attempt], c.Data, c.At
	for len(rest) >= recordHeader {
		end := recordHeader + int(binary.BigEndian.Uint32(rest)&0xffffff)
		if end > len(rest) {
			break
		}
		out := Output{Attempt: a.N, Stream: int(rest[0]), Data: rest[recordHeader:end], At: at}
		r.unread += out.Weight()
		p.clients.Stream(r.ID, out)
		rest, at = rest[end:], 0
	}
	r.offset += c.Skipped + uint64(len(c.Data)-len(rest))
	switch {
	case c.Error != "" && r.fromCopy:
		r.noCopy = a.Fence // its machine may still have the original
	case c.Error != "" && r.wasClosed && r.expectsMore(t):
		r.abandon(a)
	case c.Eof, c.Error != "" && r.wasClosed:
		r.attempt, r.offset = r.attempt+1, 0
	case c.Error != "": // the attempt is granted, but has not started
		r.pull, r.due = pausedPull, p.view.Now().Add(pullPause)
		return
	case !r.follow && c.CaughtUp && a.Outcome == "": // a task that keeps printing would never let the next pull come back empty
		r.attempt = len(t.Attempts)
	case r.follow, len(c.Data) > 0:
	case r.wasClosed && r.expectsMore(t): // its runner process does not answer
		r.abandon(a)
	case a.Result != nil && !r.wasClosed: // it has just ended, and may have printed before
	default:
		r.attempt = len(t.Attempts)
	}
	r.advance()
}

// sendToRunner sends a pull to the member of an attempt, which may be this node.
func (p *Part) sendToRunner(a *wire.Attempt, pull *wire.OutputPull) {
	pull.Fence = a.Fence
	if to := core.NodeID(a.Node); to != p.view.ID() {
		p.out.Send(to, &wire.Envelope{Body: &wire.Envelope_OutputPull{OutputPull: pull}})
		return
	}
	p.readSpool(spoolRead{pull: pull, local: true})
}

// onWorker reports whether an attempt was granted to a worker.
func (p *Part) onWorker(a *wire.Attempt) bool {
	m, _ := p.view.Ledger().Directory().Member(core.NodeID(a.Node))
	return directory.IsWorker(m)
}

// runnerUnreachable reports whether an attempt is closed, and its member is down or unreachable.
func (p *Part) runnerUnreachable(a *wire.Attempt) bool {
	if a.Outcome == "" {
		return false
	}
	m, ok := p.view.Ledger().Directory().Member(core.NodeID(a.Node))
	return !ok || m.State != directory.Up || p.view.PathDown(core.NodeID(a.Node)) >= p.view.Timeout(unreachableAfter)
}

// runnerStuck reports whether it is useless to keep waiting for a silent runner: the attempt
// is closed, and either it has no result or its member cannot run anything.
func (p *Part) runnerStuck(a *wire.Attempt) bool {
	peer := p.view.Peer(core.NodeID(a.Node))
	if core.NodeID(a.Node) == p.view.ID() {
		peer = cluster.Peer{Load: p.host.Load(), HasLoad: true}
	}
	return a.Outcome != "" && (a.Result == nil || peer.NoSlots())
}
