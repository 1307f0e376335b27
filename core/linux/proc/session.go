package proc

import (
	"os"
	"strconv"
	"strings"
)

// MaxAncestors bounds a search through the ancestors of a process, in case process IDs are reused while it runs.
const MaxAncestors = 256

// InSession reports whether a process or one of its ancestors is in the session that leader
// leads. A process cannot join another's session, or choose its parent.
func InSession(pid, leader int) bool {
	for range MaxAncestors {
		s, ok := StatOf(pid)
		if !ok || s.Session == leader {
			return ok
		}
		pid = s.Parent
	}
	return false
}

// Session returns the ID of the process that leads a process's session, or 0.
func Session(pid int) int {
	s, _ := StatOf(pid)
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
