package runnerd

import (
	"cmp"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/linux/proc/program"
	"hb/core/tasks/runnerlink"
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
func (l *lookups) timeout(name string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if name == l.slow && l.hung[name] == 0 {
		return 2 * lookupTimeout
	}
	return lookupTimeout
}

// do calls f, and reports whether it has returned in time. If not, f may still run.
func (l *lookups) do(name string, timeout time.Duration, f func()) bool {
	l.mu.Lock()
	full := l.total >= maxHung && l.hung[name] > 0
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
	l.count(name, 1)
	go func() {
		<-done
		l.count(name, -1)
	}()
	return false
}

func (l *lookups) count(name string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hung == nil {
		l.hung = map[string]int{}
	}
	l.total += n
	if l.hung[name] += n; l.hung[name] == 0 {
		delete(l.hung, name)
		l.slow = name
	}
}

// lookUp returns the attempt's command. If a file system does not answer, it marks the result as
// timed out or, if the time limit is not over, as cut short.
func (a *attempt) lookUp(result *wire.Result) (*command, *core.Fault) {
	e := a.exec
	c := &command{argv: texts(e.Argv), env: texts(e.Env), dir: cmp.Or(string(e.RawCwd), e.Cwd, "/")}
	if e.Home != "" && e.Cwd == "" && len(e.RawCwd) == 0 {
		c.dir = homeMark
	}
	c.unwrapScript()
	if len(c.argv) == 0 || c.argv[0] == "" {
		return nil, core.Faultf(core.CodeNotFound, "there is no command")
	}
	name := c.argv[0]
	timeout, limit := a.lookups.timeout(name), time.Duration(e.LimitNanos)
	limited := limit > 0 && limit <= timeout
	if limited {
		timeout = max(limit, time.Second) // a busy machine is no dead mount
	}
	var fault *core.Fault
	if a.lookups.do(name, timeout, func() {
		a.resolveHome(c)
		if e.User != nil && name != runnerlink.Self && a.private.ownedBy(e.User.Uid) {
			fault = a.locateInChild(c)
		} else if err := a.asUser(func() { fault = c.locate() }); err != nil {
			fault = startFault("cannot act as the task's user: %v", err)
		}
	}) {
		e.Warning = cmp.Or(c.warning, e.Warning)
		return c, fault
	}
	result.TimedOut, result.Cancelled = limited, !limited
	return nil, startFault("the file system of %s, or of its working directory, does not answer", cmp.Or(e.PublicName, name))
}

// asUser calls f with the file access rights of the attempt's user.
func (a *attempt) asUser(f func()) error {
	if u := a.exec.User; u != nil {
		return linux.AsUser(u.Uid, u.Gid, u.Groups, f)
	}
	f()
	return nil
}

// locate finds the program, and opens what fork and exec will need. If they hang, so does this
// whole process, since the Go runtime cannot preempt a thread in vfork. Stat would not do: network
// file systems answer it from a cache.
func (c *command) locate() (fault *core.Fault) {
	if fault = checkDir(c.dir); fault != nil {
		return fault
	}
	if s := c.script; s != nil && s.sent != "" {
		if fault = checkDir(filepath.Dir(s.sent)); fault != nil {
			return fault
		}
	}
	if s := c.script; s != nil {
		c.program, fault = program.FindInterpreter(s.name, c.argv[:s.index], c.dir, c.env)
		return fault
	}
	c.program, fault = program.Find(c.argv[0], c.dir, c.env)
	if c.argv[0] == runnerlink.Self {
		c.argv[0] = "hb"
	}
	return fault
}

// checkDir returns a fault unless the calling thread may change to dir.
func checkDir(dir string) *core.Fault {
	if dir == "/" {
		return nil
	}
	if fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err == nil {
		_ = unix.Close(fd)
	}
	switch err := enter(dir); err {
	case nil:
		return nil
	case unix.EACCES:
		closed := dir
		for parent := filepath.Dir(dir); parent != closed && enter(parent) == unix.EACCES; parent = filepath.Dir(parent) {
			closed = parent
		}
		return startFault("cannot change to %s: %s %s", dir, program.MayNotEnter, closed)
	default:
		return startFault("cannot change to %s: %v", dir, err)
	}
}

// enter returns the errno that chdir(2) would.
func enter(dir string) error {
	for {
		if err := unix.Stat(dir+"/.", new(unix.Stat_t)); err != unix.EINTR {
			return err
		}
	}
}
