package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"hb/core/consensus/store"
	"hb/core/files/space"
	"hb/core/node"
)

const (
	// fitnessEvery is how often a machine is looked at whether it can begin tasks.
	// Twice in a row the same must be in the way: what passes is no trouble.
	fitnessEvery = 5 * time.Second
	// leastRoom is what a task's output and the journal need to begin with.
	leastRoom = 1 << 20
	// leastDescriptors is how many files the runner process opens to start a task.
	leastDescriptors = 12
	// stoppedLooks is for how many looks in a row, a minute, the runner process may be
	// stopped by a signal. Its tasks cannot end meanwhile, so then it is continued.
	stoppedLooks = 12
)

// fitness looks for what keeps tasks from being begun here. The tasks say the rest. It also
// notices that the data directory is gone, with which the whole node ends.
type fitness struct {
	dir    string
	every  time.Duration          // default fitnessEvery
	runner atomic.Int64           // the runner process; 0: there is none, or none is needed
	absent atomic.Pointer[string] // why one that is needed cannot be had; nil or empty: nothing
	log    func(warn bool, text string)

	stopped int // looks in a row that found the runner process stopped
}

// run tells the node whenever there is another answer, until quit is closed.
func (f *fitness) run(quit <-chan struct{}, tell func(node.Event) bool) {
	lock := filepath.Join(f.dir, store.LockName)
	held, _ := os.Stat(lock)
	last, told, pause := "", "", fitnessEvery
	if f.every > 0 {
		pause = f.every
	}
	for {
		select {
		case <-time.After(pause):
		case <-quit:
			return
		}
		if held != nil && replaced(held, lock) {
			tell(node.DiskFailed{Err: f.errGone()})
			return
		}
		f.continueRunner()
		why := f.look()
		if why != told && (why == last || why == "") {
			told = why
			tell(node.Unfit{Why: why})
		}
		last = why
	}
}

func (f *fitness) errGone() error {
	return fmt.Errorf("%s was deleted, moved or covered by a mount while the node ran", f.dir)
}

// explain returns the cause of a disk error: if the whole data directory is gone, it does not
// matter which file was missed first.
func (f *fitness) explain(err error) error {
	if _, lock := os.Stat(filepath.Join(f.dir, store.LockName)); errors.Is(lock, os.ErrNotExist) {
		return f.errGone()
	}
	return err
}

// continueRunner sends SIGCONT to a runner process that has been stopped for too
// long. One that a debugger holds is left alone.
func (f *fitness) continueRunner() {
	pid := int(f.runner.Load())
	if pid == 0 || processState(pid) != "T" {
		f.stopped = 0
		return
	}
	if f.stopped++; f.stopped < stoppedLooks {
		return
	}
	f.stopped = 0
	if unix.Kill(pid, unix.SIGCONT) == nil {
		f.log(true, fmt.Sprintf("the runner process %d was stopped for a minute; the node has continued it, so that its tasks can end", pid))
	}
}

// processState returns the letter that ps shows for a process, or "" if it is gone.
func processState(pid int) string {
	proc, err := procfs.NewProc(pid)
	if err != nil {
		return ""
	}
	stat, _ := proc.Stat() // the state is empty then
	return stat.State
}

// outOfDescriptors says why a process cannot open the files that a task needs, or
// returns "".
func outOfDescriptors(proc procfs.Proc) string {
	limits, err := proc.Limits()
	if err != nil {
		return ""
	}
	if open, err := proc.FileDescriptorsLen(); err == nil && uint64(open)+leastDescriptors > limits.OpenFiles {
		return fmt.Sprintf("the runner process %d has %d files open, and its limit is %d", proc.PID, open, limits.OpenFiles)
	}
	return ""
}

// replaced reports whether a name no longer leads to the file that it once led to. What a
// node writes to the files of such a directory, its next start does not find.
func replaced(was os.FileInfo, name string) bool {
	is, err := os.Stat(name)
	return errors.Is(err, os.ErrNotExist) || err == nil && !os.SameFile(was, is)
}

// look is what is in the way now; empty: nothing.
func (f *fitness) look() string {
	if u, err := space.Of(f.dir); err == nil && noRoom(f.dir, u) != "" {
		return noRoom(f.dir, u)
	}
	if pid := int(f.runner.Load()); pid != 0 {
		if why := frozen(pid); why != "" {
			return why
		}
	}
	if why := f.absent.Load(); why != nil {
		return *why
	}
	return ""
}

// noRoom says why nothing can be written in a directory.
func noRoom(dir string, u space.Usage) string {
	switch {
	case u.ReadOnly:
		return fmt.Sprintf("the file system of %s is read-only", dir)
	case u.Free.Bytes+u.Privileged+u.Held < leastRoom:
		return fmt.Sprintf("the disk of %s is full", dir)
	case u.Free.Inodes == 0:
		return fmt.Sprintf("the file system of %s has room for no more files", dir)
	}
	return ""
}

// frozen says why a process does not run, or can start no other.
func frozen(pid int) string {
	proc, err := procfs.NewProc(pid)
	if err != nil {
		return "" // it is gone, and another comes
	}
	if state := processState(pid); state == "T" || state == "t" {
		return fmt.Sprintf("the runner process %d is stopped: kill -CONT %d", pid, pid)
	}
	if why := outOfDescriptors(proc); why != "" {
		return why
	}
	groups, err := proc.Cgroups()
	if err != nil {
		return ""
	}
	for _, g := range groups {
		controller := strings.Join(g.Controllers, ",")
		for _, dir := range above("/sys/fs/cgroup", controller, g.Path) {
			if why := stuck(dir); why != "" {
				return why
			}
		}
	}
	return ""
}

// stuck says what a control group keeps from its processes: time, or further ones.
func stuck(dir string) string {
	if strings.Contains(readText(dir, "cgroup.events"), "frozen 1") || strings.TrimSpace(readText(dir, "freezer.state")) == "FROZEN" {
		return fmt.Sprintf("the runner process is frozen by its control group %s", dir)
	}
	most, err := strconv.Atoi(strings.TrimSpace(readText(dir, "pids.max")))
	if err != nil {
		return "" // without a limit it says max
	}
	if now, err := strconv.Atoi(strings.TrimSpace(readText(dir, "pids.current"))); err == nil && now >= most {
		return fmt.Sprintf("the control group %s has reached its limit of %d processes", dir, most)
	}
	return ""
}
