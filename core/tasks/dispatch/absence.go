package dispatch

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// absenceLife is how long a task waits for absent members before it is tried again. Somebody may have
// sent the same files to another member.
const absenceLife = 5 * time.Minute

// An absence says that no member that is up has the files of a task. Without it, each line of a list
// would take a slot and two entries of the log to find that out, again and again.
type absence struct {
	members []core.NodeID // that may have the files; all are down
	until   core.Instant
}

// noteAbsence records that a runner has found the files of a grant on no member but the awaited ones.
// It ignores that unless those are down, because another runner may reach them. It believes a worker only
// about the tasks of the worker's own pool, so that no worker can keep a list from the members.
func (m *Machine) noteAbsence(now core.Instant, g *grant, awaited []core.NodeID) {
	runner, _ := m.opt.Ledger().Directory().Member(g.node)
	if pool := runner.GetRow().GetPool(); pool != "" && pool != g.spec.Pool {
		return
	}
	t, open := m.opt.Ledger().OpenGrant(g.fence)
	members := slices.Compact(slices.Sorted(slices.Values(awaited)))
	if open && len(members) > 0 && m.areDown(members) {
		m.absences[ledger.WholeID(t)] = absence{members, now.Add(absenceLife)}
	}
}

func (m *Machine) areDown(members []core.NodeID) bool {
	return !slices.ContainsFunc(members, func(id core.NodeID) bool {
		row, _ := m.opt.Ledger().Directory().Member(id)
		return row.GetState() != directory.Down
	})
}

// awaitsFiles reports whether a task, or the parent of an element, has an absence.
func (m *Machine) awaitsFiles(t *wire.Task) bool {
	if len(m.absences) == 0 {
		return false
	}
	_, waits := m.absences[ledger.WholeID(t)]
	return waits
}

// endAbsences releases the tasks that have waited for long, or whose member has returned or was forgotten.
func (m *Machine) endAbsences(now core.Instant) {
	var ended []core.TaskID
	for id, a := range m.absences { // in any order
		if now >= a.until || !m.areDown(a.members) {
			ended = append(ended, id)
		}
	}
	slices.SortFunc(ended, func(a, b core.TaskID) int { return bytes.Compare(a[:], b[:]) })
	for _, id := range ended {
		delete(m.absences, id)
		m.unpark(id)
	}
}

// absenceText says for which members a task with an absence waits.
func (m *Machine) absenceText(t *wire.Task) string {
	var names []string
	for _, id := range m.absences[ledger.WholeID(t)].members {
		names = append(names, m.opt.Ledger().Directory().NameOf(id))
	}
	if len(names) == 1 {
		return fmt.Sprintf("its files are only on %s, which is down; it goes on when %[1]s returns, and fails if %[1]s is forgotten", names[0])
	}
	return fmt.Sprintf("its files are only on members that are down (%s); it goes on when one with the files returns, and fails if all are forgotten", hostlist.Some(names))
}
