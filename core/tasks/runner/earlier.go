package runner

import (
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// This file handles grants that were made to an earlier run of this node.

// predates reports whether a grant to this instance is older than this process. Then
// another process has had the instance, and the disk was put back since.
func predates(g *wire.Grant, uptime time.Duration) bool {
	return time.Duration(g.AgeNanos) > uptime+uptime/20 // clock rates differ
}

// grantedBefore answers a grant to an earlier run of this node, which the
// journal does not know.
func (m *Machine) grantedBefore(now core.Instant, f core.Fence, task core.TaskID, g *wire.Grant) {
	switch {
	case core.Instance(g.Instance) > m.opt.Instance:
		// Not for this run: the one that it is for will hear of it again.
	case m.mayHaveRun(g.Instance, g.Spec.Repeatable() || g.Spec.Exec):
		m.giveUp(f, task, g.Attempt, g.Spec.Exec)
	default:
		m.past.add(f, task, g.Attempt)
		m.refuse(task, f, "it was granted to an earlier run of this member")
	}
}

// mayHaveRun reports whether an attempt that was granted to an earlier run of this node, and
// that the journal does not know, may have begun all the same: early, or before the journal
// was damaged.
func (m *Machine) mayHaveRun(granted uint32, early bool) bool {
	return core.Instance(granted) < m.opt.Doubtful || early && granted != 0 && core.Instance(granted) < m.opt.Instance
}

// giveUp ends an attempt that may run without the journal's knowledge, and reports it as
// lost: its process is found by its fence. One of hb exec is adopted instead, if the runner process has it.
func (m *Machine) giveUp(f core.Fence, task core.TaskID, n uint32, exec bool) {
	a := &attempt{fence: f, task: task, n: n, phase: adopting, process: &wire.Started{Fence: uint64(f)}}
	if exec {
		a.spec, a.reserve, a.handsOver = &wire.Spec{Exec: true, Once: true}, true, m.opt.HandsOver
	}
	m.insert(a)
	m.note(a)
	m.order(&wire.ToRunner_Disown{Disown: uint64(f)})
}

// Known returns the fences of the attempts that the machine has or remembers, for Options.Abandoned.
func (m *Machine) Known() []core.Fence {
	fences := slices.Concat(m.opt.Abandoned, slices.Sorted(maps.Keys(m.past.tasks)))
	for _, a := range m.live {
		fences = append(fences, a.fence)
	}
	slices.Sort(fences)
	return slices.Compact(fences)
}
