package proc

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// ReadShort reads the beginning of a kernel file into room, with as few system calls as possible.
func ReadShort(path string, room []byte) ([]byte, error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer closeFD(fd)
	n, err := unix.Read(fd, room)
	if err != nil {
		return nil, err
	}
	return room[:n], nil
}

// Children returns the direct children that one thread of a process has forked or adopted. It
// returns none if the kernel does not list them. The first thread has the ID of the process.
func Children(pid, thread int) []int {
	path := ChildrenPath(pid, thread)
	return numbers(path, func(room []byte) (int, error) {
		b, err := ReadShort(path, room)
		return len(b), err
	})
}

// ChildrenPath returns the file that lists the children of a thread.
func ChildrenPath(pid, thread int) string {
	return fmt.Sprintf("/proc/%d/task/%d/children", pid, thread)
}

// Offspring returns the direct children of a process, whichever of its threads made them.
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

// PidsIn returns the process IDs in a kernel file that is kept open.
func PidsIn(list *os.File) []int {
	return numbers(list.Name(), func(room []byte) (int, error) {
		n, err := list.ReadAt(room, 0)
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return n, err
	})
}

// numbers returns the process IDs in a kernel file. Most lists are so short that one read
// into a buffer on the stack is enough.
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
