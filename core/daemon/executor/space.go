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
	"hb/core/files/space"
	"hb/core/node"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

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
