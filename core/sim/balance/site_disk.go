package balance

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This file has the disks of a Site. Only it knows what takes room there.

// largeDisk has room for the files of any workload.
const largeDisk = 1 << 50

// A siteDisk is the disk of a machine.
type siteDisk struct {
	size  uint64     // the bytes that the files of tasks may take, outside of the fills
	fills []diskFill // in the order of time; they do not overlap
	// hasQuota says that the machine cannot see what limits its room, and so reports a large disk.
	hasQuota bool
}

// A diskFill is a period in which other programs, or results that nobody has fetched, take room on a disk.
type diskFill struct {
	from, until time.Duration
	bytes       uint64 // at most the size of the disk
}

// leastRoom returns the fewest bytes that the files of all tasks may take together at any moment of a period.
func (d *siteDisk) leastRoom(from, until time.Duration) uint64 {
	room := d.size
	for _, f := range d.fills {
		if f.from <= until && from < f.until {
			room = min(room, d.size-f.bytes)
		}
	}
	return room
}

// diskRoom returns how many bytes the files of all tasks may take together now.
func (m *machineState) diskRoom() uint64 {
	now := m.clock.elapsed()
	return m.disk.leastRoom(now, now)
}

// reportedRoom returns the diskRoom that the machine reports.
func (m *machineState) reportedRoom() uint64 {
	if m.disk.hasQuota {
		return largeDisk
	}
	return m.diskRoom()
}

// freeDisk returns how many bytes are free for the files of further tasks now.
func (m *machineState) freeDisk() uint64 { return m.freeDiskBeside(m.usage()) }

// freeDiskBeside returns how many bytes would be free now if only some tasks had their files on the machine.
func (m *machineState) freeDiskBeside(others usage) uint64 {
	room := m.diskRoom()
	return room - min(room, others.disk)
}

// hasSmallDisk reports whether files can fill the machine's disk.
func (m *machineState) hasSmallDisk() bool { return m.disk.size < largeDisk }

// mayBeFull reports whether other files can leave a task too little room. hb reserves no room on disks.
func (m *machineState) mayBeFull(t *siteTask) bool { return t.bytes > 0 && m.hasSmallDisk() }

// drawFills has other programs take and free room on some disks, during about the given time.
func (s *Site) drawFills(r *rand.Rand, span time.Duration) {
	var largest uint64
	for _, j := range s.jobs {
		for _, line := range j.lines {
			largest = max(largest, line.bytes)
		}
	}
	if largest == 0 {
		return
	}
	surely := r.IntN(len(s.machines))
	for i := range s.machines {
		if i != surely && r.IntN(2) == 0 {
			continue
		}
		d := &s.machines[i].disk
		d.size = min(d.size, largest*uint64(1+r.IntN(2*s.machines[i].slots)))
		var last time.Duration
		for range 1 + r.IntN(3) {
			f := diskFill{from: last + scaled(span, r.Float64()/2)}
			f.until = f.from + scaled(time.Second, logUniform(r, 2, 1200))
			f.bytes = uint64(float64(d.size) * oneOf(r, 0.5, 0.8, 0.95, 1, 1))
			d.fills = append(d.fills, f)
			last = f.until
		}
	}
}

// withoutFills returns a copy of the site on whose disks only tasks take room.
func (s *Site) withoutFills() *Site {
	calm := *s
	calm.machines = slices.Clone(s.machines)
	for i := range calm.machines {
		calm.machines[i].disk.fills = nil
	}
	return &calm
}
