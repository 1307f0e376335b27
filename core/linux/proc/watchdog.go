package proc

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
)

// Word is the first argument that makes a program a watchdog. The program must
// then call Main with the other arguments.
const Word = "watchdog"

// Name is the process name of a watchdog, as ps shows it.
const Name = "hb-watchdog"

const (
	// leaveTime is how long the rest of a command's group may take to end by itself, except for
	// filters. It is also the time that the owner has to report a ^C, which reaches the command first.
	leaveTime = 200 * time.Millisecond
	// graceTime is how long the rest of a tree may take to end after SIGTERM.
	graceTime = 2 * time.Second
	// stuckAfter is when a process that survives SIGKILL is reported.
	stuckAfter = 2 * time.Second
	// pollEvery is how often the watchdog looks for processes that are about to end.
	pollEvery = 10 * time.Millisecond
)

// watchdog is the state of a watchdog process.
type watchdog struct {
	setup
	owner    channel
	messages chan message // closed when the owner is gone
	signals  chan os.Signal
	timer    Timer
	tether   tether
	kept     int

	child
	daemons   daemons
	suspended bool
	sameStop  bool  // the command has not run since opSuspend
	frozen    []int // the processes that were stopped at the deadline
}

// child is the state of the command.
type child struct {
	pid, group  int
	exited      bool
	status      syscall.WaitStatus
	terminated  bool // its group was sent SIGTERM
	interrupted bool // it was sent a signal that asks a program to end
	wholeTree   bool // the whole tree ends with it
	leftovers   leftovers
	clearBy     time.Time // when what it has left is killed
}

// Main runs a watchdog process and returns its exit code.
func Main(args []string) int {
	runtime.LockOSThread() // Pdeathsig belongs to the thread that forks
	w, err := newWatchdog(args)
	if err != nil {
		fmt.Fprintf(os.Stderr, "hb: watchdog: %v; hb starts this process by itself\n", err)
		return int(core.CodeUsage)
	}
	if w.Path != "" {
		if err := w.start(); err != nil {
			errno := syscall.EINVAL
			errors.As(err, &errno)
			w.owner.tell(opFailed, int64(errno))
			return 0
		}
		w.owner.tell(opStarted, int64(w.pid))
	}
	go w.listen()
	w.watch()
	if w.Path != "" {
		if !w.reap() {
			w.owner.tell(opLeft, int64(len(w.Tree.Pids())))
		}
		w.Tree.Cgroup.dissolve()
		if w.tether.tie(0) != nil {
			return int(core.CodeInternal)
		}
		w.owner.tell(opExited, int64(w.status))
	}
	return 0
}

func newWatchdog(args []string) (*watchdog, error) {
	if len(args) != 1 {
		return nil, errors.New("one argument is needed")
	}
	fd, err := strconv.Atoi(args[0])
	if err != nil {
		return nil, err
	}
	w := &watchdog{messages: make(chan message), signals: make(chan os.Signal, 16), timer: Timer{Signal: unix.SIGCONT}, kept: noFD}
	if w.owner, err = newChannel(fd); err != nil {
		return nil, err
	}
	m, err := w.owner.receive()
	if err != nil {
		return nil, err
	}
	pipe := os.NewFile(uintptr(m.fd), "setup")
	if err := errors.Join(w.setup.read(pipe), pipe.Close()); err != nil {
		return nil, err
	}
	// Signals that would end the watchdog are caught, not ignored: the command would
	// inherit that.
	for _, sig := range append(Relayed(), unix.SIGCHLD, unix.SIGCONT, unix.SIGPIPE, unix.SIGTSTP, unix.SIGTTIN, unix.SIGTTOU) {
		signal.Notify(w.signals, sig)
	}
	for _, sig := range w.Ignored {
		if sig != unix.SIGCHLD && sig != unix.SIGCONT {
			signal.Ignore(sig)
		}
	}
	_ = os.WriteFile("/proc/self/comm", []byte(Name), 0) // only for ps, and against killall hb
	w.setDeadline(w.Deadline)
	return w, nil
}

// start starts the command, and then leaves the owner's session: what happens to the
// owner's job must not happen to the watchdog.
func (w *watchdog) start() (err error) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return err
	}
	if w.tether, err = newTether(); err != nil {
		return err
	}
	if w.Deadline != 0 && now() >= w.Deadline {
		return syscall.ETIME
	}
	w.Tree.Parent, w.group = os.Getpid(), syscall.Getpgrp()
	if w.pid, err = w.fork(); err != nil {
		return err
	}
	target := w.pid
	if w.OwnGroup {
		w.group, target = w.pid, -w.pid
	}
	_, err = unix.Setsid()
	if err := errors.Join(err, w.tether.tie(target)); err != nil {
		w.kill()
		return err
	}
	return nil
}

// fork executes the command, in the cgroup if the kernel allows that.
func (w *watchdog) fork() (int, error) {
	attr := func() *syscall.ProcAttr {
		return &syscall.ProcAttr{Env: w.Env, Files: []uintptr{0, 1, 2}, Sys: &syscall.SysProcAttr{Setpgid: w.OwnGroup, Pdeathsig: unix.SIGKILL}}
	}
	if dir, err := unix.Open(string(w.Tree.Cgroup), unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err == nil {
		defer closeFD(dir)
		a := attr()
		a.Sys.UseCgroupFD, a.Sys.CgroupFD = true, dir
		if pid, err := syscall.ForkExec(w.Path, w.Args, a); err == nil {
			return pid, nil
		}
	}
	return syscall.ForkExec(w.Path, w.Args, attr())
}

func (w *watchdog) listen() {
	defer close(w.messages)
	for {
		m, err := w.owner.receive()
		if err != nil {
			return
		}
		w.messages <- m
	}
}

// watch returns when the tree needs no watchdog any more.
func (w *watchdog) watch() {
	for {
		childless := w.reap()
		if len(w.daemons.pids) > 0 { // otherwise clear looks for them, once they have had time to leave the group
			w.followDaemons()
		}
		if w.hasEnded() && (childless || w.clear()) {
			return
		}
		var wake <-chan time.Time
		switch left := w.Deadline.Sub(now()); {
		case w.Deadline == 0:
		case left > 0:
			wake = time.After(left)
		case w.suspended:
			w.freeze()
		default:
			w.owner.tell(opExpired, 0)
			w.kill()
			return
		}
		if w.hasEnded() {
			wake = time.After(pollEvery)
		}
		select {
		case m, ok := <-w.messages:
			if !ok || m.op == opKill {
				w.kill()
				return
			}
			if m.op == opDismiss {
				return
			}
			w.obey(m)
		case sig := <-w.signals:
			if sig := sig.(syscall.Signal); w.Path != "" && slices.Contains(Relayed(), sig) {
				w.obey(message{op: opSignal, arg: int64(sig)}) // the sender has found the command's parent
			}
		case <-wake:
		}
	}
}

func (w *watchdog) obey(m message) {
	switch m.op {
	case opDeadline:
		w.setDeadline(core.Instant(m.arg))
	case opSession:
		w.Tree.Session = int(m.arg)
	case opKeepOpen:
		if w.kept != noFD {
			closeFD(w.kept)
		}
		w.kept = m.fd
	case opSignal:
		sig := w.daemons.stopSignal(syscall.Signal(m.arg))
		if w.Service && IsReload(sig) {
			for _, pid := range w.mainPids() {
				send(pid, sig)
			}
			return
		}
		w.terminated = w.terminated || sig == unix.SIGTERM
		w.interrupted = w.interrupted || asksToEnd(sig)
		w.signalGroup(sig)
	case opInterrupt:
		w.interrupted = true
		if len(w.daemons.pids) > 0 { // the terminal does not reach them
			w.obey(message{op: opSignal, arg: int64(unix.SIGTERM)})
		}
	case opSuspend:
		w.reap()
		w.suspended = true
		w.sameStop = true
	case opStopOwner:
		w.stopOwner(int(m.arg))
	case opContinue:
		w.suspended = false
		w.Tree.Cgroup.write("cgroup.freeze", "0")
		for _, pid := range w.frozen {
			send(pid, unix.SIGCONT)
		}
		w.frozen = nil
		// If fg has continued the command already, another SIGCONT could undo the next ^Z.
		w.reap()
		if w.sameStop {
			w.signalGroup(unix.SIGCONT)
		}
	}
}

// stopOwner stops the owner, and continues it at once if the command is not stopped. It checks the
// command's state second, so that it cannot miss a SIGCONT from the shell.
func (w *watchdog) stopOwner(pid int) {
	if os.Getppid() != pid { // the owner has died
		return
	}
	send(pid, unix.SIGSTOP)
	if s, ok := StatOf(w.pid); w.exited || !ok || s.State != 'T' {
		send(pid, unix.SIGCONT)
	}
}

func (w *watchdog) setDeadline(at core.Instant) {
	w.Deadline = at
	// Without the kernel's timer the watchdog has its own, which fails only if it is
	// stopped. Its owner finds the same lack, and tells the user.
	_ = w.timer.Set(at)
}

func (w *watchdog) signalGroup(sig syscall.Signal) {
	if w.OwnGroup && !w.exited {
		send(-w.group, sig)
		return
	}
	for _, pid := range w.members() {
		send(pid, sig)
	}
}

// members returns the processes of the tree that are in the group of the command or of its daemons.
func (w *watchdog) members() []int {
	return slices.DeleteFunc(w.Tree.Pids(), func(pid int) bool { return !w.inGroup(pid) })
}

func (w *watchdog) inGroup(pid int) bool {
	s, ok := StatOf(pid)
	if !ok {
		return false
	}
	return s.Group == w.group || w.daemons.hasGroup(s.Group) || slices.Contains(w.daemons.pids, pid)
}

// reap collects the children that have ended, and reports whether none is left.
func (w *watchdog) reap() (childless bool) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG|syscall.WUNTRACED|syscall.WCONTINUED, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil || pid == 0:
			return err != nil
		case !slices.Contains(w.mainPids(), pid):
		case status.Continued():
			w.sameStop = false
		case !status.Stopped():
			w.mainExited(pid, status)
		default:
			w.sameStop = false
			if status.StopSignal() != unix.SIGSTOP {
				w.owner.tell(opStopped, 0)
			}
		}
	}
}

// clear ends what a command has left behind, and reports whether that is done.
func (w *watchdog) clear() bool {
	if w.clearBy.IsZero() {
		w.clearBy = time.Now().Add(leaveTime)
	}
	if !w.wholeTree && w.wasEnded() {
		w.wholeTree, w.clearBy = true, time.Now().Add(graceTime)
		for _, pid := range w.Tree.Pids() {
			if !w.terminated || !w.inGroup(pid) {
				send(pid, unix.SIGTERM)
			}
		}
	}
	switch {
	case !w.wholeTree && !w.clearGroup():
		return false
	case !w.wholeTree && !w.isService():
		return true
	case w.wholeTree && time.Now().Before(w.clearBy):
		return false
	}
	w.kill()
	return true
}

// wasEnded reports whether the command was told to end, or died of a signal. Its exit
// code does not count: a script that handles a signal may exit with any.
func (w *watchdog) wasEnded() bool { return w.interrupted || w.status.Signaled() }

// Relayed returns the signals that a command gets when they are sent to its owner or its watchdog.
func Relayed() []syscall.Signal {
	return []syscall.Signal{
		unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGUSR1, unix.SIGUSR2, unix.SIGABRT, unix.SIGALRM, unix.SIGPWR, unix.SIGWINCH,
	}
}

// IsReload reports whether servers take a signal as a request to reload, to reopen their logs or
// to replace their workers.
func IsReload(sig syscall.Signal) bool {
	return sig == unix.SIGHUP || sig == unix.SIGUSR1 || sig == unix.SIGUSR2 || sig == unix.SIGWINCH
}

func asksToEnd(sig syscall.Signal) bool {
	return sig == unix.SIGTERM || sig == unix.SIGINT || sig == unix.SIGHUP || sig == unix.SIGQUIT
}

// kill kills the tree, and returns when it is gone.
func (w *watchdog) kill() {
	if w.OwnGroup && !w.exited {
		send(-w.group, unix.SIGKILL) // sooner than a scan of /proc
	}
	if w.Path != "" {
		w.Tree.Cgroup.Kill() // orphans come to the watchdog, so none is lost
	}
	for limit := stuckAfter; ; limit = time.Hour {
		left := w.Tree.Kill(limit)
		if len(left) > 0 {
			w.owner.tell(opStuck, int64(left[0]))
		} else if w.reap() {
			return
		}
		time.Sleep(time.Millisecond) // a child may be dying still
	}
}

// freeze keeps a suspended tree from running. It is called again and again, since a
// shell's fg continues processes that are not in a cgroup.
func (w *watchdog) freeze() {
	w.Tree.Cgroup.write("cgroup.freeze", "1")
	if s, ok := StatOf(w.pid); w.frozen != nil && ok && s.State == 'T' {
		return
	}
	w.frozen = append(w.frozen[:0:0], w.pid)
	for found := true; found; {
		found = false
		for _, pid := range w.Tree.Pids() {
			if send(pid, unix.SIGSTOP); !slices.Contains(w.frozen, pid) {
				w.frozen, found = append(w.frozen, pid), true
			}
		}
	}
}

func now() core.Instant { return core.Instant(linux.BootClock()) }
