package copydrill

import (
	"time"

	"hb/core/files/copies"
)

// A flaw is what is wrong with a result on a disk.
type flaw int

const (
	truncated flaw = iota + 1 // any look at the copy shows it
	rotten                    // only reading all of the copy shows it
	unmarked                  // the original is whole, but its machine does not list it
)

// crash stops a machine for a moment, and leaves flaws in some of its results.
func (w *world) crash(h *host) {
	h.stop()
	w.after(w.upTo(time.Minute), h.start)
	for _, f := range w.files {
		exposed := h.disk[f] && f.kind == copies.Results && f.recorded
		if !exposed || h.flaws[f] != 0 || w.rand.IntN(2) == 0 {
			continue
		}
		if f.origin == h {
			h.flaws[f] = unmarked
		} else {
			h.flaws[f] = truncated + flaw(w.rand.IntN(2))
			f.hit = w.now
		}
		f.lostCopy()
		w.logf("file %d on n%d has flaw %d", f.Key.Fence(), h.id, h.flaws[f])
	}
}

// read looks at the end of a file or at all of it, and reports whether it is here. It deletes a copy
// in which it finds damage.
func (h *host) read(f *file, all bool) bool {
	if h.flaws[f] == truncated || h.flaws[f] == rotten && all {
		h.w.logf("n%d finds file %d damaged", h.id, f.Key.Fence())
		h.w.report.Damaged++
		h.discard(f)
	}
	return h.disk[f]
}

// discard deletes a copy early, and tells the members.
func (h *host) discard(f *file) {
	delete(h.disk, f)
	delete(h.flaws, f)
	f.lostCopy()
	for _, member := range h.w.members() {
		member.after(time.Second, func() {
			member.auditor.Suspect()
			member.step(copies.Results, copies.Recount{})
		})
	}
}

// adopt marks an original, if it has no mark.
func (h *host) adopt(f *file) {
	if h.flaws[f] == unmarked {
		h.w.report.Adopted++
		delete(h.flaws, f)
		h.step(copies.Results, copies.Added{File: f.File})
	}
}

// adoptUnmarked marks all originals of a machine, which the records of tasks name.
func (h *host) adoptUnmarked() {
	for _, f := range h.w.files {
		h.adopt(f)
	}
}
