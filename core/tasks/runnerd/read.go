package runnerd

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// silentMost is how many attempts without output are remembered. A reader of any other is told
// errNoSpool, and takes that for the end once the log has it.
const silentMost = 4096

func (r *runner) noteSilent(f core.Fence) {
	r.silent = append(r.silent[max(0, len(r.silent)+1-silentMost):], f)
}

// errNoSpool says that the attempt has not begun, or its output is deleted.
var errNoSpool = errors.New("its output is not kept here")

// read gives the daemon a piece of a spool, when there is one. It never waits for the disk, which may hang.
// onDisk says that the spool's file was found before this call.
func (r *runner) read(q *wire.RunnerRead, onDisk bool) {
	l, a, path := r.daemon, r.withSpool(core.Fence(q.GetFence())), spoolPath(r.spools, core.Fence(q.GetFence()))
	out := &wire.RunnerOutput{Ticket: q.GetTicket()}
	if a != nil {
		a.spool.audience.heard(q.GetReader(), int64(q.GetFrom()))
	}
	if q.GetTicket() == 0 {
		return
	}
	answer := func() { l.Send(&wire.FromRunner{Body: &wire.FromRunner_Output{Output: out}}) }
	if a == nil && slices.Contains(r.silent, core.Fence(q.GetFence())) {
		out.Eof = true
		answer()
		return
	}
	if a == nil && !onDisk {
		go func() {
			if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
				out.Error = errNoSpool.Error()
				answer()
				return
			}
			// The attempt may have begun meanwhile, and its file must not pass for a complete one.
			r.put(input{from: l, found: q})
		}()
		return
	}
	go func() {
		defer answer()
		from, size, ended := int64(q.GetFrom()), int64(-1), true
		if a != nil {
			size, ended = a.spool.await(from, r.done)
			if size <= from {
				out.Eof = ended
				return
			}
			stored, inMemory := a.spool.readOverflow(out, from, int(q.GetMaxBytes()))
			if inMemory {
				return
			}
			ended = ended && stored >= size
			size = min(size, stored)
		}
		p, err := readSpool(path, from, size, int(q.GetMaxBytes()))
		if errors.Is(err, fs.ErrNotExist) {
			err = errNoSpool
		} else if errors.Is(err, errDamaged) {
			r.put(input{note: err.Error()})
		}
		if err != nil {
			out.Error = err.Error()
		}
		out.Data, out.Skipped, out.At, out.Eof = p.data, uint64(p.skipped), uint64(p.at), p.eof && ended
	}()
}
