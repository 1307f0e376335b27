package taskfiles

import (
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/files/space"
	"hb/core/tasks/workdir"
)

// This file measures how much room the disk has for the files of attempts. It rather errs towards more. Too high
// a figure costs one refused attempt, but too low a figure would keep work from this machine.

const (
	// uncountedFor is how long the files of an ended attempt count as room although no result has them. They
	// may have become spares, or be missing from the last count of the results.
	uncountedFor = time.Minute
	// countRest is how many times as long as a count of the results took the next one waits.
	countRest = 100
)

// A footprint counts the bytes of the files that attempts were given. It is safe for concurrent use.
type footprint struct {
	mu       sync.Mutex
	attempts map[core.Fence]int64
	// The attempts that have ended since rotated, and in the period before.
	ended, endedBefore int64
	rotated            time.Time
	// ends counts all attempts that have ended, also those without files.
	ends atomic.Uint64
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
		f.ends.Add(1)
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

// A RoomGauge measures the room for the files of attempts. It is for one goroutine.
type RoomGauge struct {
	usage        func() (space.Usage, error)
	countResults func() (space.Amount, bool)
	footprint    *footprint

	// The last count has found results, when so much was free and so many attempts had ended.
	isCounted bool
	results   space.Amount
	free      int64
	ends      uint64
	rested    time.Time // when the next count may begin
}

// NewRoomGauge returns a gauge for the disk with the attempts' directories. CountResults returns what old
// results take there, or false.
func (m *Manager) NewRoomGauge(countResults func() (space.Amount, bool)) *RoomGauge {
	usage := func() (space.Usage, error) {
		if workdir.IsApart(m.o.DataDir) {
			return space.Of(workdir.Dir(m.o.DataDir))
		}
		return space.Of(m.o.DataDir)
	}
	return &RoomGauge{usage: usage, countResults: countResults, footprint: &m.footprint}
}

// Measure returns the bytes for wire.DiskRoom. It blocks while the file system hangs.
func (g *RoomGauge) Measure() (uint64, error) {
	usage, err := g.usage()
	if err != nil {
		return 0, err
	}
	now := time.Now()
	// Results come from the attempts that end here, and from other machines.
	ends := g.footprint.ends.Load()
	hasMoved := max(g.free-usage.Free.Bytes, usage.Free.Bytes-g.free) > g.free/32
	isStale := !g.isCounted || ends != g.ends || hasMoved
	if isStale && !now.Before(g.rested) {
		g.results, g.isCounted = g.countResults()
		g.free = usage.Free.Bytes
		g.ends = ends
		g.rested = now.Add(countRest * time.Since(now))
	}
	without := g.results
	without.Bytes += g.footprint.bytes(now)
	return roomOf(usage, without), nil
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
