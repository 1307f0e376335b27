package taskfiles

import (
	"sync"
	"time"

	"hb/core"
	"hb/core/files/space"
	"hb/core/tasks/workdir"
)

// This file measures how much room the disk has for the files of attempts. It rather errs towards more. Too high
// a figure costs one refused attempt, but too low a figure would keep work from this machine.

// uncountedFor is how long the files of an ended attempt may be missing from the results that were last counted.
const uncountedFor = time.Minute

// A footprint counts the bytes of the files that attempts were given. It is safe for concurrent use.
type footprint struct {
	mu       sync.Mutex
	attempts map[core.Fence]int64
	// The attempts that have ended since rotated, and in the period before.
	ended, endedBefore int64
	rotated            time.Time
}

// add records that an attempt has found room for so many bytes.
func (f *footprint) add(fence core.Fence, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.attempts == nil {
		f.attempts = map[core.Fence]int64{}
	}
	f.attempts[fence] = bytes
}

// remove forgets an attempt. If its files stay, they count as results that could be deleted.
func (f *footprint) remove(fence core.Fence, filesStay bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if filesStay {
		f.ended += f.attempts[fence]
	}
	delete(f.attempts, fence)
}

// bytes returns the size of the files of all present attempts, and of those that have lately ended.
func (f *footprint) bytes(now time.Time) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.rotated) >= uncountedFor {
		f.rotated = now
		f.endedBefore = f.ended
		f.ended = 0
	}
	total := f.ended + f.endedBefore
	for _, bytes := range f.attempts {
		total += bytes
	}
	return total
}

// Vacate records that an attempt no longer needs its files. FilesStay says that they remain as its results.
func (m *Manager) Vacate(fence core.Fence, filesStay bool) { m.footprint.remove(fence, filesStay) }

// Room returns how many bytes the disk with the attempts' directories has for their files; see wire.DiskRoom.
// Results is what old results take there. Room blocks while that file system hangs.
func (m *Manager) Room(results space.Amount) (uint64, error) {
	dir := m.o.DataDir
	if workdir.IsApart(dir) {
		dir = workdir.Dir(dir)
	}
	usage, err := space.Of(dir)
	if err != nil {
		return 0, err
	}
	results.Bytes += m.footprint.bytes(time.Now())
	return roomOf(usage, results), nil
}

// roomOf returns how many bytes beyond the reserve would be free without the given files.
func roomOf(u space.Usage, without space.Amount) uint64 {
	if u.Total.Bytes == 0 {
		return space.Unlimited
	}
	u.Free.Bytes = min(u.Total.Bytes, u.Free.Bytes+without.Bytes)
	u.Free.Inodes += without.Inodes
	if u.Check(space.Amount{Inodes: 1}) != nil {
		return 0
	}
	return uint64(u.Free.Bytes - u.Reserve().Bytes)
}
