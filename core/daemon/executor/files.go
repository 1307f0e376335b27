package executor

import (
	"context"
	"errors"
	"sync"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/daemon/policy"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/blobs"
	"hb/core/files/space"
	"hb/core/node"
	"hb/core/tasks/workdir"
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
	makeRoom func(dir string, bytes, inodes int64) error // see Options.MakeRoom

	preparing sync.Map // the context.CancelFunc of each attempt that is being prepared, by core.Fence
}

// fetch prepares an attempt for the account that it runs as, unless cancel ends that.
func (f *attemptFiles) fetch(order node.FetchFiles, as policy.Account) {
	g := order.Grant
	fence := core.Fence(g.Fence)
	attempt := taskfiles.Attempt{Fence: fence, Spec: g.Spec, Slots: order.Slots, User: func() *wire.RunnerUser {
		if as.Pending != nil {
			return as.Pending().User
		}
		return as.User
	}}
	copy(attempt.Task[:], g.Task)
	attempt.Evict = func(lack error) { f.evict(lack, g.Spec) }
	ctx, cancel := context.WithCancel(f.env.Context)
	f.preparing.Store(fence, cancel)
	f.env.Go(func() {
		defer cancel()
		began := time.Now()
		got, pause := f.withRoom(ctx, order, func(ctx context.Context) error { return f.Prepare(ctx, attempt) })
		if got.Why != "" { // some of the files are of no use, and the disk may be full
			f.discard(fence)
		}
		if got.Why != "" && !got.Lost {
			select {
			case <-time.After(pause - time.Since(began)):
			case <-ctx.Done():
			}
		}
		if _, wanted := f.preparing.LoadAndDelete(fence); !wanted || ctx.Err() != nil {
			f.discard(fence)
			return
		}
		f.env.Tell(got)
	})
}

// discard deletes what was prepared for an attempt that will not start.
func (f *attemptFiles) discard(fence core.Fence) {
	f.Spares.Recall(fence)
	_ = workdir.Remove(f.dataDir, fence) // or else it expires
	f.Vacate(fence, false)
	f.ReleaseLine(fence)
}

// outcome returns the event for the result of Prepare.
func outcome(fence core.Fence, err error) node.FilesFetched {
	got := node.FilesFetched{Fence: fence}
	var absent *blobs.Absent
	var away *taskfiles.Away
	var inputs *taskfiles.InputError
	var fault *core.Fault
	switch {
	case err == nil:
	case errors.As(err, &inputs):
		got = node.FilesFetched{Fence: fence, Why: inputs.Error(), Detail: inputs.Detail, Lost: inputs.Final, Awaits: inputs.Awaits, NoInputs: true}
	case errors.As(err, &away):
		got.Why = away.Error()
		for _, p := range away.Members {
			got.Awaits = append(got.Awaits, p.ID)
		}
	case errors.As(err, &absent) && absent.Sure:
		got.Why, got.Lost = core.FilesLost, true
	case errors.Is(err, bundle.ErrVoided):
		got.Why = bundle.ErrVoided.Message
		got.Lost = true
	case errors.As(err, &fault) && fault.Code == core.CodeBadInput:
		got.Why, got.Lost = "its files cannot be unpacked on this member: "+fault.Message, true
	default:
		got.Why = "its files could not be copied to this member: " + err.Error()
	}
	return got
}

// cancel cancels the preparation of an attempt that was given back. It calls drop once the shared
// files have been taken out of the attempt's directory, and does not wait for that.
func (f *attemptFiles) cancel(fence core.Fence, drop func()) {
	if cancel, ok := f.preparing.LoadAndDelete(fence); ok {
		cancel.(context.CancelFunc)()
	}
	f.ReleaseLine(fence)
	f.Vacate(fence, false)
	if !f.Spares.Has(fence) {
		drop()
		return
	}
	f.env.Go(func() {
		f.Spares.Recall(fence)
		drop()
	})
}

// ended passes on the files of an attempt whose processes have ended. It does not block.
func (f *attemptFiles) ended(fence core.Fence) {
	f.Vacate(fence, true)
	f.Spares.End(f.env.Context, fence, f.env.Go)
}

// leave lets an attempt keep its files, which a process may go on using. It does not block.
func (f *attemptFiles) leave(fence core.Fence) {
	f.Vacate(fence, true)
	f.Spares.Forget(fence, f.env.Go)
}

// roomRetry is how long an attempt first waits for old results to give way. It tries again
// until giveBackAfter.
const roomRetry = 100 * time.Millisecond

// withRoom calls prepare until the disk has room for an attempt's files, or it is time to give the
// attempt back. It returns the outcome, and how long an attempt that failed stays here in all.
func (f *attemptFiles) withRoom(ctx context.Context, order node.FetchFiles, prepare func(context.Context) error) (node.FilesFetched, time.Duration) {
	fence := core.Fence(order.Grant.Fence)
	began := time.Now()
	for pause := roomRetry; ; pause *= 2 {
		err := prepare(ctx)
		if !lacksRoom(err) {
			return outcome(fence, err), time.Since(began) + giveBackAfter
		}
		_ = workdir.Remove(f.dataDir, fence) // the next try says if that fails
		f.evict(err, order.Grant.Spec)
		if time.Since(began) < giveBackAfter && !order.NoWait {
			select {
			case <-time.After(pause):
				continue
			case <-ctx.Done():
			}
		}
		return node.FilesFetched{Fence: fence, Why: err.Error(), NoRoom: true}, roomRetry
	}
}

// evict evicts old results to free the space that an attempt's files need.
func (f *attemptFiles) evict(lack error, spec *wire.Spec) {
	bytes, inodes := int64(spec.GetFiles().GetSize()+spec.GetInput().GetSize()), int64(0)
	dir := ""
	if s, is := errors.AsType[*space.Shortage](lack); is {
		dir = s.Dir
		bytes, inodes = s.Need.Bytes+s.Reserve().Bytes-s.Free.Bytes, s.Need.Inodes+s.Reserve().Inodes-s.Free.Inodes
	}
	if err := f.makeRoom(dir, bytes, inodes); err != nil && f.env.Context.Err() == nil {
		f.env.Log(true, "this node cannot delete old results of tasks: "+err.Error())
	}
}

// lacksRoom reports whether an error of prepare says that the disk is too full.
func lacksRoom(err error) bool {
	_, short := errors.AsType[*space.Shortage](err)
	fault, is := errors.AsType[*core.Fault](err)
	return short || is && fault.Code == core.CodeBusy
}
