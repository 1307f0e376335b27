package runner

import (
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
	reported    uint64         // the bytes in the last Held
	repeatUntil core.Instant
}

// diskMeasured records a measurement, and reports it soon if it differs from the last report by over a sixteenth.
func (m *Machine) diskMeasured(now core.Instant, bytes uint64) {
	d := &m.disk
	isFirst := d.room == nil
	d.room = &wire.DiskRoom{TotalBytes: bytes}
	larger := max(bytes, d.reported)
	if !isFirst && larger-min(bytes, d.reported) <= larger/16 {
		return
	}
	if !isFirst && bytes > d.reported {
		d.repeatUntil = now.Add(diskRepeatFor)
	}
	m.changed()
}
