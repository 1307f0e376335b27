package commands

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/proc"
)

// childGroup is a running command, with what it has started in its process group.
//
// Where there is a terminal that group is hb's own, as under flock(1): ^C, ^\ and ^Z
// reach the command by the terminal, and a pager behind a pipe, which is in the group,
// too, can read its keys. Elsewhere the command has a group to itself: what else is in
// hb's, a script say, has no part in what the two send each other.
type childGroup struct {
	pid, group int
	tether     tether        // by which it dies with hb
	stops      chan struct{} // the terminal has stopped it (^Z)
	ended      chan error    // its exit code, once
}

// done gives the exit code; of none, never.
func (c *childGroup) done() <-chan error {
	if c == nil {
		return nil
	}
	return c.ended
}

// stopped says when the terminal has stopped it; of none, never.
func (c *childGroup) stopped() <-chan struct{} {
	if c == nil {
		return nil
	}
	return c.stops
}

// isStopped reports whether the command is stopped now.
func (c *childGroup) isStopped() bool {
	p, err := procfs.NewProc(c.pid)
	if err != nil {
		return false
	}
	s, err := p.Stat()
	return err == nil && s.State == "T"
}

// startGroup starts a command with hb's own standard streams, and files behind them, that
// dies when hb does, and with it its group, if that is not hb's own.
func startGroup(path string, argv, env []string, files ...*os.File) (*childGroup, error) {
	defer func() {
		for _, f := range files {
			f.Close()
		}
	}()
	// What the command leaves behind becomes a child of hb, and is found.
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return nil, core.Faultf(core.CodeTaskLost, "the kernel does not give orphans to hb: %v", err)
	}
	cmd := &exec.Cmd{Path: path, Args: argv, Env: env, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: !hasTerminal(), Pdeathsig: syscall.SIGKILL}
	cmd.ExtraFiles = files
	tether, err := newTether()
	if err != nil {
		return nil, core.Faultf(core.CodeTaskLost, "%v", err)
	}
	started := make(chan error)
	c := &childGroup{group: syscall.Getpgrp(), tether: tether, stops: make(chan struct{}, 1), ended: make(chan error, 1)}
	go func() {
		runtime.LockOSThread() // Pdeathsig is of the thread that starts it
		err := cmd.Start()
		if err == nil {
			c.pid = cmd.Process.Pid
			whom := c.pid
			if cmd.SysProcAttr.Setpgid {
				c.group = c.pid
				whom = -c.group
			}
			tether.tie(whom)
		}
		started <- err
		if err == nil {
			c.ended <- c.wait()
		}
	}()
	if err := <-started; err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil, core.Faultf(core.CodeNotFound, "%s: %v", argv[0], errors.Unwrap(err))
		}
		return nil, core.Faultf(core.CodeNotExec, "%s: %v", argv[0], errors.Unwrap(err))
	}
	return c, nil
}

// hasTerminal says whether this process has a terminal whose keys may send it signals.
func hasTerminal() bool {
	fd, err := unix.Open("/dev/tty", unix.O_RDONLY|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err == nil {
		unix.Close(fd)
	}
	return err == nil
}

// foreground says whether the terminal's keys send signals to this process.
func foreground() bool {
	fd, err := unix.Open("/dev/tty", unix.O_RDONLY|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	return err == nil && group == syscall.Getpgrp()
}

// wait gives the exit code of the command, and reaps what loses its parent meanwhile.
func (c *childGroup) wait() error {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return core.Faultf(core.CodeTaskLost, "waiting for the command: %v", err)
		case pid != c.pid:
		case status.Stopped():
			if slices.Contains([]syscall.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU}, status.StopSignal()) {
				c.stops <- struct{}{}
			}
		case status.Signaled() && status.Signal() == syscall.SIGINT:
			return byInterrupt
		case status.Signaled():
			return exit(128 + int(status.Signal()))
		case status.ExitStatus() != 0:
			return exit(status.ExitStatus())
		default:
			return nil
		}
	}
}

// signal sends a signal to the command and what it has started in its group.
func (c *childGroup) signal(sig syscall.Signal) {
	if c.group == c.pid {
		syscall.Kill(-c.pid, sig)
		return
	}
	for _, pid := range c.members() {
		syscall.Kill(pid, sig)
	}
}

// kill ends the command, what it has started in its group, and all that runs below it,
// whatever group that is in: the processes of PostgreSQL, for one, each have their own.
func (c *childGroup) kill() {
	below := descendants(c.pid) // before they lose their parents
	c.signal(syscall.SIGKILL)
	for _, s := range below {
		syscall.Kill(s.PID, syscall.SIGKILL)
	}
}

// members are the living processes of the command in its group.
func (c *childGroup) members() (pids []int) {
	for _, s := range descendants(os.Getpid()) {
		if s.PGRP == c.group && s.State != "Z" {
			pids = append(pids, s.PID)
		}
	}
	return pids
}

// descendants are the children of a process, their children, and so on.
func descendants(pid int) (below []procfs.ProcStat) {
	all, err := procfs.AllProcs()
	if err != nil {
		return nil
	}
	children := map[int][]procfs.ProcStat{}
	for _, p := range all {
		if s, err := p.Stat(); err == nil {
			children[s.PPID] = append(children[s.PPID], s)
		}
	}
	below = children[pid]
	for i := 0; i < len(below); i++ {
		below = append(below, children[below[i].PID]...)
	}
	return below
}

// What a command leaves behind may still have leaveTime to end by itself: bash does not
// wait for the tee of `exec > >(tee log)`.
const leaveTime = 200 * time.Millisecond

// clear ends what a command that has ended has left in its group, and gives how many
// processes that were.
func (c *childGroup) clear() (ended int) {
	defer c.tether.close()
	if _, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); errors.Is(err, syscall.ECHILD) {
		return 0 // hb has no children any more, nor orphans
	}
	patience := time.Now().Add(leaveTime)
	for _, pid := range c.members() {
		proc.AwaitEnd(pid, max(0, time.Until(patience)))
	}
	for range 10 { // they may fork meanwhile
		left := c.members()
		for _, pid := range left {
			syscall.Kill(pid, syscall.SIGKILL)
		}
		for _, pid := range left {
			proc.AwaitEnd(pid, time.Second)
		}
		if ended += len(left); len(left) == 0 {
			break
		}
	}
	return ended
}
