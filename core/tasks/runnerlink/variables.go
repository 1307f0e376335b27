package runnerlink

import (
	"slices"
	"strconv"

	"hb/core"
	"hb/core/linux/proc"
)

// FenceVariable returns the variable that names an attempt in the environment of all its processes.
// A process that has left its attempt's session is found by it.
func FenceVariable(f core.Fence) string { return "HB_FENCE=" + f.String() }

// NodeVariable returns the variable that names the node in the same way.
func NodeVariable(id core.NodeID) string { return "HB_NODE_ID=" + id.String() }

// ClaimedFences returns the values of HB_FENCE in a process and its ancestors. The process itself
// may lack the variable, as under sudo.
func ClaimedFences(pid int) (fences []core.Fence) {
	for range proc.MaxAncestors {
		s, ok := proc.StatOf(pid)
		if !ok {
			break
		}
		f, err := strconv.ParseUint(proc.Getenv(pid, "HB_FENCE"), 10, 64)
		if err == nil {
			fences = append(fences, core.Fence(f))
		}
		pid = s.Parent
	}
	return slices.Compact(fences)
}
