package runnerd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/wire"
)

const (
	// lookupTimeout is how long an attempt waits for the file systems of its directory and its
	// program. It ends before the leader takes the member for one that starts no tasks at all.
	lookupTimeout = 4 * time.Second
	// maxHung is how many lookups may hang, each in a thread, before a program whose lookup
	// hangs is no longer looked up.
	maxHung = 1000
)

// lookups runs calls that may hang on a dead mount. The zero value is ready for use.
type lookups struct {
	mu    sync.Mutex
	hung  map[string]int // by program
	total int
	slow  string // the last program whose lookup returned after its timeout
}

// timeout returns how long to wait for a program. One on a mount that is slow but alive gets
// longer, or it would never start.
func (l *lookups) timeout(program string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if program == l.slow && l.hung[program] == 0 {
		return 2 * lookupTimeout
	}
	return lookupTimeout
}

// do calls f, and reports whether it has returned in time. If not, f may still run.
func (l *lookups) do(program string, timeout time.Duration, f func()) bool {
	l.mu.Lock()
	full := l.total >= maxHung && l.hung[program] > 0
	l.mu.Unlock()
	if full {
		return false
	}
	done, timer := make(chan struct{}), time.NewTimer(timeout)
	defer timer.Stop()
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
		return true
	case <-timer.C:
	}
	l.count(program, 1)
	go func() {
		<-done
		l.count(program, -1)
	}()
	return false
}

func (l *lookups) count(program string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hung == nil {
		l.hung = map[string]int{}
	}
	l.total += n
	if l.hung[program] += n; l.hung[program] == 0 {
		delete(l.hung, program)
		l.slow = program
	}
}

// lookUp returns the path of the attempt's program. If a file system does not answer, it marks
// the result as timed out or, if the time limit is not over, as cut short.
func (a *attempt) lookUp(result *wire.Result) (string, *refusal) {
	if len(a.exec.Argv) == 0 || len(a.exec.Argv[0]) == 0 {
		return "", &refusal{core.CodeNotFound, "there is no command"}
	}
	program, cwd := string(a.exec.Argv[0]), cmp.Or(a.exec.Cwd, "/")
	timeout, limit := a.lookups.timeout(program), time.Duration(a.exec.LimitNanos)
	limited := limit > 0 && limit <= timeout
	if limited {
		timeout = max(limit, time.Second) // a busy machine is no dead mount
	}
	var path string
	var bad *refusal
	first, interpreter := program, interpreterOf(texts(a.exec.Argv))
	program = cmp.Or(interpreter, program)
	if a.lookups.do(program, timeout, func() {
		if path, bad = locate(first, cwd, texts(a.exec.Env)); interpreter != "" {
			_, _ = locate(interpreter, cwd, nil) // the launcher reports what is wrong with it
		}
	}) {
		return path, bad
	}
	result.TimedOut, result.Cancelled = limited, !limited
	return "", &refusal{core.CodeTaskLost, fmt.Sprintf("the file system of %s, or of its working directory, does not answer", program)}
}

// interpreterOf returns the interpreter of a task with --script, or "". Such a command is a shell
// that launches the interpreter, perhaps with one option, on api.ScriptPath.
func interpreterOf(argv []string) string {
	script := slices.Index(argv, "/dev/fd/3")
	for i := script - 1; i > 2 && i >= script-2 && argv[0] == "/bin/sh"; i-- {
		if filepath.IsAbs(argv[i]) {
			return argv[i]
		}
	}
	return ""
}

// locate finds a program, and touches what fork and exec will need. If they hang, so does this
// whole process, since the Go runtime cannot preempt a thread in vfork. Stat would not do: network
// file systems answer it from a cache.
func locate(program, cwd string, env []string) (string, *refusal) {
	if err := enterable(cwd); err != nil {
		return "", &refusal{core.CodeTaskLost, fmt.Sprintf("cannot change to %s: %v", cwd, linux.Errno(err))}
	}
	if fd, err := unix.Open(cwd, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err == nil {
		_ = unix.Close(fd)
	}
	path, bad := find(program, cwd, env)
	if bad != nil {
		return "", bad
	}
	const maxInterpreters = 4 // as in the kernel
	file := path
	for range 1 + maxInterpreters {
		if !filepath.IsAbs(file) {
			file = filepath.Join(cwd, file)
		}
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			break
		}
		line, isScript := strings.CutPrefix(string(beginningOf(file)), "#!")
		if !isScript || strings.TrimSpace(line) == "" {
			break
		}
		file = strings.Fields(line)[0]
	}
	return path, nil
}
