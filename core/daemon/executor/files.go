package executor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"hb/core"
	"hb/core/daemon/policy"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/blobs"
	"hb/core/files/space"
	"hb/core/node"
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
			f.ReleaseLine(fence)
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

const (
	// roomRetry is how long an attempt first waits for old results to give way. It tries again
	// until giveBackAfter.
	roomRetry = 100 * time.Millisecond
	// maxStall is how long a job may find no room on a member before its attempts fail there.
	maxStall = 10 * time.Minute
)

// withRoom calls prepare until the disk has room for an attempt's files, or it is time to give the
// attempt back. It returns the outcome, and how long an attempt that failed stays here in all.
func (f *attemptFiles) withRoom(ctx context.Context, g *wire.Grant, prepare func(context.Context) error) (node.FilesFetched, time.Duration) {
	fence, began := core.Fence(g.Fence), time.Now()
	for pause := roomRetry; ; pause *= 2 {
		err := prepare(ctx)
		if !lacksRoom(err) {
			if err == nil {
				f.stalls.end(g)
			}
			return outcome(fence, err), time.Since(began) + giveBackAfter
		}
		_ = runnerd.RemoveWorkDir(f.dataDir, fence) // the next try says if that fails
		f.evict(err, g.Spec)
		if time.Since(began) < giveBackAfter && !f.stalls.overdue(time.Now(), g) {
			select {
			case <-time.After(pause):
				continue
			case <-ctx.Done():
			}
		}
		got := node.FilesFetched{Fence: fence, Why: fmt.Sprintf("its files do not fit on this member: %v; it fails after %s without room", err, core.FormatDuration(maxStall))}
		if f.stalls.refuse(time.Now(), g) {
			got.Why, got.Lost = fmt.Sprintf("its files have not fit on this member for %s: %v", core.FormatDuration(maxStall), err), true
		}
		return got, roomRetry
	}
}

// evict evicts old results to free the space that an attempt's files need.
func (f *attemptFiles) evict(lack error, spec *wire.Spec) {
	bytes, inodes := int64(spec.GetFiles().GetSize()+spec.GetInput().GetSize()), int64(0)
	if s, is := errors.AsType[*space.Shortage](lack); is {
		bytes, inodes = s.Need.Bytes+s.Reserve().Bytes-s.Free.Bytes, s.Need.Inodes+s.Reserve().Inodes-s.Free.Inodes
	}
	if err := f.makeRoom(bytes, inodes); err != nil && f.env.Context.Err() == nil {
		f.env.Log(true, "this node cannot delete old results of tasks: "+err.Error())
	}
}

// lacksRoom reports whether an error of prepare says that the disk is too full.
func lacksRoom(err error) bool {
	_, short := errors.AsType[*space.Shortage](err)
	fault, is := errors.AsType[*core.Fault](err)
	return short || is && fault.Code == core.CodeBusy
}

// stalls remembers the jobs whose attempts find no room on this member.
type stalls struct {
	mu   sync.Mutex
	jobs map[string]*stall
}

type stall struct {
	since, last time.Time
	refused     map[string]bool // the tasks and elements that were given back
}

// jobOf returns a key that the elements of one task share.
func jobOf(g *wire.Grant) string {
	s := g.GetSpec()
	return strings.Join([]string{s.GetBy(), s.GetName(), string(s.GetFiles().GetId()), string(s.GetInput().GetId()), string(s.GetItems().GetId())}, "\x00")
}

// overdue reports whether an attempt's job has found no room for maxStall.
func (s *stalls) overdue(now time.Time, g *wire.Grant) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	job := s.jobs[jobOf(g)]
	return job != nil && now.Sub(job.last) < maxStall && now.Sub(job.since) >= maxStall
}

// refuse records that an attempt lacked disk space, and reports whether it must fail. Each task
// is given back once first, so that a member with room gets its chance.
func (s *stalls) refuse(now time.Time, g *wire.Grant) (fail bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.jobs, func(_ string, job *stall) bool { return now.Sub(job.last) >= maxStall })
	if s.jobs == nil {
		s.jobs = map[string]*stall{}
	}
	job := s.jobs[jobOf(g)]
	if job == nil {
		job = &stall{since: now, refused: map[string]bool{}}
		s.jobs[jobOf(g)] = job
	}
	fail = job.refused[string(g.Task)] && now.Sub(job.since) >= maxStall
	job.last, job.refused[string(g.Task)] = now, true
	return fail
}

// end records that an attempt has found room.
func (s *stalls) end(g *wire.Grant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.jobs) > 0 {
		delete(s.jobs, jobOf(g))
	}
}
