package executor

import (
	"errors"
	"time"

	"hb/core"
	"hb/core/tasks/synced"
)

// syncTimeout is how long an orderly stop waits for the files of tasks to reach the disk.
const syncTimeout = time.Minute

func (e *Executor) newMarker() *synced.Marker {
	logged := "" // only the Marker's goroutine uses it
	return synced.NewMarker(synced.Options{
		DataDir: e.runner.DataDir,
		IsLive: func(f core.Fence) bool {
			_, live := e.AttemptPID(f)
			return live
		},
		AwaitQuiet: func(f core.Fence) { e.files.Spares.Wait(f) },
		Warn: func(err error) {
			if err.Error() != logged && e.env.Context.Err() == nil {
				logged = err.Error()
				e.warnUnsynced(err)
			}
		},
	})
}

func (e *Executor) warnUnsynced(err error) {
	e.env.Log(true, "this node cannot make sure that the files of some tasks are on its disk, so they may count as damaged after a reboot: "+err.Error())
}

// SyncFiles waits until the directories of all attempts are on the disk, and marks them. The daemon
// calls it after a final Stop, once nothing changes them any more.
func (e *Executor) SyncFiles() {
	done := make(chan error, 1)
	go func() { done <- e.marker.Finish() }() // it may outlast this call, because the disk may hang
	var err error
	select {
	case err = <-done:
	case <-time.After(syncTimeout):
		err = errors.New("the disk has not taken them within " + core.FormatDuration(syncTimeout))
	}
	if err != nil {
		e.warnUnsynced(err)
	}
}
