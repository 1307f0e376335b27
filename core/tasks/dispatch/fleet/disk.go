package fleet

import (
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file counts the room on a host's disk for the files that tasks bring.

// DiskPause is how long a refusal counts for more than the host's report.
const DiskPause = 30 * time.Second

// A disk is what a host has said about its disk.
type disk struct {
	report *wire.DiskRoom // nil if there is none
	// The host has had no room for files of refused bytes in all. That counts until the end of the pause.
	refused     uint64
	pausedUntil core.Instant
}

// ReportDisk records the room that a runner reports, which may be nil.
func (h *Host) ReportDisk(room *wire.DiskRoom) { h.disk.report = room }

// DiskSize returns how many bytes the host will have for files when its tasks have ended.
// It returns math.MaxUint64 if the host has not reported.
func (h *Host) DiskSize() uint64 {
	if h.disk.report == nil {
		return math.MaxUint64
	}
	return h.disk.report.IdleBytes()
}

// diskTotal returns DiskSize plus the bytes of sent files that the host's tasks have deleted.
// It is the total to subtract diskTaken from, which still counts those files.
func (h *Host) diskTotal() uint64 { return max(h.DiskSize(), h.disk.report.GetTotalBytes()) }

// IsTooSmallFor reports whether the host will have no room for some files even when its tasks have ended.
func (h *Host) IsTooSmallFor(p task.Payload) bool { return p.Bytes > h.DiskSize() }

// diskTaken returns how many bytes of diskTotal the files of the host's runs and plans take. Files for which the
// host is too small are only being tried, and take none.
func (h *Host) diskTaken() (bytes uint64) {
	for _, r := range h.Runs {
		// A node that has restarted takes the files of its earlier attempts for those of other programs.
		if !r.LackedRoom && r.Instance == h.Instance && r.Payload.Bytes <= h.diskTotal() && !h.isMisfit(r) {
			bytes += r.Payload.Bytes
		}
	}
	for _, p := range h.Plans {
		if !h.IsTooSmallFor(p.Payload) {
			bytes += p.Payload.Bytes
		}
	}
	return bytes
}

// isMisfit reports whether r has not started, and the host is too small for its files.
func (h *Host) isMisfit(r *Run) bool { return !r.Started && h.IsTooSmallFor(r.Payload) }

// DiskFree returns how many bytes are left for the files of another task.
func (h *Host) DiskFree() uint64 {
	total := h.diskTotal()
	return min(h.DiskSize(), total-min(total, h.diskTaken()))
}

// DiskFits reports whether the host has room for some files, both by its report and by its last refusal.
func (h *Host) DiskFits(now core.Instant, p task.Payload) bool {
	isRefused := now < h.disk.pausedUntil && h.diskTaken()+p.Total() >= h.disk.refused
	return !isRefused && p.Bytes <= h.DiskFree()
}

// HasPausedSince reports whether the host has been in a DiskPause at any time after since.
func (h *Host) HasPausedSince(since core.Instant) bool { return h.disk.pausedUntil > max(0, since) }

// TriesMisfit reports whether the host has a task although it is too small for the task's files.
func (h *Host) TriesMisfit() bool {
	return slices.ContainsFunc(h.Runs, h.isMisfit) ||
		slices.ContainsFunc(h.Plans, func(p *Plan) bool { return h.IsTooSmallFor(p.Payload) })
}

// NoteNoRoom records that a run's host has had no room for its files. Unless the host has reported as much, it pauses.
func (r *Run) NoteNoRoom(now core.Instant) {
	h := r.Host
	if r.LackedRoom || r.Payload.Total() == 0 || h.IsTooSmallFor(r.Payload) {
		return
	}
	r.LackedRoom = true
	refused := h.diskTaken() + r.Payload.Total()
	if now >= h.disk.pausedUntil || refused < h.disk.refused {
		h.disk.refused = refused
		h.disk.pausedUntil = now.Add(DiskPause)
	}
}
