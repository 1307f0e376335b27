// Package space accounts for the blocks and inodes of the file system that holds a node's data.
//
// A part of both is the log's reserve. The files of tasks are stored only while the reserve stays
// free, and a task that eats into half of it is stopped.
package space

import (
	"fmt"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// The reserve is one reserveShare-th of a file system, but at most these amounts.
const (
	reserveShare     = 20
	maxReserveBytes  = 4 << 30
	maxReserveInodes = 20000
)

// minFreeBytes is the free space below which task output is not stored on a large disk. It is less
// than the reserve, so that tasks can still be used to examine a machine whose disk is nearly full.
const minFreeBytes = 64 << 20

// Amount is a quantity of disk space.
type Amount struct{ Bytes, Inodes int64 }

// Usage describes a file system. One that does not count inodes has a total of none.
type Usage struct{ Total, Free Amount }

// Of returns the usage of the file system that holds dir.
func Of(dir string) (Usage, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Usage{}, fmt.Errorf("statfs %s: %w", dir, err)
	}
	return UsageOf(&st), nil
}

// UsageOf returns the usage that statfs has reported.
func UsageOf(st *unix.Statfs_t) Usage {
	block := int64(st.Bsize)
	return Usage{Amount{int64(st.Blocks) * block, int64(st.Files)}, Amount{int64(st.Bavail) * block, int64(st.Ffree)}}
}

// Exhausted reports whether the file system that holds dir has no room for what tasks print:
// less than Floor is free for this process, and less than minFreeBytes.
func Exhausted(dir string) bool {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return false
	}
	if os.Geteuid() == 0 {
		// ext4 counts as free up to 4096 blocks that it keeps from root too.
		st.Bavail = max(st.Bavail, st.Bfree-min(st.Bfree, 4096))
	}
	u := UsageOf(&st)
	return u.Free.Bytes < min(u.Floor().Bytes, minFreeBytes)
}

// Reserve returns how much has to stay free for the log.
func (u Usage) Reserve() Amount {
	return Amount{min(maxReserveBytes, u.Total.Bytes/reserveShare), min(maxReserveInodes, u.Total.Inodes/reserveShare)}
}

// Floor returns the free space below which a task is stopped: half of the reserve.
func (u Usage) Floor() Amount {
	reserve := u.Reserve()
	return Amount{reserve.Bytes / 2, reserve.Inodes / 2}
}

// Check returns a *Shortage unless the reserve stays free when need is taken.
func (u Usage) Check(need Amount) error {
	reserve := u.Reserve()
	if u.Total.Bytes > 0 && u.Free.Bytes-need.Bytes < reserve.Bytes || u.Total.Inodes > 0 && u.Free.Inodes-need.Inodes < reserve.Inodes {
		return &Shortage{u, need}
	}
	return nil
}

// Shortage says that a file system has no room.
type Shortage struct {
	Usage
	Need Amount
}

// Error describes the shortage.
func (s *Shortage) Error() string {
	reserve := s.Reserve()
	if s.Free.Bytes-s.Need.Bytes >= reserve.Bytes {
		return fmt.Sprintf("the disk has no room for more files: %d inodes are free, of which %d are reserved for the log", s.Free.Inodes, reserve.Inodes)
	}
	return fmt.Sprintf("the disk has no room for %d MiB: %d MiB are free, of which %d are reserved for the log", (s.Need.Bytes+1<<20-1)>>20, s.Free.Bytes>>20, reserve.Bytes>>20)
}

// Budget lets concurrent writers reserve space, so that they do not count on the same blocks.
// The zero value is ready to use.
type Budget struct {
	usage func(dir string) (Usage, error) // nil: Of

	mu   sync.Mutex
	held Amount
}

// Reservation is the space that one writer is about to use.
type Reservation struct {
	budget *Budget
	dir    string
	held   Amount
}

// Begin returns an empty reservation on the file system that holds dir.
func (b *Budget) Begin(dir string) *Reservation { return &Reservation{budget: b, dir: dir} }

// Next gives back what was reserved, which the file system counts by now, and reserves need.
// It returns a *Shortage if there is no room.
func (r *Reservation) Next(need Amount) error {
	r.Release()
	b := r.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.usage == nil {
		b.usage = Of
	}
	usage, err := b.usage(r.dir)
	if err != nil {
		return err
	}
	all := Amount{b.held.Bytes + need.Bytes, b.held.Inodes + need.Inodes}
	if err := usage.Check(all); err != nil {
		return err
	}
	b.held, r.held = all, need
	return nil
}

// Release gives back what was reserved.
func (r *Reservation) Release() {
	b := r.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held = Amount{b.held.Bytes - r.held.Bytes, b.held.Inodes - r.held.Inodes}
	r.held = Amount{}
}
