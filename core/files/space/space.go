// Package space accounts for the blocks and inodes of the file system that holds a node's data.
//
// A part of both is the log's reserve. The files of tasks are stored only while the reserve stays
// free, and a task that eats into half of it is stopped. The results of tasks may take a tenth of the
// file system, and more while a fifth of it stays free. They always leave three times the reserve free.
package space

import (
	"cmp"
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

// Results may take one resultShare-th of a file system, and leave resultReserves times the reserve free.
// Beyond their share, they leave one roomyShare-th of it free.
const (
	resultShare    = 10
	roomyShare     = 5
	resultReserves = 3
)

// Unlimited is the largest amount. A few of it can be added without overflow.
const Unlimited = 1 << 60

// Amount is a quantity of disk space.
type Amount struct{ Bytes, Inodes int64 }

// Usage describes a file system. Of what it does not count, the total is 0 and Unlimited is free.
type Usage struct {
	Total, Free Amount
	// Privileged is how many bytes beyond Free this process may use because it is root.
	Privileged int64
	// Held is how many more are free for root, although ext4 may keep them for itself.
	Held     int64
	ReadOnly bool
}

// Of returns the usage of the file system that holds dir.
func Of(dir string) (Usage, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Usage{}, fmt.Errorf("statfs %s: %w", dir, err)
	}
	return usageOf(&st, os.Geteuid() == 0), nil
}

func usageOf(st *unix.Statfs_t, root bool) Usage {
	u := Usage{Free: Amount{Unlimited, Unlimited}, ReadOnly: st.Flags&unix.ST_RDONLY != 0}
	// Blocks are counted in f_frsize. f_bsize is the best size of a write, which may be far larger.
	if block := uint64(cmp.Or(int64(st.Frsize), int64(st.Bsize))); block > 0 && st.Blocks > 0 {
		bytes := func(blocks uint64) int64 { return int64(min(blocks, st.Blocks, Unlimited/block) * block) }
		u.Total.Bytes, u.Free.Bytes = bytes(st.Blocks), bytes(st.Bavail)
		if root { // ext4 counts as free up to 4096 blocks that it keeps from root too
			u.Privileged = max(0, bytes(st.Bfree-min(st.Bfree, 4096))-u.Free.Bytes)
			u.Held = max(0, bytes(st.Bfree)-u.Free.Bytes-u.Privileged)
		}
	}
	// Without a limit on inodes, btrfs reports 0 of 0 free, CephFS -1, and others any number.
	if st.Ffree < st.Files {
		u.Total.Inodes, u.Free.Inodes = int64(min(st.Files, Unlimited)), int64(min(st.Ffree, Unlimited))
	}
	return u
}

// Exhausted reports whether the file system that holds dir has no room for what tasks print:
// less than Floor is free for this process, and less than minFreeBytes.
func Exhausted(dir string) bool {
	u, err := Of(dir)
	return err == nil && u.Free.Bytes+u.Privileged < min(u.Floor().Bytes, minFreeBytes)
}

// Share returns the part of the disk that results may take even when little of it is free. The records
// of tasks never take more.
func (u Usage) Share() Amount {
	return Amount{cmp.Or(u.Total.Bytes, Unlimited) / resultShare, cmp.Or(u.Total.Inodes, Unlimited) / resultShare}
}

// Room returns how much the results of tasks may take, given how much they take now.
func (u Usage) Room(used Amount) Amount {
	share, reserve := u.Share(), u.Reserve()
	return Amount{
		room(u.Total.Bytes, used.Bytes+u.Free.Bytes, share.Bytes, reserve.Bytes),
		room(u.Total.Inodes, used.Inodes+u.Free.Inodes, share.Inodes, reserve.Inodes),
	}
}

// room computes Room in one unit, bytes or inodes. available is what would be free without any
// results.
func room(total, available, share, reserve int64) int64 {
	return max(0, min(share, available-resultReserves*reserve), available-total/roomyShare)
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
		return &Shortage{Usage: u, Need: need}
	}
	return nil
}

// Shortage says that a file system has no room.
type Shortage struct {
	Usage
	Need Amount
	Dir  string // that of the Reservation, if it is from one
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
	if usage.Check(all) != nil {
		return &Shortage{Usage: usage, Need: all, Dir: r.dir}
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
