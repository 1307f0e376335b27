package runnerd

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/api"
	"hb/core/wire"
)

// The output of hb exec stays in memory if the disk has no room for it, so that df and du work there.
const (
	// maxOverflow limits that for one attempt, in bytes.
	maxOverflow = 4 << 20
	// maxOverflows limits it for all attempts that have ended, and maxInMemory limits their number.
	maxOverflows = 16 << 20
	maxInMemory  = 256
)

// overflowed returns the records that are in memory, and the place of the first.
func (s *spool) overflowed() (start int64, records []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size - int64(len(s.overflow)), s.overflow
}

// inMemory returns how many bytes of the spool are in memory.
func (s *spool) inMemory() int {
	_, records := s.overflowed()
	return len(records)
}

// readOverflow fills out with the first records, of about limit bytes.
func readOverflow(out *wire.RunnerOutput, records []byte, limit int, ended bool) {
	n, err := wholeRecords(records, limit)
	if err != nil {
		out.Error = err.Error()
	}
	out.Data, out.Eof = records[:n], ended && n == len(records)
}

// keepOverflow remembers an attempt that has ended, if it has output in memory. The oldest make room.
func (r *runner) keepOverflow(a *attempt) {
	if a == nil || a.spool.inMemory() == 0 {
		return
	}
	r.inMemory = append(r.inMemory, a)
	total := 0
	for _, kept := range r.inMemory {
		total += kept.spool.inMemory()
	}
	for total > maxOverflows || len(r.inMemory) > maxInMemory {
		total -= r.inMemory[0].spool.inMemory()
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

// keepScriptInMemory gives the interpreter its script as a file without a name, which needs no disk.
func (c *command) keepScriptInMemory() error {
	s := c.script
	s.remove()
	fd, err := unix.MemfdCreate("script", unix.MFD_CLOEXEC)
	if err != nil {
		return err
	}
	s.file, c.argv[s.index] = os.NewFile(uintptr(fd), s.name), api.ScriptPath
	_, err = s.file.WriteAt([]byte(s.text), 0)
	return err
}
