package proc

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
)

// markVariable is in the environment of a command of Start. By it the owner finds
// the command's descendants if there is no cgroup and the watchdog was killed.
const markVariable = "HB_TREE"

// A Command describes a process for Start. It inherits the descriptors that this
// process has inherited, and ignores the signals that this process ignores.
type Command struct {
	Path      string
	Args, Env []string
	// Stdio are the descriptors of its standard input, output and error.
	Stdio [3]int
	// OwnGroup gives it a process group of its own. Otherwise it stays in the
	// caller's, and gets the signals of the caller's terminal.
	OwnGroup bool
	// Service sends the signals of IsReload to the command alone, and not to its group. With
	// DaemonsUntil, it also lets a background job count as a daemon.
	Service bool
	// Deadline is when the watchdog kills the tree; 0: never.
	Deadline core.Instant
	// DaemonsUntil, unless 0, makes the whole tree end with the command. But if the command exits with
	// status 0 before this instant, the daemons that it leaves replace it. A daemon can be replaced in the
	// same way.
	DaemonsUntil core.Instant
	// KeepOpen, if not nil, is inherited by the command, and stays open until the
	// tree is gone.
	KeepOpen syscall.Conn

	noCgroup bool // for tests
}

// A Watchdog is the owner's handle of a watchdog process.
type Watchdog struct {
	channel channel
	pid     int
	command int  // the process ID of the command of Start
	tree    Tree // for the owner's use, if the watchdog is killed
}

// Start starts a command under a watchdog. If the command cannot be executed, the
// error is a syscall.Errno. The caller must call Wait.
func Start(c Command) (*Watchdog, error) {
	name := "hb-tree-" + strings.ToLower(rand.Text()[:12])
	s := setup{Path: c.Path, Args: c.Args, OwnGroup: c.OwnGroup, Service: c.Service, Deadline: c.Deadline, Ignored: ignoredSignals(os.Getpid())}
	s.DaemonsUntil = c.DaemonsUntil
	s.Env = slices.DeleteFunc(slices.Clone(c.Env), func(v string) bool { return strings.HasPrefix(v, markVariable+"=") })
	s.Env = append(s.Env, markVariable+"="+name)
	kept := noFD
	if c.KeepOpen != nil {
		if kept = duplicate(c.KeepOpen); kept != noFD {
			defer closeFD(kept)
		}
	}
	if !c.noCgroup {
		s.Tree.Cgroup = newCgroup(name)
	}
	w, err := spawn(s, inherit(c.Stdio, kept), false)
	if err != nil {
		s.Tree.Cgroup.Remove()
		return nil, err
	}
	w.tree = Tree{Cgroup: s.Tree.Cgroup, Env: s.Env[len(s.Env)-1:]}
	m, err := w.channel.receive()
	if err == nil && m.op == opStarted {
		w.command = int(m.arg)
		return w, nil
	}
	if w.Wait(func(Report) {}); err == nil && m.op == opFailed {
		return nil, syscall.Errno(m.arg)
	}
	return nil, errors.New("the watchdog ended before it started the command")
}

// Guard starts a watchdog that kills a tree when the caller dies or the deadline
// passes. The caller starts the processes itself, and must call Dismiss.
func Guard(t Tree, deadline core.Instant) (*Watchdog, error) {
	null, err := unix.Open(os.DevNull, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("open", err)
	}
	defer closeFD(null)
	return spawn(setup{Tree: t, Deadline: deadline}, []uintptr{uintptr(null), uintptr(null), uintptr(null)}, true)
}

// spawn starts a watchdog process with files, and sends it its setup.
func spawn(s setup, files []uintptr, setsid bool) (*Watchdog, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("no socket for the watchdog: %v", err)
	}
	defer closeFD(pair[1])
	w := &Watchdog{}
	if w.channel, err = newChannel(pair[0]); err != nil {
		return nil, fmt.Errorf("no socket for the watchdog: %v", err)
	}
	if err = w.sendSetup(s); err == nil {
		at := max(pair[1], len(files))
		for inherited(at) {
			at++
		}
		attr := &syscall.ProcAttr{Env: os.Environ(), Files: withFile(files, at, pair[1]), Sys: &syscall.SysProcAttr{Setsid: setsid}}
		w.pid, err = syscall.ForkExec("/proc/self/exe", []string{"hb", Word, strconv.Itoa(at)}, attr)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot start the watchdog: %v", errors.Join(err, w.channel.Close()))
	}
	return w, nil
}

// sendSetup sends s in a pipe, since arguments can be longer than a packet.
func (w *Watchdog) sendSetup(s setup) error {
	r, pipe, err := os.Pipe()
	if err != nil {
		return err
	}
	sent := w.channel.send(message{op: opSetup, fd: int(r.Fd())})
	if err := r.Close(); err != nil || !sent {
		return errors.Join(io.ErrClosedPipe, pipe.Close())
	}
	go func() {
		// A watchdog that gets no complete setup exits, which its owner notices.
		_ = errors.Join(s.write(pipe), pipe.Close())
	}()
	return nil
}

// inherit returns the files of a watchdog: stdio, and kept under its own number.
func inherit(stdio [3]int, kept int) []uintptr {
	files := []uintptr{uintptr(stdio[0]), uintptr(stdio[1]), uintptr(stdio[2])}
	if kept == noFD {
		return files
	}
	return withFile(files, kept, kept)
}

// withFile extends the files of a new process so that fd gets the number at.
// Inherited descriptors below that keep their numbers.
func withFile(files []uintptr, at, fd int) []uintptr {
	for i := len(files); i < at; i++ {
		if inherited(i) {
			files = append(files, uintptr(i))
		} else {
			files = append(files, ^uintptr(0))
		}
	}
	return append(files, uintptr(fd))
}

// inherited reports whether a descriptor is open and survives exec.
func inherited(fd int) bool {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC == 0
}

// duplicate returns a copy of a connection's descriptor, or noFD if it is closed.
func duplicate(conn syscall.Conn) (copied int) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return noFD
	}
	if raw.Control(func(fd uintptr) { copied, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 3) }) != nil || err != nil {
		return noFD
	}
	return copied
}

// ignoredSignals returns the signals that a process ignores.
func ignoredSignals(pid int) (ignored []syscall.Signal) {
	status, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	if err != nil {
		return nil
	}
	_, rest, _ := strings.Cut(string(status), "\nSigIgn:\t")
	word, _, _ := strings.Cut(rest, "\n")
	set, err := strconv.ParseUint(word, 16, 64)
	for sig := syscall.Signal(1); err == nil && sig < 32; sig++ {
		if set&(1<<(sig-1)) != 0 {
			ignored = append(ignored, sig)
		}
	}
	return ignored
}

// Pid returns the process ID of the watchdog.
func (w *Watchdog) Pid() int { return w.pid }

// SetDeadline moves the instant at which the watchdog kills the tree; 0: never.
func (w *Watchdog) SetDeadline(at core.Instant) { w.channel.tell(opDeadline, int64(at)) }

// SetSession adds the members of a session to a guarded tree.
func (w *Watchdog) SetSession(session int) { w.channel.tell(opSession, int64(session)) }

// KeepOpen has the watchdog keep a connection open until the tree is gone.
func (w *Watchdog) KeepOpen(conn syscall.Conn) {
	if fd := duplicate(conn); fd != noFD {
		w.channel.send(message{op: opKeepOpen, fd: fd})
		closeFD(fd)
	}
}

// Signal sends a signal to the command and its process group. After SIGTERM, the
// rest of the tree ends when the command does.
func (w *Watchdog) Signal(sig syscall.Signal) { w.urge(opSignal, int64(sig)) }

// Interrupted reports that the terminal has sent the command SIGINT or SIGQUIT.
func (w *Watchdog) Interrupted() { w.channel.tell(opInterrupt, 0) }

// Kill kills the tree.
func (w *Watchdog) Kill() { w.urge(opKill, 0) }

// Suspend has the watchdog freeze the tree at the deadline instead of killing it,
// and reports whether the command is still stopped.
func (w *Watchdog) Suspend() bool {
	w.channel.tell(opSuspend, 0)
	s, ok := StatOf(w.command)
	return ok && s.State == 'T'
}

// StopOwner asks the watchdog to stop this process, as a shell expects when the command has been
// stopped. If the command is running again by then, the watchdog continues this process at once.
//
// This process cannot safely stop itself. The shell's SIGCONT could arrive after the process has
// checked the command's state, but before its own SIGSTOP, and the process would stay stopped.
func (w *Watchdog) StopOwner() { w.urge(opStopOwner, int64(os.Getpid())) }

// Continue undoes Suspend, and lets the tree run.
func (w *Watchdog) Continue() { w.urge(opContinue, 0) }

// urge sends a message, and wakes the watchdog in case it is stopped. Wait closes the
// channel before it reaps the watchdog, so the process ID is still the watchdog's.
func (w *Watchdog) urge(o op, arg int64) {
	if w.channel.send(message{o, arg, noFD}) {
		send(w.pid, unix.SIGCONT)
	}
}

// Dismiss ends the watchdog of Guard, and reports whether it has killed the tree.
func (w *Watchdog) Dismiss() (expired bool) {
	w.urge(opDismiss, 0)
	for {
		m, err := w.channel.receive()
		if err != nil {
			w.reap()
			return expired
		}
		expired = expired || m.op == opExpired
	}
}

// A Report is news of a command that has not ended yet.
type Report struct {
	Stopped bool // the terminal has stopped it
	Stuck   int  // unless 0, a process that cannot be killed
	// Daemonized says that it has exited, and that its daemons have taken its place.
	Daemonized bool
}

// A Result is how a command has ended.
type Result struct {
	// Status is that of the command, or of the last daemon that has taken its place.
	Status syscall.WaitStatus
	// Cleared counts the processes that the command left, and that were killed. Left counts those that run on.
	Cleared, Left int
	// Unguarded says that the watchdog was killed, and the tree with it.
	Unguarded bool
}

// Wait waits until the command and all that must end with it are gone, and passes
// reports on meanwhile.
//
// If the command ends by itself, only its process group ends with it: it may have
// started a daemon on purpose. If it was told to end, or has DaemonsUntil, the whole
// tree ends.
func (w *Watchdog) Wait(report func(Report)) (r Result) {
	defer w.reap()
	for {
		m, err := w.channel.receive()
		switch {
		case err != nil:
			for left := w.tree.Kill(stuckAfter); len(left) > 0; left = w.tree.Kill(time.Hour) {
				report(Report{Stuck: left[0]})
			}
			w.tree.Cgroup.Remove()
			return Result{Status: syscall.WaitStatus(unix.SIGKILL), Unguarded: true}
		case m.op == opStopped:
			report(Report{Stopped: true})
		case m.op == opStuck:
			report(Report{Stuck: int(m.arg)})
		case m.op == opDaemonized:
			report(Report{Daemonized: true})
		case m.op == opLeft:
			r.Left = int(m.arg)
		case m.op == opCleared:
			r.Cleared = int(m.arg)
		case m.op == opExited:
			r.Status = syscall.WaitStatus(m.arg)
			return r
		}
	}
}

func (w *Watchdog) reap() {
	_ = w.channel.Close() // nothing is left to send
	for {
		if _, err := unix.Wait4(w.pid, nil, 0, nil); !errors.Is(err, unix.EINTR) {
			return
		}
	}
}
