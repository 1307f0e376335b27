package problems

import (
	"time"

	"hb/core/files/space"
)

// refusalShown is how long a nearly full disk is a problem after it has refused the files of a task.
const refusalShown = time.Minute

// A Disk is the file system that holds a directory.
type Disk struct {
	Dir string
	space.Usage
	// Fault says why the directory cannot be used, like "is no directory". Usage is then unknown.
	Fault string
}

// reserve reports a disk that takes no files of tasks, however small they are. It also reports one
// that has lately refused files, if less than twice the reserve is free. With more room it ignores
// refusals, so that a user cannot raise a warning by sending oversized files.
func (j *judge) reserve(d Disk, holdsData bool) {
	name := j.Status.Name
	reserve := d.Reserve()
	isShort := d.Total.Bytes > 0 && d.Free.Bytes <= reserve.Bytes
	hasRefused := j.Now.Sub(j.Machine.Refused) < refusalShown && d.Free.Bytes < 2*reserve.Bytes
	var p *problem
	switch {
	case d.Fault != "":
		p = j.add("disk-reserve", name, "%s %s, so %s runs no tasks with files", d.Dir, d.Fault, name).
			fix("mount the disk that is to hold the directories of tasks, or remove %s", d.Dir)
	case d.ReadOnly:
		p = j.add("disk-reserve", name, "the disk of %s is read-only, so %s runs no tasks with files", d.Dir, name).
			fix("look for disk errors, on %s: dmesg | tail", name)
	case !isShort && d.Check(space.Amount{Inodes: 1}) != nil:
		p = j.add("disk-reserve", name, "%d inodes left on the disk of %s, so %s runs no tasks with files", d.Free.Inodes, d.Dir, name).
			because("hb keeps %d inodes of that disk free as its reserve", reserve.Inodes).
			fix("delete about %d files on that disk", 2*reserve.Inodes-d.Free.Inodes)
	case isShort || hasRefused:
		effect := "runs no tasks with files"
		if !isShort {
			effect = "has refused the files of a task"
		}
		p = j.add("disk-reserve", name, "%d MiB left on the disk of %s, so %s %s", d.Free.Bytes>>20, d.Dir, name, effect).
			because("hb keeps %d MiB of that disk free as its reserve", reserve.Bytes>>20).
			fix("free %d MiB on that disk, or more if the files of tasks are larger than the reserve", (2*reserve.Bytes-d.Free.Bytes)>>20+1)
	default:
		return
	}
	// For the data directory, disk-full or member-unfit may have said it already.
	if holdsData {
		isFull := isShort && d.Free.Bytes < RoomWarn
		p.consequence = isFull || takesNoWrites(j.Status.Unfit)
	}
}
