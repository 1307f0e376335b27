package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// restful is how long a cluster that has just begun takes to become idle.
	restful = 12 * time.Second
	// idleWatch is how long an idle cluster is watched.
	idleWatch = 20 * time.Second
)

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// packetsOf counts the datagrams and TCP segments, acknowledgements among them, that the network
// namespace of a process has sent so far.
func packetsOf(pid string) int {
	text, err := os.ReadFile("/proc/" + pid + "/net/snmp")
	if err != nil {
		return 0
	}
	return snmp(string(text), "Udp:", "OutDatagrams") + snmp(string(text), "Tcp:", "OutSegs")
}

// snmp finds a figure in the text of /proc/net/snmp: a line of names, and one of
// figures with the same first word.
func snmp(text, group, name string) int {
	var names []string
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		switch {
		case len(fields) == 0 || fields[0] != group:
		case names == nil:
			names = fields
		default:
			if at := slices.Index(names, name); at > 0 && at < len(fields) {
				n, _ := strconv.Atoi(fields[at])
				return n
			}
		}
	}
	return 0
}

// usage reads a process's processor time, as its threads have had it, and the bytes
// of memory that are its own: pages of its program are the kernel's to keep or drop.
// Both are zero when it is gone.
func usage(pid int) (cpu time.Duration, anonymous int64) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, file := range threads {
		var nanoseconds time.Duration
		text, _ := os.ReadFile(file)
		if _, err := fmt.Sscan(string(text), &nanoseconds); err == nil {
			cpu += nanoseconds
		}
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0, 0
	}
	var size, resident, shared int64
	if _, err := fmt.Sscan(string(text), &size, &resident, &shared); err != nil {
		return 0, 0
	}
	return cpu, (resident - shared) * int64(os.Getpagesize())
}

// taken is the processor time of a node and of its runner process, its only child,
// without that of the tasks.
func taken(i *instance) time.Duration {
	var sum time.Duration
	for _, pid := range i.withChildren() {
		used, _ := usage(pid)
		sum += used
	}
	return sum
}

// withChildren returns the IDs of the node's process and of its children, such as the runner.
func (i *instance) withChildren() []int {
	pid := i.process.Process.Pid
	all := []int{pid}
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, thread := range threads {
		children, _ := os.ReadFile(thread)
		for _, child := range strings.Fields(string(children)) {
			if n, err := strconv.Atoi(child); err == nil {
				all = append(all, n)
			}
		}
	}
	return all
}
