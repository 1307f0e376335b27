package runnerd

import (
	"fmt"
	"maps"
	"sync"
	"syscall"
	"time"

	"hb/core/files/space"
	"hb/core/files/spares"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

const (
	// The disk is looked at as often as it takes to see a task that writes fastestWrite bytes or
	// fastestCreate files a second before it reaches the floor, within these bounds.
	fastestWrite  = 2 << 30
	fastestCreate = 200000
	minDiskPause  = 10 * time.Millisecond
	maxDiskPause  = time.Second
	// runawayShare is the part of the floor that a task must have written to be stopped.
	runawayShare = 4
)

// diskGuard stops the attempt that has written the most into its directory when the free blocks
// or inodes fall below space.Usage.Floor, so that the log keeps room. It first deletes the spares.
type diskGuard struct {
	usage func(dir string) (space.Usage, error) // nil: space.Of

	mu       sync.Mutex
	watched  map[*attempt]time.Time // since when
	stopped  map[*attempt]string    // and why
	watching bool
}

// watch starts guarding an attempt that has a directory.
func (g *diskGuard) watch(a *attempt) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.watched == nil {
		g.watched, g.stopped = map[*attempt]time.Time{}, map[*attempt]string{}
	}
	if g.usage == nil {
		g.usage = space.Of
	}
	g.watched[a] = time.Now().Add(-minDiskPause) // the clock of files lags
	if !g.watching {
		g.watching = true
		go g.run(a.dataDir)
	}
}

func (g *diskGuard) run(dir string) {
	for pause := minDiskPause; ; {
		time.Sleep(pause)
		g.mu.Lock()
		watched, stopping := maps.Clone(g.watched), len(g.stopped) > 0
		g.watching = len(watched) > 0
		g.mu.Unlock()
		if len(watched) == 0 {
			return
		}
		pause = g.check(dir, watched, stopping)
	}
}

// check stops an attempt if needed, unless one is being stopped, and returns when to look again.
func (g *diskGuard) check(dir string, watched map[*attempt]time.Time, stopping bool) time.Duration {
	u, err := g.usage(workdir.Dir(dir))
	if err != nil {
		return maxDiskPause
	}
	if floor := u.Floor(); u.Free.Bytes >= floor.Bytes && u.Free.Inodes >= floor.Inodes {
		seconds := float64(u.Free.Bytes-floor.Bytes) / fastestWrite
		if floor.Inodes > 0 {
			seconds = min(seconds, float64(u.Free.Inodes-floor.Inodes)/fastestCreate)
		}
		return max(minDiskPause, time.Duration(min(seconds, maxDiskPause.Seconds())*float64(time.Second)))
	}
	if stopping || spares.Clear(workdir.SparesDir(dir)) {
		return minDiskPause
	}
	began := time.Now()
	if a, why := runaway(u, watched); a != nil {
		g.mu.Lock()
		if _, runs := g.watched[a]; runs {
			g.stopped[a] = why
		}
		g.mu.Unlock()
		a.signal(syscall.SIGKILL)
		return minDiskPause
	}
	return max(minDiskPause*10, 10*time.Since(began)) // something else fills the disk
}

// runaway returns the attempt that has written the most of what the disk lacks, and says how much;
// nil if the disk lacks nothing or none has written enough to matter.
func runaway(u space.Usage, watched map[*attempt]time.Time) (worst *attempt, why string) {
	floor := u.Floor()
	bytes := u.Free.Bytes < floor.Bytes
	if !bytes && u.Free.Inodes >= floor.Inodes {
		return nil, ""
	}
	var most space.Amount
	for a, since := range watched { // any of two equal ones will do
		wrote := a.writtenSince(since)
		if bytes && wrote.Bytes > max(most.Bytes, floor.Bytes/runawayShare) || !bytes && wrote.Inodes > max(most.Inodes, floor.Inodes/runawayShare) {
			worst, most = a, wrote
		}
	}
	return worst, fmt.Sprintf("the member's disk was nearly full after this task had written %d MiB in %d files", most.Bytes>>20, most.Inodes)
}

// writtenSince returns what the files take that have changed in the attempt's directory.
func (a *attempt) writtenSince(since time.Time) (sum space.Amount) {
	sent := workdir.ReadManifest(a.dataDir, a.fence)
	_ = workdir.Walk(workdir.Path(a.dataDir, a.fence), func(e workdir.Entry) { // what cannot be seen is not counted
		stat := e.Sys().(*syscall.Stat_t)
		isInput := sent != nil && sent.Unchanged(e.Path, e)
		if !isInput && time.Unix(stat.Ctim.Unix()).After(since) {
			sum.Bytes += 512 * stat.Blocks
			sum.Inodes++
		}
	})
	return sum
}

// release ends the watch over an attempt whose processes have ended. If it has failed and filled
// the disk, release deletes its directory and says so on its standard error.
func (g *diskGuard) release(a *attempt, result *wire.Result) {
	g.mu.Lock()
	since, why := g.watched[a], g.stopped[a]
	g.mu.Unlock()
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.watched, a)
		delete(g.stopped, a)
	}()
	if result.Exit == 0 {
		return
	}
	did := "hb stopped it and deleted its directory"
	if u, err := g.usage(workdir.Dir(a.dataDir)); why == "" && err == nil { // it may have run into the end of the disk first
		if full, reason := runaway(u, map[*attempt]time.Time{a: since}); full != nil {
			why, did = reason, "hb deleted its directory"
		}
	}
	if why == "" {
		return
	}
	if err := workdir.Remove(a.dataDir, a.fence); err != nil {
		did = fmt.Sprint("its directory cannot be deleted: ", err)
	}
	a.note(result, fmt.Sprintf("hb: %s; %s\n", why, did))
}
