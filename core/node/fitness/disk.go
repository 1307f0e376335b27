package fitness

import (
	"time"

	"hb/core"
)

// stallTimeout is how long the disk may make no progress on an append before the node
// calls itself degraded. It is as long as an election takes.
const stallTimeout = 2 * time.Second

// maxUsual is the longest time for an append that is added to stallTimeout, so that a disk
// that is merely slow does not stall anew with each one.
const maxUsual = 6 * time.Second

// stallSlacks is how often the slack for overload is added to that: the writer waits for a
// processor before and after each system call.
const stallSlacks = 4

// A diskWatch detects a disk that accepts appends and does not finish them.
type diskWatch struct {
	last, done uint64        // the sequence numbers of the last append begun and finished
	since      core.Instant  // when the disk last finished an append or ceased to be idle
	usual      time.Duration // how long the last append took, or 0 if that was a stall
	hung       core.Instant  // when the last such stall ended, or 0
}

func (d *diskWatch) append(now core.Instant, seq uint64) {
	if d.last == d.done {
		d.since = now
	}
	d.last = seq
}

func (d *diskWatch) synced(now core.Instant, seq uint64) {
	if d.usual = now.Sub(d.since); d.usual > maxUsual {
		d.usual = 0
		d.hung = now
	}
	d.done, d.since = seq, now
}

func (d *diskWatch) stalled(now core.Instant) bool {
	return d.last != d.done && now.Sub(d.since) > stallTimeout+d.usual
}

// Appending records that an append to the log is on its way to the disk.
func (p *Part) Appending(seq uint64) { p.disk.append(p.view.Now(), seq) }

// Synced records that all appends up to seq are on the disk.
func (p *Part) Synced(seq uint64) { p.disk.synced(p.view.Now(), seq) }

// DiskStalled reports whether the disk has an append and has finished none for too long.
func (p *Part) DiskStalled() bool {
	return p.disk.stalled(p.view.Now().Add(-stallSlacks * p.view.Overload.Slack()))
}

// diskHung reports whether the disk has stalled for longer than a sync takes on the slowest supported disk.
// Only then does hb check report that the disk cannot write.
func (p *Part) diskHung() bool { return p.DiskStalled() && p.view.Now().Sub(p.disk.since) > maxUsual }

// DiskHungLately reports whether the disk hangs, or has only just ceased to, so that the ledger may be far behind.
func (p *Part) DiskHungLately() bool {
	return p.diskHung() || p.disk.hung != 0 && p.view.Now().Sub(p.disk.hung) <= maxUsual
}
