package runnerd

import (
	"slices"

	"hb/core/wire"
)

// outOfMemory reports whether the kernel has killed the cgroup's processes because they reached
// the cgroup's own limit. A cgroup with limits is used once, so its counters start at zero.
func (g *cgroup) outOfMemory() bool {
	if g == nil || !g.narrow {
		return false
	}
	events := words(g.dir.Name(), "memory.events")
	counted := func(name string) bool {
		i := slices.Index(events, name)
		return i >= 0 && i+1 < len(events) && events[i+1] != "0"
	}
	return counted("oom") && counted("oom_kill")
}

// explainFailure adds to the error output of a failed attempt what the command cannot have said
// itself.
func (a *attempt) explainFailure(result *wire.Result) {
	var note string
	switch {
	case result.OutOfMemory:
		limit := &wire.Amount{Name: wire.Memory, Amount: uint64(a.exec.Limits.GetMemoryBytes())}
		note = "hb: the task was killed at its memory limit of " + limit.Quantity() + "\nhint: --need mem=SIZE sets that limit, or memory under [tasks.NAME] in hb.toml\n"
	case result.Exit != 0:
		note = a.setuidNote(result.StderrTail)
	}
	if note != "" {
		a.spool.write(2, []byte(note))
		result.StderrTail = append(result.StderrTail, note...)
	}
}
