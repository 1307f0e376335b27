package taskfiles

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/files/space"
	"hb/core/tasks/stored"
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
	// lookEvery is the shortest time between two calls of footprint.look.
	lookEvery = 10 * time.Second
)

// A footprint counts the bytes of the files that attempts were given. It is safe for concurrent use.
type footprint struct {
	mu       sync.Mutex
	attempts map[core.Fence]int64
	// removed has an entry for each attempt whose files have all arrived. It holds the number of bytes by
	// which the attempt's directory was smaller than those files at the last call of look.
	removed map[core.Fence]int64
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
		f.removed = map[core.Fence]int64{}
	}
	f.attempts[fence] = bytes
}

// complete records that all files of an attempt have arrived.
func (f *footprint) complete(fence core.Fence) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.attempts[fence] > 0 {
		f.removed[fence] = 0
	}
}

// look measures the directories of the attempts, and updates f.removed.
// It does not hold the lock while it calls dirBytes.
func (f *footprint) look(dirBytes func(core.Fence) (int64, error)) {
	f.mu.Lock()
	fences := slices.Collect(maps.Keys(f.removed))
	f.mu.Unlock()
	for _, fence := range fences {
		kept, err := dirBytes(fence)
		f.mu.Lock()
		if _, isPresent := f.removed[fence]; isPresent && err == nil {
			f.removed[fence] = max(0, f.attempts[fence]-kept)
		}
		f.mu.Unlock()
	}
}

// removedBytes returns how many bytes of their sent files the running tasks have deleted.
func (f *footprint) removedBytes() (total int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, bytes := range f.removed {
		total += bytes
	}
	return total
}

// remove forgets an attempt. If its files stay, they count as results that could be deleted.
func (f *footprint) remove(fence core.Fence, filesStay bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if filesStay {
		f.ended += f.attempts[fence] - f.removed[fence]
		f.ends.Add(1)
	}
	delete(f.attempts, fence)
	delete(f.removed, fence)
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
	dirBytes     func(core.Fence) (int64, error)
	footprint    *footprint
	nextLook     time.Time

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
	dirBytes := func(fence core.Fence) (int64, error) { return stored.DirBytes(m.o.DataDir, fence) }
	return &RoomGauge{usage: usage, countResults: countResults, dirBytes: dirBytes, footprint: &m.footprint}
}

// Measure returns the TotalBytes and RemovedBytes of a wire.DiskRoom.
// It blocks while the file system hangs.
func (g *RoomGauge) Measure() (total, removed uint64, err error) {
	if began := time.Now(); !began.Before(g.nextLook) {
		g.footprint.look(g.dirBytes)
		g.nextLook = began.Add(max(lookEvery, countRest*time.Since(began)))
	}
	usage, err := g.usage()
	if err != nil {
		return 0, 0, err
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
	total = roomOf(usage, without)
	without.Bytes -= min(without.Bytes, g.footprint.removedBytes())
	return total, total - roomOf(usage, without), nil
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
