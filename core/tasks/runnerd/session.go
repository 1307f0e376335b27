package runnerd

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/linux/proc"
)

// maxAncestors bounds the search of InSession, in case process IDs are reused while it runs.
const maxAncestors = 256

// InSession reports whether a process or one of its ancestors is in the session that leader
// leads. A process cannot join another's session, or choose its parent.
func InSession(pid, leader int) bool {
	for range maxAncestors {
		s, ok := proc.StatOf(pid)
		if !ok || s.Session == leader {
			return ok
		}
		pid = s.Parent
	}
	return false
}

// ClaimedFences returns the values of HB_FENCE in a process and its ancestors. The process itself
// may lack the variable, as under sudo.
func ClaimedFences(pid int) (fences []core.Fence) {
	for range maxAncestors {
		s, ok := proc.StatOf(pid)
		if !ok {
			break
		}
		f, err := strconv.ParseUint(Getenv(pid, "HB_FENCE"), 10, 64)
		if err == nil {
			fences = append(fences, core.Fence(f))
		}
		pid = s.Parent
	}
	return slices.Compact(fences)
}

// Session returns the ID of the process that leads a process's session, or 0.
func Session(pid int) int {
	s, _ := proc.StatOf(pid)
	return s.Session
}

// Getenv returns a variable of another process's initial environment, or "".
func Getenv(pid int, name string) string {
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	if err != nil {
		return ""
	}
	for kv := range strings.SplitSeq(string(b), "\x00") {
		if value, found := strings.CutPrefix(kv, name+"="); found {
			return value
		}
	}
	return ""
}
