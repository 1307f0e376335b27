package vacancy

import (
	"maps"
	"slices"
	"time"

	"hb/core"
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
	tenure  *wire.LockSession         // the holder at the last change, or nil
	failed  int64                     // when that holder last reported a failure; 0: it has not
}

// NewCrashes returns an empty table. Holder returns the session that holds a lock, or nil.
func NewCrashes(holder func(name string) *wire.LockSession) *Crashes {
	return &Crashes{holder: holder, loops: map[string]*crashLoop{}}
}

// Add records a command that the node has applied. While the lock has a holder, only the holder's
// commands count.
func (t *Crashes) Add(wall int64, c *wire.WantLock, user string) {
	holder := t.holder(c.Name)
	if holder != nil && (holder.Node != c.Node || holder.User != user) {
		return
	}
	t.Prune(wall, false)
	if loop := t.loops[c.Name]; loop != nil && loop.hasLasted(wall, 0) {
		t.Forget(c.Name)
	}
	if c.Exited && t.loops[c.Name] == nil && len(t.loops) < maxLocks {
		t.loops[c.Name] = &crashLoop{since: wall, tenure: holder, reports: map[uint64]*wire.WantLock{}}
	}
	loop := t.loops[c.Name]
	if loop == nil {
		return
	}
	loop.failed = wall
	loop.reports[c.Node] = c
	if c.Exited {
		loop.exits++
	}
	if c.Exited && holder != nil {
		loop.longest = max(loop.longest, time.Duration(wall-holder.SinceNanos))
	}
}

// Prune forgets the series that have ended. Call it when a lock has changed. Released says that a
// client has released its lock, and not lost it.
func (t *Crashes) Prune(wall int64, released bool) {
	maps.DeleteFunc(t.loops, func(name string, loop *crashLoop) bool {
		holder := t.holder(name)
		if holder.GetFence() == loop.tenure.GetFence() {
			return false
		}
		over := loop.hasLasted(wall, loop.lossMargin())
		if released && loop.tenure != nil {
			over = loop.failed == 0 || loop.hasLasted(wall, 0)
		}
		loop.tenure = holder
		loop.failed = 0
		return over
	})
}

// hasLasted reports whether the holder, if any, has outlasted the failed starts by a margin.
func (l *crashLoop) hasLasted(wall int64, margin time.Duration) bool {
	if l.tenure == nil {
		return false
	}
	limit := 2*l.longest + provenAfter
	if l.failed != 0 { // a holder whose check fails repeats that only now and then
		limit = max(limit, forgetAfter)
	}
	return time.Duration(wall-max(l.tenure.SinceNanos, l.failed)) > limit+margin
}

// isOver reports whether the present holder has ended a series.
func (l *crashLoop) isOver(wall int64, alive func(core.NodeID) bool) bool {
	if l.tenure != nil && !alive(core.NodeID(l.tenure.Node)) {
		return l.hasLasted(wall, l.lossMargin())
	}
	return l.hasLasted(wall, 0)
}

// lossMargin exceeds the time for which a holder keeps the lock after its machine has failed.
func (l *crashLoop) lossMargin() time.Duration {
	return 2 * max(core.Lease, time.Duration(l.tenure.GetLeaseNanos()))
}

// Forget drops what is known of a lock.
func (t *Crashes) Forget(name string) { delete(t.loops, name) }

// List returns the services whose starts have all failed for ReportAfter, by name. Alive reports
// whether a machine is known to be alive.
func (t *Crashes) List(wall int64, alive func(core.NodeID) bool) []Vacancy {
	var list []Vacancy
	for _, name := range slices.Sorted(maps.Keys(t.loops)) {
		loop := t.loops[name]
		v := Vacancy{Name: name, For: time.Duration(wall - loop.since), Exits: loop.exits}
		if loop.exits < minExits || v.For < ReportAfter || loop.isOver(wall, alive) {
			continue
		}
		for _, node := range slices.Sorted(maps.Keys(loop.reports)) {
			v.Wants = append(v.Wants, loop.reports[node])
		}
		list = append(list, v)
	}
	return list
}
