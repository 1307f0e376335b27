package proc

import (
	"os"
	"strconv"
	"strings"
	"time"
)

// FilterTime is how long filters may run after the command that started them has exited.
const FilterTime = 10 * time.Second

// Descriptor returns what a process's file descriptor refers to, such as "pipe:[1234]", or "".
func Descriptor(pid, fd int) string {
	target, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/fd/" + strconv.Itoa(fd))
	return target
}

// SplitFilters divides the processes that a command has left into filters and others. A filter
// reads a pipe other than stdin, the Descriptor of the command's own input, or descends from a
// process that does. The logger of `exec > >(logger)` is one: no shell waits for it, but it
// exits by itself once it has handled its input.
func SplitFilters(pids []int, stdin string) (filters, others []int) {
	parents, reads := map[int]int{}, map[int]bool{}
	for _, pid := range pids {
		input := Descriptor(pid, 0)
		if s, ok := StatOf(pid); ok && s.Alive() {
			parents[pid], reads[pid] = s.Parent, input != stdin && strings.HasPrefix(input, "pipe:")
		}
	}
	for pid := range parents { // in any order
		ancestor := pid
		for depth := 0; depth < len(pids) && ancestor != 0 && !reads[ancestor]; depth++ {
			ancestor = parents[ancestor]
		}
		if reads[ancestor] {
			filters = append(filters, pid)
		} else {
			others = append(others, pid)
		}
	}
	return filters, others
}
