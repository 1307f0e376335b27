package proc

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// FilterTime is how long filters may run after the command that started them has exited.
const FilterTime = 10 * time.Second

// StartTime is how long after a command's exit hb waits for its processes while AnyStarting is true.
const StartTime = 2 * time.Second

// AnyStarting reports whether one of the processes waits for a processor or a disk, and has hardly
// run yet. On a busy machine that may be a filter which has not opened its input, so it is too
// early for SplitFilters.
func AnyStarting(pids []int) bool {
	return slices.ContainsFunc(pids, func(pid int) bool {
		s, ok := StatOf(pid)
		return ok && s.starting()
	})
}

func (s Stat) starting() bool {
	return (s.State == 'R' || s.State == 'D') && s.UserTicks+s.SystemTicks == 0
}

// Descriptor returns what a process's file descriptor refers to, such as "pipe:[1234]", or "".
func Descriptor(pid, fd int) string {
	target, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/fd/" + strconv.Itoa(fd))
	return target
}

// SplitFilters divides the processes that a command has left into filters and others. A filter
// reads a pipe or a named pipe other than stdin, the Descriptor of the command's own input, or descends from a
// process that does. The logger of `exec > >(logger)` is one: no shell waits for it, but it
// exits by itself once it has handled its input.
func SplitFilters(pids []int, stdin string) (filters, others []int) {
	parents, reads := map[int]int{}, map[int]bool{}
	for _, pid := range pids {
		input := Descriptor(pid, 0)
		if s, ok := StatOf(pid); ok && s.Alive() {
			parents[pid], reads[pid] = s.Parent, input != stdin && strings.HasPrefix(input, "pipe:") || readsNamedPipe(pid, stdin)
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

// readsNamedPipe reports whether a process has a named pipe other than stdin open for reading.
// A pipe to which it also writes does not count, since it would never see the end of that.
func readsNamedPipe(pid int, stdin string) bool {
	dir := "/proc/" + strconv.Itoa(pid) + "/fd/"
	entries, _ := os.ReadDir(dir) // none if it has exited
	var read, written []string
	for _, entry := range entries {
		path := dir + entry.Name()
		target, _ := os.Readlink(path)
		if !strings.HasPrefix(target, "/") || target == stdin || !isNamedPipe(path) {
			continue
		}
		link, err := os.Lstat(path) // its mode tells how the file was opened
		switch {
		case err != nil:
		case link.Mode()&0o200 != 0:
			written = append(written, target)
		default:
			read = append(read, target)
		}
	}
	return slices.ContainsFunc(read, func(pipe string) bool { return !slices.Contains(written, pipe) })
}

// isNamedPipe does not ask the file's server, so it does not hang on a dead mount.
func isNamedPipe(path string) bool {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &stat)
	return err == nil && stat.Mode&unix.S_IFMT == unix.S_IFIFO
}

// Terminate sends SIGTERM to processes, parents before their children, and continues those that
// are stopped.
func Terminate(pids []int) {
	started := map[int]uint64{}
	for _, pid := range pids {
		s, _ := StatOf(pid) // zero if it has exited
		started[pid] = s.Start
	}
	ordered := slices.SortedFunc(slices.Values(pids), func(a, b int) int {
		return cmp.Or(cmp.Compare(started[a], started[b]), cmp.Compare(a, b))
	})
	for _, pid := range ordered {
		send(pid, unix.SIGTERM)
		send(pid, unix.SIGCONT)
	}
}
