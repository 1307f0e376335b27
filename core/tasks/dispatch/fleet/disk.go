package fleet

import (
	"math"
	"time"

	"hb/core"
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

// DiskSize returns how many bytes the host has reported for the files of all its tasks. Without a report, any files may fit.
func (h *Host) DiskSize() uint64 {
	if h.disk.report == nil {
		return math.MaxUint64
	}
	return h.disk.report.TotalBytes
}

// DiskTaken returns how many bytes of DiskSize the files of the host's runs and plans take.
func (h *Host) DiskTaken() (bytes uint64) {
	for _, r := range h.Runs {
		// A node that has restarted takes the files of its earlier attempts for those of other programs.
		if !r.LackedRoom && r.Instance == h.Instance {
			bytes += r.Payload.Bytes
		}
	}
	for _, p := range h.Plans {
		bytes += p.Payload.Bytes
	}
	return bytes
}

// DiskFree returns how many bytes the host has for the files of a further task.
func (h *Host) DiskFree(now core.Instant) uint64 {
	room := h.DiskSize()
	if h.DiskPauses(now) {
		room = min(room, h.disk.refused-1)
	}
	return room - min(room, h.DiskTaken())
}

// DiskPauses reports whether the host has lately given a task back for lack of room.
func (h *Host) DiskPauses(now core.Instant) bool { return now < h.disk.pausedUntil }

// NoteNoRoom records that a run's host has had no room for its files, whatever the host has reported.
func (r *Run) NoteNoRoom(now core.Instant) {
	if r.LackedRoom || r.Payload.Bytes == 0 {
		return
	}
	r.LackedRoom = true
	d := &r.Host.disk
	refused := r.Host.DiskTaken() + r.Payload.Bytes
	if !r.Host.DiskPauses(now) || refused < d.refused {
		d.refused = refused
		d.pausedUntil = now.Add(DiskPause)
	}
}
