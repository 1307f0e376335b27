package runnerd

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux/proc"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// reapPatience is how long old processes may take to be gone after SIGKILL.
// Longer takes only a process stuck in the kernel; it cannot be waited for, and
// the node must come up.
const reapPatience = 10 * time.Second

// startTicks is when a process started; with its ID and the boot's it names the
// process for all time. Zero: it is gone.
func startTicks(pid int) uint64 {
	s, _ := proc.StatOf(pid)
	return s.Start
}

// fenceOf is the fence of the attempt of a node that a process belongs to by its
// environment; empty: that does not say so.
func fenceOf(pid int, node core.NodeID) (fence string) {
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	if err != nil {
		return ""
	}
	env := strings.Split(string(b), "\x00")
	if !slices.Contains(env, runnerlink.NodeVariable(node)) {
		return ""
	}
	for _, v := range env {
		if value, is := strings.CutPrefix(v, "HB_FENCE="); is {
			return value
		}
	}
	return ""
}

// reap ends what an earlier runner process left of an attempt, and says what it
// did, for the operator. The node's ID belongs to what is looked for: nodes of
// other clusters on this machine count their fences alike.
func reap(s *wire.Started, id core.NodeID, boot string) string {
	if s.Boot != "" && s.Boot != boot {
		return "" // the machine started anew since: nothing of it can be left
	}
	var ended []int
	if s.Pid != 0 && s.StartTicks != 0 && startTicks(int(s.Pid)) == s.StartTicks {
		_ = unix.Kill(-int(s.Pid), unix.SIGKILL)
		proc.AwaitEnd(int(s.Pid), reapPatience)
		ended = append(ended, int(s.Pid))
	}
	// Its children may live on, and the leader may never have been noted.
	tree := proc.Tree{Env: []string{runnerlink.FenceVariable(core.Fence(s.Fence)), runnerlink.NodeVariable(id)}}
	if left := tree.Pids(); len(left) > 0 {
		tree.Kill(reapPatience)
		ended = append(ended, left...)
	}
	if len(ended) == 0 {
		return ""
	}
	return fmt.Sprintf("ended processes %v, which an earlier run had left", ended)
}
