// Package gate says which queued tasks must wait whatever room the machines have. They wait for a key or
// a place of --parallel (keys.go), for their turn (turns.go), for another run of their schedule
// (schedules.go), or for a member that has their files (absence.go).
//
// The ledger would refuse most such assignments. The gates also count the assignments that it has not applied yet.
package gate

import (
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// Options configures a Keeper.
type Options struct {
	// Ledger and Wall are as in dispatch.Options.
	Ledger func() *ledger.State
	Wall   func() int64
	// KeyReservedFor returns the other task for which a key of a task is reserved, or nil.
	KeyReservedFor func(*wire.Spec) *task.Info
}

// A Keeper answers for all gates of one leader.
type Keeper struct {
	opt   Options
	fleet *fleet.Fleet

	// These count the fleet's plans.
	exclusive map[string]bool     // by exclusive key
	atMost    map[string]int      // by at-most key
	elements  map[core.TaskID]int // by parent

	absences map[core.TaskID]absence // by task; for elements, by their parent
}

// New returns the keeper for a fleet without plans.
func New(f *fleet.Fleet, opt Options) *Keeper {
	return &Keeper{
		opt:       opt,
		fleet:     f,
		exclusive: map[string]bool{},
		atMost:    map[string]int{},
		elements:  map[core.TaskID]int{},
		absences:  map[core.TaskID]absence{},
	}
}

// Blocked reports whether a task must wait for the holders of its keys, for its siblings, or for an
// earlier run of its parent's schedule. The parent is zero unless the task is an element.
func (k *Keeper) Blocked(spec *wire.Spec, parent core.TaskID) bool {
	if k.awaitsOldLeases(spec) {
		return true
	}
	if !parent.IsZero() && (k.exceedsParallel(spec, parent) || k.AwaitsEarlierRun(parent)) {
		return true
	}
	return k.KeyTaken(spec)
}

// IsClosed reports whether a task is Blocked, or its turn has not come.
func (k *Keeper) IsClosed(t *task.Info) bool { return k.Blocked(t.Spec, t.Parent) || k.awaitsTurn(t) }

// Why says which gate holds back a queued task, or returns "". It leaves out --parallel, which
// WhyNotParallel covers, and the turns of rolling runs, which their own machine explains.
func (k *Keeper) Why(t *wire.Task) (string, core.Cause) {
	l := k.opt.Ledger()
	if k.AwaitsFiles(t) {
		return k.absenceText(t), core.CauseOther
	}
	if k.awaitsOldLeases(t.Spec) {
		return "a task from before the restore or recovery may hold its key for a few more seconds", core.CauseOther
	}
	if why := l.WhyKeyIsTaken(t.Spec.AttemptKey()); why != "" {
		return why, core.CauseKey
	}
	if k.isPaused(t) {
		return "its schedule was paused during its delay, and holds it until hb schedule resume", core.CauseBackoff
	}
	if earlier, waits := l.EarlierRun(ledger.WholeID(t)); waits {
		if earlier.Status == ledger.Queued && earlier.NotBeforeNanos != 0 {
			return fmt.Sprintf("the earlier run %s of its schedule waits for its delay", ledger.Name(earlier)), core.CauseBackoff
		}
		return fmt.Sprintf("the earlier run %s of its schedule has not ended", ledger.Name(earlier)), core.CauseOther
	}
	if k.AwaitsOlderAlert(t) {
		return "an older alert about the same job goes first", core.CauseOther
	}
	if key, n := l.Crowded(t.Spec, nil); key != "" {
		return fmt.Sprintf("--at-most %s: %d run already", key, n), core.CauseAtMost
	}
	if other := k.opt.KeyReservedFor(t.Spec); other != nil && other.ID != core.TaskID(t.Id) {
		return fmt.Sprintf("its key is reserved for task %s, which has waited longer", other.ID), core.CauseOther
	}
	return "", ""
}

// WhyNotParallel says that an element waits for its siblings, or returns "".
func (k *Keeper) WhyNotParallel(t *wire.Task) string {
	if t.N == 0 || !k.Blocked(t.Spec, core.TaskID(t.Parent)) {
		return ""
	}
	return fmt.Sprintf("%d elements of its task run already", t.Spec.Parallel)
}
