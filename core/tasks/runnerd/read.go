package runnerd

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"hb/core"
	"hb/core/tasks/spool"
	"hb/core/wire"
)

// silentMost is how many attempts without output are remembered. A reader of any other is told
// spool.ErrNotKept, and takes that for the end once the log has it.
const silentMost = 4096

// These limit the output that stays in memory after its attempts have ended: the number of those
// attempts, and their bytes together.
const (
	maxInMemory      = 256
	maxInMemoryBytes = 16 << 20
)

func (r *runner) noteSilent(f core.Fence) {
	r.silent = append(r.silent[max(0, len(r.silent)+1-silentMost):], f)
}

// read gives the daemon a piece of a spool, when there is one. It never waits for the disk, which may hang.
// onDisk says that the spool's file was found before this call.
func (r *runner) read(q *wire.RunnerRead, onDisk bool) {
	l, a, path := r.daemon, r.withSpool(core.Fence(q.GetFence())), spool.Path(r.options.DataDir, core.Fence(q.GetFence()))
	out := &wire.RunnerOutput{Ticket: q.GetTicket()}
	if a != nil {
		a.spool.Heard(q.GetReader(), int64(q.GetFrom()))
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
				out.Error = spool.ErrNotKept.Error()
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
		var err error
		if a != nil {
			err = a.spool.Read(out, q, r.done)
		} else {
			err = spool.ReadEnded(r.options.DataDir, out, q)
		}
		if errors.Is(err, spool.ErrDamaged) {
			r.put(input{note: err.Error()})
		}
		if err != nil {
			out.Error = err.Error()
		}
	}()
}

// keepOverflow remembers an attempt that has ended, if it has output in memory. The oldest make room.
func (r *runner) keepOverflow(a *attempt) {
	if a == nil || a.spool.InMemory() == 0 {
		return
	}
	r.inMemory = append(r.inMemory, a)
	total := 0
	for _, kept := range r.inMemory {
		total += kept.spool.InMemory()
	}
	for total > maxInMemoryBytes || len(r.inMemory) > maxInMemory {
		total -= r.inMemory[0].spool.InMemory()
		r.inMemory = slices.Delete(r.inMemory, 0, 1)
	}
}

// withSpool returns the attempt with this fence if it runs or has output in memory, and otherwise nil.
func (r *runner) withSpool(f core.Fence) *attempt {
	for _, a := range r.inMemory {
		if a.fence == f {
			return a
		}
	}
	return r.attempts[f]
}
