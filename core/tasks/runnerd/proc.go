package runnerd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux/proc"
	"hb/core/wire"
)

// reapPatience is how long old processes may take to be gone after SIGKILL.
// Longer takes only a process stuck in the kernel; it cannot be waited for, and
// the node must come up.
const reapPatience = 10 * time.Second

// FenceVariable and NodeVariable stand in the environment of every process of an
// attempt, which is how one that was lost is found again.
func FenceVariable(f core.Fence) string { return "HB_FENCE=" + f.String() }

// NodeVariable is for a node what FenceVariable is for an attempt.
func NodeVariable(id core.NodeID) string { return "HB_NODE_ID=" + id.String() }

// readShort reads the beginning of a file of the kernel's, with no more calls
// than that takes.
func readShort(path string, room []byte) ([]byte, error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	n, err := unix.Read(fd, room)
	if err != nil {
		return nil, err
	}
	return room[:n], nil
}

// startTicks is when a process started; with its ID and the boot's it names the
// process for all time. Zero: it is gone.
func startTicks(pid int) uint64 {
	s, _ := proc.StatOf(pid)
	return s.Start
}

// Children are the direct children that one thread of a process has made or
// taken over, none where the kernel was built without that file. The first
// thread of a process has the process's number.
func Children(pid, thread int) []int {
	path := childrenPath(pid, thread)
	return numbers(path, func(room []byte) (int, error) {
		b, err := readShort(path, room)
		return len(b), err
	})
}

func childrenPath(pid, thread int) string {
	return fmt.Sprintf("/proc/%d/task/%d/children", pid, thread)
}

// Offspring are the direct children of a process, whichever of its threads made them.
func Offspring(pid int) (pids []int) {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return nil
	}
	for _, t := range threads {
		if thread, err := strconv.Atoi(t.Name()); err == nil {
			pids = append(pids, Children(pid, thread)...)
		}
	}
	return pids
}

// numbersIn are the process IDs in a list of the kernel's that stays open.
func numbersIn(list *os.File) []int {
	return numbers(list.Name(), func(room []byte) (int, error) {
		n, err := list.ReadAt(room, 0)
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return n, err
	})
}

// numbers are the process IDs in a list of the kernel's. Most are so short that one
// read, with what room a new goroutine's stack has, is enough.
func numbers(path string, read func(room []byte) (int, error)) (pids []int) {
	var room [512]byte
	n, err := read(room[:])
	list := room[:max(n, 0)]
	if n == len(room) {
		list, err = os.ReadFile(path)
	}
	if err != nil {
		return nil
	}
	for word := range bytes.FieldsSeq(list) {
		if pid, err := strconv.Atoi(string(word)); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// fenceOf is the fence of the attempt of a node that a process belongs to by its
// environment; empty: that does not say so.
func fenceOf(pid int, node core.NodeID) (fence string) {
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	if err != nil {
		return ""
	}
	env := strings.Split(string(b), "\x00")
	if !slices.Contains(env, NodeVariable(node)) {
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
	tree := proc.Tree{Env: []string{FenceVariable(core.Fence(s.Fence)), NodeVariable(id)}}
	if left := tree.Pids(); len(left) > 0 {
		tree.Kill(reapPatience)
		ended = append(ended, left...)
	}
	if len(ended) == 0 {
		return ""
	}
	return fmt.Sprintf("ended processes %v, which an earlier run had left", ended)
}
