package runner

import (
	"cmp"
	"time"

	"hb/core"
	"hb/core/wire"
)

// An idle runner reports its disk only when the room has changed. If the leader missed that the room has
// grown, it would keep files from this machine for good. So that report is repeated for a while.
const (
	diskRepeatEvery = 20 * time.Second
	diskRepeatFor   = time.Minute
)

// disk is what a Machine knows of the room for the files of attempts.
type disk struct {
	room        *wire.DiskRoom // nil until it is measured
	reported    *wire.DiskRoom // in the last Held
	repeatUntil core.Instant
}

// diskMeasured records a measurement, and reports it soon if it differs from the last report by over a sixteenth.
func (m *Machine) diskMeasured(now core.Instant, ev DiskMeasured) {
	d := &m.disk
	isFirst := d.room == nil
	d.room = &wire.DiskRoom{TotalBytes: ev.Bytes, RemovedBytes: ev.Removed}
	total := compareRoom(d.room.GetTotalBytes(), d.reported.GetTotalBytes())
	idle := compareRoom(d.room.IdleBytes(), d.reported.IdleBytes())
	if !isFirst && total == 0 && idle == 0 {
		return
	}
	if !isFirst && max(total, idle) > 0 {
		d.repeatUntil = now.Add(diskRepeatFor)
	}
	m.changed()
}

// compareRoom is like cmp.Compare, but ignores a difference of up to a sixteenth.
func compareRoom(a, b uint64) int {
	if larger := max(a, b); larger-min(a, b) <= larger/16 {
		return 0
	}
	return cmp.Compare(a, b)
}
