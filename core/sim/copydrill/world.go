// Package copydrill drives the machines of core/files/copies through virtual time, from a seed. Every
// seed of package sim runs it once.
//
// Repairs take minutes and wait for ten, which would cost whole nodes millions of steps. So the drill
// has no log and no failure detector: each machine learns of a change within five seconds.
//
//	world.go   the clock, and the course of a run
//	host.go    a machine, which does what the daemon does with the effects
//	faults.go  what goes wrong; flaws.go has what a crash does to files
//	check.go   what must hold, judged by the contents of the disks
package copydrill

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"hb/core"
	"hb/core/files/copies"
)

const (
	faultTime = 40 * time.Minute
	// quietTime is far shorter than the hourly scan, which would hide a repair that was not begun.
	quietTime = 5 * time.Minute
)

// A Violation is a broken promise.
type Violation struct {
	Invariant, Detail string
	At                time.Duration
}

// Error implements error.
func (v *Violation) Error() string { return fmt.Sprintf("%s: at %s, %s", v.Invariant, v.At, v.Detail) }

// A Report says what has happened in a run.
type Report struct {
	Hash uint64 // equal seeds give equal hashes
	// These count transfers, hand-overs and departures that took a rare course, and lost results.
	Repairs, Refusals, Timeouts, LateHandOvers, Evictions, KeptBack, Lost int
	// These count the damaged copies and the unmarked originals that were found.
	Damaged, Adopted int
	// Aborts counts the transfers of blobs that were ended early.
	Aborts int
}

type event struct {
	at time.Duration
	do func()
}

type world struct {
	rand   *rand.Rand
	trace  io.Writer
	now    time.Duration
	events []event // sorted by time
	hosts  []*host // by ID, from 1
	voters int
	files  []*file // by the fence of their key, from 1
	faults int     // so far
	calm   bool
	// findings says that the log has notes about results; see copies.AuditView.
	findings bool
	report   Report
	broken   *Violation
}

// Run runs one seed. It writes what happens to trace, unless that is nil.
func Run(seed uint64, trace io.Writer) (Report, *Violation) {
	w := &world{rand: rand.New(rand.NewPCG(seed, 1)), trace: trace, now: time.Second}
	w.voters = 1 + 2*w.rand.IntN(3)
	for range max(2, w.voters) + w.rand.IntN(4) {
		w.join(false)
	}
	w.join(true)
	w.join(true)
	for range 40 {
		w.after(w.upTo(faultTime), w.produce)
	}
	for range 2 + w.rand.IntN(10) {
		w.after(w.upTo(faultTime), w.strike)
	}
	w.after(faultTime, w.heal)
	w.watch()
	for w.broken == nil && w.events[0].at < faultTime+quietTime {
		e := w.events[0]
		w.events, w.now = w.events[1:], e.at
		e.do()
	}
	w.checkEnd()
	return w.report, w.broken
}

func (w *world) after(d time.Duration, do func()) {
	at := w.now + d
	i := sort.Search(len(w.events), func(i int) bool { return w.events[i].at > at })
	w.events = slices.Insert(w.events, i, event{at, do})
}

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.rand.Int64N(int64(d))) }

func (w *world) logf(format string, args ...any) {
	if w.trace != nil {
		_, _ = fmt.Fprintf(w.trace, "%12s %s\n", w.now.Round(time.Millisecond), fmt.Sprintf(format, args...)) // a trace is optional
	}
}

func (w *world) fail(invariant, format string, args ...any) {
	w.broken = cmp.Or(w.broken, &Violation{invariant, fmt.Sprintf(format, args...), w.now})
}

// members returns the members that have not departed.
func (w *world) members() []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.worker || h.departed })
}

// roster returns the present roster. The oldest members vote.
func (w *world) roster(self *host) copies.Roster {
	r := copies.Roster{Self: self.id}
	for i, h := range w.members() {
		r.Members = append(r.Members, copies.Member{ID: h.id, Instance: h.instance, Up: h.up, Voter: i < w.voters, Drained: h.drained})
	}
	return r
}

// announce lets each machine learn of a change of the members.
func (w *world) announce() {
	for _, h := range w.hosts {
		h.after(w.upTo(5*time.Second), h.readRoster)
	}
}

func (w *world) join(worker bool) {
	h := &host{w: w, id: core.NodeID(len(w.hosts) + 1), worker: worker, disk: map[*file]bool{}, flaws: map[*file]flaw{}}
	w.hosts = append(w.hosts, h)
	h.start()
}

// pick returns a machine that is up and not on its way out, or nil.
func (w *world) pick() *host {
	up := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return !h.up || h.drained })
	if len(up) == 0 {
		return nil
	}
	return up[w.rand.IntN(len(up))]
}

// produce ends an attempt on some machine, or sends a blob to it.
func (w *world) produce() {
	h := w.pick()
	if h == nil {
		return
	}
	f := &file{kind: copies.Results, origin: h, repairable: map[*host]time.Duration{}}
	f.File = copies.File{Key: copies.ResultKey(core.Fence(len(w.files) + 1)), Size: 1 << w.rand.IntN(24), Pool: fmt.Sprint(h.worker)}
	if !h.worker && w.rand.IntN(3) == 0 {
		f.kind = copies.Blobs
	}
	f.faults = w.faults
	f.isCalm = !slices.ContainsFunc(w.members(), func(h *host) bool { return h.isTroubled() || w.now-h.changed < watchEvery })
	w.files = append(w.files, f)
	h.store(f)
	h.place(f, copies.Place{HandOver: f.kind == copies.Results}, func(p copies.Placed) { w.record(f, p) })
}

func (w *world) file(key copies.Key) *file { return w.files[key.Fence()-1] }
