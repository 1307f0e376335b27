package tasks

import (
	"hb/core"
	"hb/core/wire"
)

const (
	// recordHeader is the size of a record's header in a spool. A spool is a sequence of
	// records: one byte for the stream (1 is stdout, 2 is stderr), three bytes for the
	// length, big-endian, and that many bytes of output. An offset into a spool is always
	// the start of a record.
	recordHeader = 4
	// maxChunk is the most bytes of a spool in one frame: eight whole records of the
	// largest size that a driver writes.
	maxChunk = 8 * (recordHeader + 32<<10)
	// maxPacedChunk replaces maxChunk for a paced client.
	maxPacedChunk = maxChunk / 4
)

// A spoolRead is a pull that waits for this node's runner process.
type spoolRead struct {
	from  core.NodeID // 0 if local
	pull  *wire.OutputPull
	local bool // the pull is of this node's own client
	copy  bool // it is for the copy of a spool, which the driver reads
}

// HandleOutputPull reads a spool of this node for another member.
func (p *Part) HandleOutputPull(from core.NodeID, pull *wire.OutputPull) {
	p.readSpool(spoolRead{from: from, pull: pull})
}

// readSpool passes a pull to the runner process. A keepalive gets no ticket, and no answer.
func (p *Part) readSpool(r spoolRead) {
	read := SpoolRead(r.from, r.pull)
	if !r.pull.Later {
		read.Ticket = p.clients.Ticket()
		p.spoolReads[read.Ticket] = r
	}
	if r.copy {
		// The driver may ask another member, but sends no frame. So one read gets all chunks.
		read.MaxBytes *= 1 + r.pull.Ahead
		r.pull.Ahead = 0
		p.host.ReadCopy(read)
		return
	}
	p.host.ReadOutput(read)
}

// OutputRead answers a pull with what the runner process has read.
func (p *Part) OutputRead(o *wire.RunnerOutput) {
	r, ok := p.spoolReads[o.Ticket]
	if !ok {
		return
	}
	delete(p.spoolReads, o.Ticket)
	c := SpoolChunk(r.pull, o)
	if r.local {
		p.HandleOutputChunk(p.view.ID(), c)
		return
	}
	p.out.Answer(r.from, &wire.Envelope{Body: &wire.Envelope_OutputChunk{OutputChunk: c}})
	if next := NextPull(r.pull, c); next != nil {
		p.HandleOutputPull(r.from, next)
	}
}

// SpoolRead returns the order for the runner process that serves a member's pull, without a ticket.
func SpoolRead(from core.NodeID, pull *wire.OutputPull) *wire.RunnerRead {
	// Each member numbers its own clients, so the member's ID is added to tell them apart.
	read := &wire.RunnerRead{Fence: pull.Fence, From: pull.From, MaxBytes: maxChunk, Reader: uint64(from) + pull.Reader}
	if pull.MaxBytes == maxPacedChunk {
		read.MaxBytes = maxPacedChunk
	}
	if pull.Continued {
		read.Reader = 0 // the reader may not get the earlier chunks, so the spool must keep them
	}
	return read
}

// SpoolChunk returns the answer to a pull, given what the runner process has read.
func SpoolChunk(pull *wire.OutputPull, o *wire.RunnerOutput) *wire.OutputChunk {
	c := &wire.OutputChunk{Id: pull.Id, Fence: pull.Fence, From: pull.From, Data: o.Data, Eof: o.Eof, Error: o.Error, Skipped: o.Skipped, At: o.At}
	c.More = pull.Ahead > 0 && mayHaveMore(c)
	c.Continued = pull.Continued
	c.CaughtUp = o.CaughtUp
	return c
}
