package fetch

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"path/filepath"
	"sync"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/fetch/journal"
	"hb/core/text/glob"
)

// Source opens the bundle of a path in a task's directory. It may apply the filter, which saves
// bytes on the way. A fault with core.CodeUnheard says that there is no such file, or no directory.
type Source func(ctx context.Context, task, path string, filter bundle.Filter) (io.ReadCloser, error)

// Result describes the task, or the element, whose files are fetched.
type Result struct {
	Task    string // ID or ID.N
	Repeats string // the element whose lost results it has made anew, or ""
	// Line identifies the line or element among all runs of the task and its retries. If it is
	// empty, the files of earlier runs are not removed.
	Line      string
	Partial   bool // it has not succeeded
	HasInputs bool // files were sent with it
	// Submitted is when the task, or the one that it retries, was submitted; Started when its last
	// attempt began, by its member's clock.
	Submitted, Started time.Time
	// Targets are all targets of the task in this fetch. A symbolic link may lead from one of them
	// to another. The target that is passed to Fetch always counts.
	Targets []Target
}

// Session fetches results, and remembers where it has put them, so that none replaces another.
// Its methods may be called concurrently.
type Session struct {
	Source  Source
	Exclude []string
	Stdout  io.Writer
	// Force replaces the files here that would be kept, with a backup.
	Force bool
	// Notify gets a sentence about each file that was kept, backed up, or has lost an attribute,
	// about each link or hidden entry that was skipped, and about the removal of an earlier run's files.
	// It is called by one goroutine at a time.
	Notify func(string)
	// Journal lists the files of the lines that are not complete. The caller may give it a Path, and must then close it.
	Journal journal.Journal

	mu      sync.Mutex // guards written and named, and is held during Notify
	written map[place]version
	named   map[dirEntry]time.Time // see namedAt
	seed    maphash.Seed
	locks   [16 * maxBatch]sync.Mutex // by place: held while a file is compared and replaced
	stdout  sync.Mutex
	warned  sync.Once // the elements of a task would all repeat a warning

	warnedOfDir sync.Once // likewise, about a planted destination
}

// place names a file by its directory's identity, whatever links lead there.
type place struct {
	device, inode uint64
	name          string
}

// author identifies the result that was written to a place.
type author struct{ task, path string }

// A version is what a session has written to a place.
type version struct {
	author
	modified time.Time
}

// Incomplete says that some files of a target have not arrived, while the others have.
type Incomplete struct{ Faults []error }

// Error returns the first reason.
func (e *Incomplete) Error() string { return e.Faults[0].Error() }

// Unwrap returns the reason for each file.
func (e *Incomplete) Unwrap() []error { return e.Faults }

// Fetch brings one target of a result here. It may be called again after an error.
func (s *Session) Fetch(ctx context.Context, r Result, t Target) error {
	first := s.fetch(ctx, r, t)
	if !isAbsent(first) {
		return first
	}
	for _, other := range t.Else {
		if err := s.fetch(ctx, r, other); !isAbsent(err) {
			return err
		}
	}
	if fault, _ := errors.AsType[*core.Fault](first); t.Path != "." {
		return &core.Fault{Code: fault.Code, Message: t.Path + ": " + fault.Message, Hint: fault.Hint, Cause: fault.Cause}
	}
	return first
}

func isAbsent(err error) bool {
	fault, is := err.(*core.Fault)
	return is && fault.Code == core.CodeUnheard
}

func (s *Session) fetch(ctx context.Context, r Result, t Target) (err error) {
	filter := bundle.Filter{Pattern: glob.Normalize(t.Pattern)}
	for _, pattern := range s.Exclude {
		filter.Exclude = append(filter.Exclude, glob.Normalize(pattern))
	}
	if t.Printed() {
		s.stdout.Lock()
		defer s.stdout.Unlock()
	}
	if err := s.checkDestination(t); err != nil {
		return err
	}
	body, err := s.Source(ctx, r.Task, t.Path, filter)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // nothing was written
	x := &transfer{Session: s, result: r, target: t, filter: &filter, hidden: map[string]bool{}}
	x.scope = sync.OnceValue(func() *scope { return newScope(x.linkTargets(), filter.Exclude) })
	if err := x.run(body); err != nil && t.Printed() && x.matched && !errors.As(err, new(*Incomplete)) {
		return &Incomplete{[]error{err}} // to try again would print it twice
	} else if err != nil {
		return err
	}
	if t.Pattern != "" && !x.matched {
		return core.Faultf(core.CodeUnheard, "the task has left no file that matches %s", filepath.Clean(t.Pattern)).WithCause(core.CauseNoSuchFile)
	}
	return nil
}

func (s *Session) notify(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Notify != nil {
		s.Notify(fmt.Sprintf(format, args...))
	}
}

// lock locks a place until unlock is called, and returns the result written there, if any.
func (s *Session) lock(p place) (earlier version, unlock func()) {
	s.mu.Lock()
	if s.written == nil {
		s.written, s.seed = map[place]version{}, maphash.MakeSeed()
	}
	lock := &s.locks[maphash.Comparable(s.seed, p)%uint64(len(s.locks))]
	s.mu.Unlock()
	lock.Lock()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.written[p], lock.Unlock
}

func (s *Session) record(p place, v version) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written[p] = v
}
