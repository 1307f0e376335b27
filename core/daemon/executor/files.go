package executor

import (
	"context"
	"errors"
	"sync"
	"time"

	"hb/core"
	"hb/core/daemon/policy"
	"hb/core/daemon/service"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/taskfiles"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

// giveBackAfter is how long an attempt whose files did not arrive stays here. If it were given back
// at once, this member would be free, and so draw the next attempt, which would fare no better.
const giveBackAfter = 3 * time.Second

// attemptFiles prepares attempts in the background, and reports the outcome to the node.
type attemptFiles struct {
	*taskfiles.Manager
	env      service.Env
	dataDir  string
	stalls   stalls
	makeRoom func(bytes, inodes int64) error // evicts old results

	preparing sync.Map // the context.CancelFunc of each attempt that is being prepared, by core.Fence
}

// fetch prepares an attempt for the account that it runs as, unless forget cancels that.
func (f *attemptFiles) fetch(g *wire.Grant, as policy.Account) {
	fence := core.Fence(g.Fence)
	attempt := taskfiles.Attempt{Fence: fence, Spec: g.Spec, User: func() *wire.RunnerUser {
		if as.Pending != nil {
			return as.Pending().User
		}
		return as.User
	}}
	ctx, cancel := context.WithCancel(f.env.Context)
	f.preparing.Store(fence, cancel)
	f.env.Go(func() {
		defer cancel()
		began := time.Now()
		got, pause := f.withRoom(ctx, g, func(ctx context.Context) error { return f.Prepare(ctx, attempt) })
		if got.Why != "" { // some of the files are of no use, and the disk may be full
			_ = runnerd.RemoveWorkDir(f.dataDir, fence)
		}
		if got.Why != "" && !got.Lost {
			select {
			case <-time.After(pause - time.Since(began)):
			case <-ctx.Done():
			}
		}
		if _, wanted := f.preparing.LoadAndDelete(fence); !wanted || ctx.Err() != nil {
			_ = runnerd.RemoveWorkDir(f.dataDir, fence)
			f.ReleaseLine(fence)
			return
		}
		f.env.Tell(got)
	})
}

// outcome returns the event for the result of Prepare.
func outcome(fence core.Fence, err error) node.FilesFetched {
	got := node.FilesFetched{Fence: fence}
	var absent *blobs.Absent
	var fault *core.Fault
	switch {
	case err == nil:
	case errors.As(err, &absent) && absent.Sure:
		got.Why, got.Lost = "its files are lost: no member has them any more", true
	case errors.As(err, &fault) && fault.Code == core.CodeBadInput:
		got.Why, got.Lost = "its files cannot be unpacked on this member: "+fault.Message, true
	default:
		got.Why = "its files could not be copied to this member: " + err.Error()
	}
	return got
}

// cancel cancels the preparation of an attempt that was given back.
func (f *attemptFiles) cancel(fence core.Fence) {
	if cancel, ok := f.preparing.LoadAndDelete(fence); ok {
		cancel.(context.CancelFunc)()
	}
	f.ReleaseLine(fence)
}
