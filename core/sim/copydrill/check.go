package copydrill

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/files/copies"
)

// The invariants.
const (
	staysReadable = "a result that was handed over stays readable"
	copiesReturn  = "copies return to their number"
	lossReported  = "every loss is reported"
	littleWaste   = "few bytes are sent in vain"
	noSurplus     = "a large blob gets no more copies than it needs"
)

// These repeat the manual, so that the code under test does not supply its own limits.
const (
	repairTime = 4 * time.Minute
	rebootTime = 10 * time.Minute
	watchEvery = 5 * time.Second
)

// A file is a result or a blob.
type file struct {
	copies.File
	kind   copies.Kind
	origin *host

	stored               int  // how often a member has stored it
	recorded, handedOver bool // the log has its task; with copies
	reported             bool // as lost

	sent, useful int64 // the bytes of its transfers, and those that have filled a gap on a disk

	faults int  // how many there had been when it was made
	isCalm bool // none of them lasted until then

	hit      time.Duration // when it last lost a copy
	orphaned time.Duration // when a member with a copy departed, or 0 if it has lost another since
	// repairable is for how long each member could have taken a second copy.
	repairable map[*host]time.Duration
}

func (f *file) lostCopy() {
	f.orphaned = 0
	clear(f.repairable)
}

// holders returns the machines whose disks have a file.
func (w *world) holders(f *file) (holders []*host) {
	for _, h := range w.hosts {
		if !h.destroyed && h.disk[f] && h.flaws[f] != truncated {
			holders = append(holders, h)
		}
	}
	return holders
}

// record puts the outcome of a file's first copies into the log.
func (w *world) record(f *file, p copies.Placed) {
	w.logf("file %d is recorded with %d copies: %s", f.Key.Fence(), p.Copies, p.Why)
	f.recorded, f.handedOver = true, p.Copies > 0
	w.findings = w.findings || !f.handedOver
	if p.Copies > f.stored {
		w.fail(staysReadable, "file %d is said to have %d copies, but %d were made", f.Key.Fence(), p.Copies, f.stored)
	}
}

// countBody counts a transfer that was admitted. At first and after each fault, each of three holders
// may send one in vain, because they do not talk to each other. Time alone must cause none.
func (w *world) countBody(f *file) {
	f.sent += f.Size
	if wasted := f.sent - f.useful; wasted > 3*int64(1+w.faults)*f.Size {
		w.fail(littleWaste, "%d bytes for file %d, which has %d, after %d faults", wasted, f.Key.Fence(), f.Size, w.faults)
	}
}

// watch runs the auditors, and checks the results, until the run ends.
func (w *world) watch() {
	members := w.members()
	view := copies.AuditView{Leading: true, Findings: w.findings}
	for _, h := range members {
		if h.up || w.now-h.changed < copies.DownWait {
			view.Members = append(view.Members, h.id)
			view.Rebooting = view.Rebooting || !h.up
		}
	}
	for _, h := range members {
		if h.up {
			h.audit(view)
			view.Leading = false // the oldest member that is up leads
		}
	}
	for _, f := range w.files {
		if f.kind == copies.Results && f.handedOver {
			w.checkExposure(f, members)
		}
	}
	w.after(watchEvery, w.watch)
}

// checkExposure fails if a result has had one holder for longer than a repair takes, although some
// member could have taken a copy all that time. The loss of that holder would break the promise.
func (w *world) checkExposure(f *file, members []*host) {
	holders := w.holders(f)
	if len(holders) != 1 || !holders[0].answers() || w.mayWait(f, holders[0], members) {
		clear(f.repairable)
		return
	}
	for _, h := range members {
		f.repairable[h] += watchEvery
		if h == holders[0] || !h.answers() || h.full {
			f.repairable[h] = 0
		}
		if f.repairable[h] > repairTime {
			w.fail(staysReadable, "file %d has been only on n%d for %s in which n%d could take it", f.Key.Fence(), holders[0].id, repairTime, h.id)
		}
	}
}

// mayWait reports whether a holder may take the missing copy of a file to be on a member that reboots.
func (w *world) mayWait(f *file, holder *host, members []*host) bool {
	return slices.ContainsFunc(members, func(h *host) bool {
		reboots := !h.up && w.now-max(h.changed, holder.changed) < rebootTime
		sawDeparture := f.orphaned > holder.changed
		return reboots && (h.disk[f] || !sawDeparture)
	})
}

// checkEnd checks what must hold when nothing has gone wrong for a while.
func (w *world) checkEnd() {
	members := w.members()
	mayFail := (min(w.voters, len(members)) - 1) / 2
	for _, f := range w.files {
		holders, want := w.holders(f), min(len(members), max(2, mayFail+1))
		if f.origin.worker && f.origin.flaws[f] == unmarked && len(holders) > 1 {
			// Only the answer to its hand-over was lost. The members alone must have all copies.
			holders = slices.DeleteFunc(holders, func(h *host) bool { return h.worker })
		}
		switch {
		case !f.recorded:
		case len(holders) == 0 && !f.reported:
			w.fail(lossReported, "no machine has file %d, and none has said so", f.Key.Fence())
		case len(holders) == 0:
			w.report.Lost++
		case f.reported:
			w.fail(lossReported, "file %d is reported as lost, but n%d has it", f.Key.Fence(), holders[0].id)
		case f.origin.worker && slices.Contains(holders, f.origin):
			w.fail(copiesReturn, "the worker n%d has not handed file %d over", f.origin.id, f.Key.Fence())
		case len(holders) < want:
			w.fail(copiesReturn, "file %d has %d copies, want %d", f.Key.Fence(), len(holders), want)
		case f.kind == copies.Blobs && f.Size > 2<<20 && f.faults == w.faults && f.isCalm && len(holders) > want:
			w.fail(noSurplus, "file %d has %d copies without any fault, want %d", f.Key.Fence(), len(holders), want)
		}
	}
	for _, h := range members {
		if s := h.machines[copies.Results].Shortage(core.Instant(w.now)); s.Files > 0 {
			w.fail(copiesReturn, "n%d still reports a shortage: %+v", h.id, s)
		}
	}
}
