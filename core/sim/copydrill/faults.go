package copydrill

import (
	"maps"
	"slices"
	"time"

	"hb/core/files/copies"
)

// strike lets something go wrong. Often a second fault follows during the repair of the first.
func (w *world) strike() {
	h := w.pick()
	if h == nil || w.calm {
		return
	}
	w.faults++
	switch w.rand.IntN(11) {
	case 0:
		h.stop()
		w.after(w.upTo(2*copies.DownWait), h.start)
	case 1, 2:
		w.destroy(h)
		w.after(w.upTo(time.Second<<w.rand.IntN(11)), func() { w.forget(h) })
	case 3:
		w.forAWhile(h, &h.full, "has a full disk")
		w.evict(h)
	case 4:
		for _, member := range w.members() {
			w.forAWhile(member, &member.full, "has a full disk")
		}
	case 5:
		w.forAWhile(h, &h.udpOnly, "answers only by UDP")
	case 6:
		w.forAWhile(h, &h.slow, "has a slow line")
	case 7, 8:
		w.crash(h)
	default:
		w.retire(h, w.rand.IntN(2) == 0)
	}
	if w.rand.IntN(2) == 0 {
		w.after(w.upTo(time.Second<<w.rand.IntN(9)), w.strike)
	}
}

func (w *world) forAWhile(h *host, fault *bool, text string) {
	w.logf("n%d %s", h.id, text)
	*fault = true
	w.after(w.upTo(15*time.Minute), func() {
		w.logf("n%d no longer %s", h.id, text)
		*fault = false
	})
}

// destroy takes a machine away with its disk.
func (w *world) destroy(h *host) {
	w.logf("n%d is destroyed", h.id)
	h.destroyed = true
	h.stop()
	for f := range h.disk { // in any order
		f.lostCopy()
		f.hit = w.now
	}
}

// forget removes a destroyed machine from the cluster. Often another takes its place.
func (w *world) forget(h *host) {
	if h.departed {
		return
	}
	w.logf("n%d is forgotten", h.id)
	h.departed = true
	for f := range h.disk { // in any order
		if !h.worker {
			f.orphaned = w.now
		}
	}
	w.announce()
	if h.worker || len(w.members()) < 2 || w.rand.IntN(2) == 0 {
		w.join(h.worker)
	}
}

// evict deletes the spare copies of a member, and tells the others.
func (w *world) evict(h *host) {
	for _, f := range w.files {
		isCopy := h.disk[f] && f.kind == copies.Results && !h.worker
		if !isCopy || copies.WorthOf(f.Key, w.roster(h), h.census(f)[0].Holders) != copies.Spare {
			continue
		}
		w.logf("n%d evicts file %d", h.id, f.Key.Fence())
		w.report.Evictions++
		h.discard(f)
		f.hit = w.now
		h.step(copies.Results, copies.Removed{Key: f.Key})
		if len(w.holders(f)) == 0 {
			w.fail(staysReadable, "n%d has deleted the last copy of file %d as a spare", h.id, f.Key.Fence())
		}
	}
}

// retire does what a script would: hb drain or hb leave, and if that succeeds it deletes the machine.
func (w *world) retire(h *host, leaving bool) {
	w.logf("n%d is released; leaving: %t", h.id, leaving)
	h.drained = true
	w.announce()
	began, held := w.now, maps.Clone(h.disk)
	ticket := h.ticket(func(e copies.Effect) {
		answer := e.(copies.Released)
		if answer.Why != "" || w.calm {
			w.report.KeptBack++
			h.drained = false
			h.step(copies.Results, copies.Cancel{Ticket: answer.Ticket})
			w.announce()
			return
		}
		for _, f := range w.files {
			promised := held[f] && f.kind == copies.Results && f.hit < began-5*time.Second
			whole := slices.DeleteFunc(w.holders(f), func(h *host) bool { return h.flaws[f] == rotten })
			if promised && slices.Equal(whole, []*host{h}) {
				w.fail(staysReadable, "n%d goes in good order with the only copy of file %d", h.id, f.Key.Fence())
			}
		}
		w.destroy(h)
		w.forget(h)
	})
	h.readRoster()
	h.adoptUnmarked()
	h.step(copies.Results, copies.Release{Ticket: ticket, Leaving: leaving})
}

// heal ends all faults.
func (w *world) heal() {
	w.logf("all faults end")
	w.calm = true
	for _, h := range w.hosts {
		h.full, h.udpOnly, h.slow = false, false, false
		h.start()
		if h.destroyed {
			w.forget(h)
		}
	}
}
