package synced

import (
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/tasks/workdir"
)

const (
	// gatherTime is how long attempts that have ended are gathered before they are synced together.
	gatherTime = 2 * time.Second
	// After a round, the next waits restFactor times as long as that one took, so that the disk is
	// mostly left to tasks and to the log. It waits at most maxRest, by when Linux writes the files anyway.
	restFactor = 4
	maxRest    = 30 * time.Second
)

// Options connect a Marker to its daemon.
type Options struct {
	DataDir string
	// IsLive reports whether an attempt is being prepared or runs.
	IsLive func(core.Fence) bool
	// AwaitQuiet returns when the daemon has stopped changing the directory of an attempt that has ended.
	AwaitQuiet func(core.Fence)
	// Warn logs an error of the background work.
	Warn func(error)
}

// A Marker syncs and marks the directories of a daemon's attempts. It is safe for concurrent use.
type Marker struct {
	options Options
	wake    chan struct{}

	rounds sync.Mutex // held while directories are synced
	marks  sync.Mutex // held while marks or the recorded mount change

	mu    sync.Mutex // never held while the disk is used
	queue map[core.Fence]bool
	lost  map[core.Fence]bool // their sync has failed
}

// NewMarker returns a Marker. The caller must call Run.
func NewMarker(o Options) *Marker {
	return &Marker{options: o, wake: make(chan struct{}, 1), queue: map[core.Fence]bool{}, lost: map[core.Fence]bool{}}
}

// Begin must be called when an attempt is live, and before its directory is created.
func (m *Marker) Begin(f core.Fence) error {
	dataDir := m.options.DataDir
	m.marks.Lock()
	defer m.marks.Unlock()
	if err := workdir.MakeDir(dataDir); err != nil {
		return err
	}
	if err := settle(dataDir, m.options.IsLive); err != nil {
		return err
	}
	// The same attempt may have been prepared before, by an earlier run of the daemon.
	return errors.Join(removeMark(dataDir, f, syncedMark), removeMark(dataDir, f, unsyncedMark))
}

// Add queues an attempt that has ended, whether it has a directory or not. It must be called while
// the attempt still counts as live. It does not wait for the disk.
func (m *Marker) Add(f core.Fence) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queue[f] = true
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// Run marks what an earlier run of the daemon has left unmarked, and then the queued attempts, until
// quit is closed. Adopted are the attempts that may have outlived that run. They must be live by now.
func (m *Marker) Run(quit <-chan struct{}, adopted []core.Fence) {
	m.report(m.catchUp(adopted))
	for pause := gatherTime; ; {
		select {
		case <-m.wake:
		case <-quit:
			return
		}
		select {
		case <-time.After(pause):
		case <-quit:
			return
		}
		began := time.Now()
		m.report(m.markQueued())
		pause = min(max(gatherTime, restFactor*time.Since(began)), maxRest)
	}
}

func (m *Marker) report(err error) {
	if err != nil {
		m.options.Warn(err)
	}
}

// catchUp queues the directories that lack a mark.
func (m *Marker) catchUp(adopted []core.Fence) error {
	dataDir := m.options.DataDir
	m.marks.Lock()
	defer m.marks.Unlock()
	if err := settle(dataDir, m.options.IsLive); err != nil {
		return err
	}
	for _, f := range adopted { // Finish has marked them, but a command of hb exec runs on
		if err := removeMark(dataDir, f, syncedMark); err != nil {
			return err
		}
	}
	fences, err := listUnmarked(dataDir)
	for _, f := range slices.DeleteFunc(fences, m.options.IsLive) {
		m.Add(f)
	}
	return err
}

// markQueued syncs and marks the queued attempts.
func (m *Marker) markQueued() error {
	m.rounds.Lock()
	defer m.rounds.Unlock()
	m.mu.Lock()
	fences := slices.Sorted(maps.Keys(m.queue))
	clear(m.queue)
	m.mu.Unlock()
	for _, f := range fences {
		m.options.AwaitQuiet(f)
	}
	err := syncAndMark(m.options.DataDir, fences, m.markUnlessRestarted)
	if err != nil {
		m.noteFailure(fences, err)
	}
	return err
}

// noteFailure queues the attempts of a failed round again. If data was lost, they stay unmarked instead.
func (m *Marker) noteFailure(fences []core.Fence, err error) {
	for _, f := range fences {
		switch {
		case !needsMark(m.options.DataDir, f):
		case errors.Is(err, errLost):
			m.mu.Lock()
			m.lost[f] = true
			m.mu.Unlock()
		default:
			m.Add(f)
		}
	}
}

// markUnlessRestarted marks an attempt that was synced, unless it has begun again since its round began.
func (m *Marker) markUnlessRestarted(f core.Fence) error {
	m.marks.Lock()
	defer m.marks.Unlock()
	// An attempt is queued before it stops being live, so this order misses none.
	if m.options.IsLive(f) || m.isQueued(f) {
		return nil
	}
	return createMark(m.options.DataDir, f, syncedMark)
}

func (m *Marker) isQueued(f core.Fence) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.queue[f]
}

func (m *Marker) isLost(f core.Fence) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lost[f]
}

// Finish syncs and marks all directories, also those of live attempts. The daemon calls it at an
// orderly stop, after it has ended its tasks.
func (m *Marker) Finish() error {
	dataDir := m.options.DataDir
	m.rounds.Lock()
	defer m.rounds.Unlock()
	m.marks.Lock()
	defer m.marks.Unlock()
	if _, state := compareMount(dataDir); state != sameMount {
		return nil // nothing has been written under this mount
	}
	fences, err := listUnmarked(dataDir)
	if err != nil {
		return err
	}
	anyLost := slices.ContainsFunc(fences, m.isLost)
	if err := MarkEnded(dataDir, slices.DeleteFunc(fences, m.isLost)); err != nil || anyLost {
		return err
	}
	// If an earlier release runs next, its directories must not count as unsynced afterwards.
	return os.Remove(mountPath(dataDir))
}
