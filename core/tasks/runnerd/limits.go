package runnerd

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/wire"
)

// narrowWord is the first argument, behind Word, by which the program limits
// itself and becomes a command: LIMITS PATH ARGV…
const narrowWord = "limited"

// self is this program, as hb.
const self = "/proc/self/exe"

// cpuPeriod is over what time a share of processors is meant, in microseconds.
const cpuPeriod = 100_000

// limited sets an attempt's limits: those of its cgroup at once, for the others it
// returns another command, which limits its process first. Limits whose controller
// is missing do not bind (Unlimited); only processes are counted by their user then.
// A limit of the address space would be no replacement for one of memory: programs
// of many runtimes reserve far more than they use, and end at their start.
func (g *cgroup) limited(l *wire.RunnerLimits, path string, argv []string) (string, []string) {
	var words []string
	if l.Files > 0 {
		words = append(words, "nofile="+strconv.Itoa(int(l.Files)))
	}
	if l.MemoryBytes > 0 && g.limit("memory.max", strconv.FormatInt(l.MemoryBytes, 10)) {
		g.limit("memory.swap.max", "0")  // swapped out is used, too
		g.limit("memory.oom.group", "1") // half of a task is of no use
	}
	if l.CpuPercent > 0 {
		g.limit("cpu.max", fmt.Sprintf("%d %d", int64(l.CpuPercent)*cpuPeriod/100, cpuPeriod))
	}
	if l.Processes > 0 && !g.limit("pids.max", strconv.Itoa(int(l.Processes))) {
		words = append(words, "nproc="+strconv.Itoa(int(l.Processes))) // last: narrow's own threads count
	}
	if len(words) == 0 {
		return path, argv
	}
	return self, append([]string{"hb", Word, narrowWord, strings.Join(words, ","), path}, argv...)
}

// limit sets one limit, and reports whether the kernel has taken it over.
func (g *cgroup) limit(file, value string) bool {
	if g == nil || set(g.dir.Name(), file, value) != nil {
		return false
	}
	g.narrow = true
	taken := words(g.dir.Name(), file) // memory in whole pages
	return len(taken) > 0 && taken[0] != "max"
}

// resources are the limits of a process by the names that narrow knows.
func resources() map[string]int {
	return map[string]int{"nproc": unix.RLIMIT_NPROC, "nofile": unix.RLIMIT_NOFILE}
}

// narrow limits this process and makes it the command. It only comes back when
// that fails.
func narrow(args []string) int {
	if len(args) < 3 {
		return int(core.CodeUsage)
	}
	complain := func(code core.Code, err error) int {
		fmt.Fprintf(os.Stderr, "hb: %s: %v\n", args[1], err)
		return int(code)
	}
	env := os.Environ()
	for word := range strings.SplitSeq(args[0], ",") {
		name, value, _ := strings.Cut(word, "=")
		resource, known := resources()[name]
		n, err := strconv.ParseUint(value, 10, 63)
		if !known || err != nil {
			return complain(core.CodeUsage, fmt.Errorf("%q is not a limit", word))
		}
		// syscall's, which knows that the runtime has raised the number of files.
		limit := syscall.Rlimit{Cur: n, Max: n}
		var now syscall.Rlimit
		if err := syscall.Getrlimit(resource, &now); err == nil && now.Max < n {
			limit = now // it is narrower already
			limit.Cur = limit.Max
		}
		if err := syscall.Setrlimit(resource, &limit); err != nil {
			return complain(core.CodeTaskLost, fmt.Errorf("cannot set the limit %s: %w", word, err))
		}
	}
	err := syscall.Exec(args[1], args[2:], env)
	if errors.Is(err, syscall.ENOEXEC) && isText(args[1]) {
		shell, argv := byShell(args[1], args[2:])
		err = syscall.Exec(shell, argv, env)
	}
	bad := execRefusal(args[1], args[1], err)
	fmt.Fprintf(os.Stderr, "hb: %s\n", bad.why)
	return int(bad.code)
}
