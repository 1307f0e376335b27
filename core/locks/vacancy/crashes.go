package vacancy

import (
	"maps"
	"slices"
	"time"

	"hb/core/wire"
)

const (
	// minExits is how many starts in a row must have failed for a report.
	minExits = 3
	// provenAfter is how long a holder must last, beyond twice the longest failed start, to end it.
	provenAfter = 5 * time.Second
)

// Crashes finds the services that exit soon after each start.
//
// Such a service has a holder much of the time, and its client ends with it, so nobody repeats a
// report. Crashes therefore remembers the failed starts until a holder lasts, or releases the lock
// without a failure. All times are those of the log, so that a replay gives the same result.
type Crashes struct {
	holder func(name string) *wire.LockSession
	loops  map[string]*crashLoop
}

// A crashLoop is an unbroken series of failed starts.
type crashLoop struct {
	since   int64 // the first exit, in Unix nanoseconds
	exits   int
	longest time.Duration             // of the tenures that ended with an exit
	reports map[uint64]*wire.WantLock // the last one of each machine
	tenure  uint64                    // the fence of the latest holder
	failed  int64                     // when that holder last reported a failure; 0: it has not
}

// NewCrashes returns an empty table. Holder returns the session that holds a lock, or nil.
func NewCrashes(holder func(name string) *wire.LockSession) *Crashes {
	return &Crashes{holder: holder, loops: map[string]*crashLoop{}}
}

// Add records a command that the node has applied. Only those of a lock's holder count.
func (t *Crashes) Add(wall int64, c *wire.WantLock, user string) {
	holder := t.holder(c.Name)
	if holder == nil || holder.Node != c.Node || holder.User != user {
		return
	}
	t.Prune(wall)
	if c.Exited && t.loops[c.Name] == nil && len(t.loops) < maxLocks {
		t.loops[c.Name] = &crashLoop{since: wall, tenure: holder.Fence, reports: map[uint64]*wire.WantLock{}}
	}
	loop := t.loops[c.Name]
	if loop == nil {
		return
	}
	loop.failed = wall
	loop.reports[c.Node] = c
	if c.Exited {
		loop.exits++
		loop.longest = max(loop.longest, time.Duration(wall-holder.SinceNanos))
	}
}

// Prune forgets the series that have ended. Call it when a lock has changed.
func (t *Crashes) Prune(wall int64) {
	maps.DeleteFunc(t.loops, func(name string, loop *crashLoop) bool {
		holder := t.holder(name)
		if holder.GetFence() == loop.tenure {
			return loop.isOver(wall, holder)
		}
		if loop.tenure != 0 && (loop.failed == 0 || loop.hasLasted(wall, loop.failed)) {
			return true
		}
		loop.tenure = holder.GetFence()
		loop.failed = 0
		return false
	})
}

// isOver reports whether the present holder, if any, has outlasted the failed starts.
func (l *crashLoop) isOver(wall int64, holder *wire.LockSession) bool {
	return holder != nil && l.hasLasted(wall, max(holder.SinceNanos, l.failed))
}

func (l *crashLoop) hasLasted(wall, since int64) bool {
	limit := 2*l.longest + provenAfter
	if l.failed != 0 { // a holder whose check fails repeats that only now and then
		limit = max(limit, forgetAfter)
	}
	return time.Duration(wall-since) > limit
}

// Forget drops what is known of a lock.
func (t *Crashes) Forget(name string) { delete(t.loops, name) }

// List returns the services whose starts have all failed for ReportAfter, by name.
func (t *Crashes) List(wall int64) []Vacancy {
	var list []Vacancy
	for _, name := range slices.Sorted(maps.Keys(t.loops)) {
		loop := t.loops[name]
		v := Vacancy{Name: name, For: time.Duration(wall - loop.since), Exits: loop.exits}
		if loop.exits < minExits || v.For < ReportAfter || loop.isOver(wall, t.holder(name)) {
			continue
		}
		for _, node := range slices.Sorted(maps.Keys(loop.reports)) {
			v.Wants = append(v.Wants, loop.reports[node])
		}
		list = append(list, v)
	}
	return list
}
