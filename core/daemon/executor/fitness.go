package executor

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
	"hb/core/linux/cgroupfs"
	"hb/core/node"
)

const (
	// fitnessEvery is how often the machine is checked. A problem is reported once two checks in a row
	// find it.
	fitnessEvery = 5 * time.Second
	// minFreeBytes is what a task's output and the journal need to begin with.
	minFreeBytes = 1 << 20
	// minFreeDescriptors is how many files the runner process opens to start a task.
	minFreeDescriptors = 12
	// maxStoppedChecks is after how many checks, a minute, a runner that a signal has stopped is
	// continued.
	maxStoppedChecks = 12
)

// fitness checks whether tasks can start here. It also ends the node if the data directory is
// gone.
type fitness struct {
	dir        string
	every      time.Duration          // default fitnessEvery
	runner     atomic.Int64           // the runner process; 0: there is none, or none is needed
	connectErr atomic.Pointer[string] // why there is no runner process, or nil
	log        func(warn bool, text string)
	worker     bool          // see losesOutput
	urgent     chan struct{} // asks for a check whose result is reported at once

	stopped int // looks in a row that found the runner process stopped
}

// run reports each change of fitness to the node, until quit is closed.
func (f *fitness) run(quit <-chan struct{}, tell func(node.Event) bool) {
	lock := filepath.Join(f.dir, store.LockName)
	held, _ := os.Stat(lock)
	last, told, pause := "", "", fitnessEvery
	if f.every > 0 {
		pause = f.every
	}
	for {
		urgent := false
		select {
		case <-f.urgent:
			urgent = true
		case <-time.After(pause):
		case <-quit:
			return
		}
		if held != nil && replaced(held, lock) {
			tell(node.DiskFailed{Err: f.errGone()})
			return
		}
		if !urgent {
			f.continueRunner()
		}
		why := f.check()
		if why != told && (why == last || why == "" || urgent) {
			told = why
			tell(node.Unfit{Why: why})
		}
		last = why
	}
}

// losesOutput reports whether this is a worker whose disk would not take the output of a task. A
// member runs tasks then, so that they can be used to examine it. A worker has others to stand in for it.
func (f *fitness) losesOutput() bool { return f.worker && space.Exhausted(f.dir) }

// checkNow makes run check and report without its usual delay.
func (f *fitness) checkNow() {
	select {
	case f.urgent <- struct{}{}:
	default:
	}
}

func (f *fitness) errGone() error {
	return fmt.Errorf("%s was deleted, moved or covered by a mount while the node ran", f.dir)
}

// Explain returns the cause of a disk error: if the whole data directory is gone, it does not
// matter which file was missed first.
func (e *Executor) Explain(err error) error {
	if _, lock := os.Stat(filepath.Join(e.fitness.dir, store.LockName)); errors.Is(lock, os.ErrNotExist) {
		return e.fitness.errGone()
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
	if f.stopped++; f.stopped < maxStoppedChecks {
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

// outOfDescriptors explains why a process cannot open the files that a task needs, or
// returns "".
func outOfDescriptors(proc procfs.Proc) string {
	limits, err := proc.Limits()
	if err != nil {
		return ""
	}
	if open, err := proc.FileDescriptorsLen(); err == nil && uint64(open)+minFreeDescriptors > limits.OpenFiles {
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

// check returns why no task can start, or "".
func (f *fitness) check() string {
	if u, err := space.Of(f.dir); err == nil && noRoom(f.dir, u) != "" {
		return noRoom(f.dir, u)
	}
	if f.losesOutput() {
		return fmt.Sprintf("the disk of %s is too full for the output of tasks", f.dir)
	}
	if pid := int(f.runner.Load()); pid != 0 {
		if why := processProblem(pid); why != "" {
			return why
		}
	}
	if why := f.connectErr.Load(); why != nil {
		return *why
	}
	return ""
}

// noRoom explains why nothing can be written in a directory.
func noRoom(dir string, u space.Usage) string {
	switch {
	case u.ReadOnly:
		return fmt.Sprintf("the file system of %s is read-only", dir)
	case u.Free.Bytes+u.Privileged+u.Held < minFreeBytes:
		return fmt.Sprintf("the disk of %s is full", dir)
	case u.Free.Inodes == 0:
		return fmt.Sprintf("the file system of %s has room for no more files", dir)
	}
	return ""
}

// processProblem returns why a process cannot run or fork, or "".
func processProblem(pid int) string {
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
	for _, dir := range cgroupfs.Dirs(pid) {
		if why := cgroupProblem(dir); why != "" {
			return why
		}
	}
	return ""
}

// cgroupProblem returns why the processes of a control group cannot run or fork, or "".
func cgroupProblem(dir string) string {
	if strings.Contains(cgroupfs.Read(dir, "cgroup.events"), "frozen 1") || cgroupfs.Read(dir, "freezer.state") == "FROZEN" {
		return fmt.Sprintf("the runner process is frozen by its control group %s", dir)
	}
	most, err := strconv.Atoi(cgroupfs.Read(dir, "pids.max"))
	if err != nil {
		return "" // without a limit it says max
	}
	if now, err := strconv.Atoi(cgroupfs.Read(dir, "pids.current")); err == nil && now >= most {
		return fmt.Sprintf("the control group %s has reached its limit of %d processes", dir, most)
	}
	return ""
}
