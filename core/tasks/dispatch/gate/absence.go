package gate

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch/task"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// AbsenceLife is how long a task waits for absent members before it is tried again. Somebody may have
// sent the same files to another member.
const AbsenceLife = 5 * time.Minute

// An absence says that no member that is up has the files of a task. Without it, each line of a list
// would take a slot and two entries of the log to find that out, again and again.
type absence struct {
	members []core.NodeID // that may have the files; all are down
	until   core.Instant
	// from is the task's --from, and granted the index of the grant whose files were missed.
	from    []*wire.Source
	granted uint64
}

// NoteAbsence records that a runner has found the files of a grant on no member but the awaited ones.
// It ignores that unless those are down, because another runner may reach them. It believes a worker only
// about the tasks of the worker's own pool, so that no worker can keep a list from the members.
func (k *Keeper) NoteAbsence(now core.Instant, runner core.NodeID, fence core.Fence, awaited []core.NodeID) {
	t, open := k.opt.Ledger().OpenGrant(fence)
	if !open || len(awaited) == 0 {
		return
	}
	row, _ := k.opt.Ledger().Directory().Member(runner)
	if pool := row.GetRow().GetPool(); pool != "" && pool != t.Spec.Pool {
		return
	}
	members := slices.Compact(slices.Sorted(slices.Values(awaited)))
	a := absence{members, now.Add(AbsenceLife), t.Spec.From, fence.Index()}
	if k.areDown(members) && !k.wasRemade(a) {
		k.absences[ledger.WholeID(t)] = a
	}
}

func (k *Keeper) areDown(members []core.NodeID) bool {
	return !slices.ContainsFunc(members, func(id core.NodeID) bool {
		row, _ := k.opt.Ledger().Directory().Member(id)
		return row.GetState() != directory.Down
	})
}

// AwaitsFiles reports whether the files of a task are only on members that are down.
func (k *Keeper) AwaitsFiles(t *wire.Task) bool {
	if len(k.absences) == 0 {
		return false
	}
	_, waits := k.absences[ledger.WholeID(t)]
	return waits
}

// EndAbsences releases the tasks that have waited for long, or whose member has returned or was forgotten, or whose
// inputs may have been made again. It returns them, sorted.
func (k *Keeper) EndAbsences(now core.Instant) (ended []core.TaskID) {
	for id, a := range k.absences { // in any order
		if now >= a.until || !k.areDown(a.members) || k.wasRemade(a) {
			ended = append(ended, id)
			delete(k.absences, id)
		}
	}
	slices.SortFunc(ended, task.CompareIDs)
	return ended
}

// wasRemade reports whether a retry of one of the task's sources has ended since the grant.
func (k *Keeper) wasRemade(a absence) bool {
	endedSince := func(t *wire.Task) bool { return core.Fence(t.Final).Index() > a.granted }
	return slices.ContainsFunc(a.from, func(source *wire.Source) bool {
		return slices.ContainsFunc(k.opt.Ledger().Retries(core.TaskID(source.Original)), endedSince)
	})
}

// absenceText says for which members a task waits.
func (k *Keeper) absenceText(t *wire.Task) string {
	var names []string
	for _, id := range k.absences[ledger.WholeID(t)].members {
		names = append(names, k.opt.Ledger().Directory().NameOf(id))
	}
	if len(names) == 1 && len(t.Spec.From) > 0 {
		return fmt.Sprintf("its files are only on %s, which is down; it goes on when %[1]s returns, or a retry of its --from has made them again", names[0])
	}
	if len(names) == 1 {
		return fmt.Sprintf("its files are only on %s, which is down; it goes on when %[1]s returns, and fails if %[1]s is forgotten", names[0])
	}
	return fmt.Sprintf("its files are only on members that are down (%s); it goes on when one with the files returns, and fails if all are forgotten", hostlist.Some(names))
}
