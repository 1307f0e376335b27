// Package vacancy finds the services that machines want to run, but that run nowhere.
//
// A machine whose check fails, or whose link is down, does not ask for its lock, so the ledger
// does not know of it. While nobody serves the lock, such a machine says so in the log every few
// seconds (wire.WantLock). These commands change nothing in the ledger. Each node collects them in a
// Table, by its own clock, and forgets a machine that has stopped repeating its command.
//
// A holder whose command exits soon after its start says that once. Crashes collects those commands.
package vacancy

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	// ReportAfter is how long a service must have run nowhere to be a problem.
	ReportAfter = 30 * time.Second
	// repeatEvery is the least time between two commands of one machine about one lock.
	repeatEvery = 4 * time.Second
	// forgetAfter is how long a command counts. It allows for an election, and for a member that
	// follows the log with a delay.
	forgetAfter = 15 * time.Second
	// trialTime is how long a machine that takes over a failing command has to say that it fails, too.
	trialTime = 5 * time.Second
	// maxLocks limits the table.
	maxLocks = 10_000
)

// A Vacancy is a lock whose service runs nowhere.
type Vacancy struct {
	Name  string
	For   time.Duration
	Exits int              // how many starts in a row have ended with an early exit
	Wants []*wire.WantLock // by the ID of their machine
}

// A Table holds what machines have lately said about the locks that nobody serves.
type Table struct {
	holder func(name string) *wire.LockSession
	locks  map[string]*vacant

	// Down, unless nil, reports whether a machine is down. Its silence then withdraws nothing.
	Down func(core.NodeID) bool
}

type vacant struct {
	since core.Instant
	wants map[uint64]want // by machine
	// trial is since when the holder has not said that it fails; 0 if it has, or there is none.
	trial core.Instant
}

type want struct {
	*wire.WantLock
	user string
	at   core.Instant
}

// New returns an empty table. Holder returns the session that holds a lock, or nil.
func New(holder func(name string) *wire.LockSession) *Table {
	return &Table{holder: holder, locks: map[string]*vacant{}}
}

// failsAs reports whether w says that its client, in the session of holder, runs a command that does not work.
func (w want) failsAs(holder *wire.LockSession) bool {
	return w.GetTries() && w.Node == holder.Node && w.user == holder.User
}

// isServed reports whether a lock has a holder, and that holder has not said that its command fails.
func (t *Table) isServed(name string) bool {
	holder := t.holder(name)
	if holder == nil {
		return false
	}
	v := t.locks[name]
	return v == nil || !v.wants[holder.Node].failsAs(holder)
}

// IsDue reports whether a user's command is worth an entry in the log now. It is not while another
// machine serves the lock, so a standby that is out of order costs nothing.
func (t *Table) IsDue(now core.Instant, c *wire.WantLock, user string) bool {
	if t.isServed(c.Name) && !(want{c, user, now}).failsAs(t.holder(c.Name)) {
		return false
	}
	v := t.locks[c.Name]
	return v == nil || v.wants[c.Node].WantLock == nil || now.Sub(v.wants[c.Node].at) >= repeatEvery
}

// Add records a command that the node has applied.
func (t *Table) Add(now core.Instant, c *wire.WantLock, user string) {
	t.Prune(now)
	if t.locks[c.Name] == nil && len(t.locks) < maxLocks {
		t.locks[c.Name] = &vacant{since: now, wants: map[uint64]want{}}
	}
	if v := t.locks[c.Name]; v != nil {
		v.wants[c.Node] = want{c, user, now}
	}
}

// Prune forgets old commands, and the locks that are served. Call it when a lock has changed, and
// before IsDue and List.
func (t *Table) Prune(now core.Instant) {
	maps.DeleteFunc(t.locks, func(name string, v *vacant) bool {
		maps.DeleteFunc(v.wants, func(_ uint64, w want) bool {
			return now.Sub(w.at) > forgetAfter && (t.Down == nil || !t.Down(core.NodeID(w.Node)))
		})
		if !t.isServed(name) {
			v.trial = 0
			return len(v.wants) == 0
		}
		v.trial = cmp.Or(v.trial, now)
		return !v.failsElsewhere(t.holder(name).Node) || now.Sub(v.trial) >= trialTime
	})
}

// failsElsewhere reports whether the command fails its check on another machine.
func (v *vacant) failsElsewhere(node uint64) bool {
	for _, w := range v.wants { // in any order
		if w.Tries && w.Node != node {
			return true
		}
	}
	return false
}

// List returns the locks that nobody has served for ReportAfter, by name.
func (t *Table) List(now core.Instant) (list []Vacancy) {
	for _, name := range slices.Sorted(maps.Keys(t.locks)) {
		v := Vacancy{Name: name, For: now.Sub(t.locks[name].since)}
		certain := v.For
		if holder := t.holder(name); holder != nil { // its command may have begun to work since it last spoke
			certain = t.locks[name].wants[holder.Node].at.Sub(t.locks[name].since)
		}
		if trial := t.locks[name].trial; trial != 0 {
			certain = trial.Sub(t.locks[name].since)
		}
		if certain < ReportAfter {
			continue
		}
		for _, w := range t.locks[name].wants { // in any order
			v.Wants = append(v.Wants, w.WantLock)
		}
		slices.SortFunc(v.Wants, func(a, b *wire.WantLock) int { return cmp.Compare(a.Node, b.Node) })
		list = append(list, v)
	}
	return list
}
