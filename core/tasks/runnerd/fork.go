package runnerd

import (
	"errors"
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
)

// process is a child that runs. It is made and waited for with the kernel's own
// calls: package os would make five more of each.
type process struct {
	pid   int
	watch *os.File // readable when it has ended; nil where the kernel has no such file
	// stuck is set if the wait for it was given up, and closed when it has ended after all.
	stuck chan struct{}
	// helper is connected to the process until it executes the command; nil without process limits.
	helper *os.File
}

// inherited has the settings that a process takes from the thread that forks it.
type inherited struct {
	slack    time.Duration // how late its timers may be
	hasUmask bool
	umask    int
}

// withoutNewPrivileges calls fork on a thread that has no_new_privs. The child ends with this process: its
// parent-death signal comes when the thread that made it ends, and none of this process's
// threads does before, since no goroutine ends while it is bound to one.
func withoutNewPrivileges(fork func()) (err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if unix.Gettid() == os.Getpid() {
		// Orphans become children of the first thread: it forks none itself.
		elsewhere := make(chan struct{})
		go func() {
			defer close(elsewhere)
			err = withoutNewPrivileges(fork)
		}()
		<-elsewhere
		return err
	}
	// What a thread has given up, its children have, too: no program that they
	// execute, sudo say, makes them more than they are.
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	fork()
	return nil
}

// fork starts the process of an attempt, with no_new_privs unless its order allows setuid.
func (a *attempt) fork(path string, argv []string, attr *syscall.ProcAttr) (p *process, err error) {
	t := inherited{a.slack, a.exec.HasUmask && threadsHaveUmask(), int(a.exec.Umask)}
	start := func() {
		// Each step up to here may have waited: for a disk, a mount, or another attempt's fork.
		a.late = a.exec.StartBy != 0 && now() >= core.Instant(a.exec.StartBy)
		if a.late {
			err = syscall.ETIME
			return
		}
		defer a.isolateKeyring()()
		p, err = forkHere(path, argv, attr, t)
	}
	a.oom.gate.Fork(func() {
		if a.exec.AllowSetuid {
			a.clean.do(start)
		} else if threadErr := withoutNewPrivileges(start); threadErr != nil {
			err = threadErr
		}
	})
	return p, err
}

// threadsHaveUmask reports whether a thread can have its own umask. Containers forbid that.
func threadsHaveUmask() bool { return unix.Unshare(unix.CLONE_FS) == nil }

// forkHere forks on the calling thread, to which the goroutine must be locked.
func forkHere(path string, argv []string, attr *syscall.ProcAttr, t inherited) (p *process, err error) {
	linux.SetTimerSlack(t.slack)
	if t.hasUmask {
		err := unix.Unshare(unix.CLONE_FS) // otherwise all threads share the umask
		if err != nil {
			return nil, err
		}
		defer unix.Umask(unix.Umask(t.umask))
	}
	pidfd := -1
	attr.Sys.Pdeathsig, attr.Sys.PidFD = syscall.SIGKILL, &pidfd
	pid, err := syscall.ForkExec(path, argv, attr)
	if err != nil {
		return nil, err
	}
	p = &process{pid: pid}
	if pidfd >= 0 {
		if syscall.SetNonblock(pidfd, true) == nil {
			p.watch = os.NewFile(uintptr(pidfd), "pidfd")
		} else {
			syscall.Close(pidfd)
		}
	}
	return p, nil
}

// await waits until the process has ended, and leaves it unreaped.
func (p *process) await() {
	if p.watch != nil && p.watched() == nil {
		return
	}
	for {
		if err := unix.Waitid(unix.P_PID, p.pid, nil, unix.WEXITED|unix.WNOWAIT, nil); err != unix.EINTR {
			return
		}
	}
}

// awaitOr is await, but gives up when quit is closed.
func (p *process) awaitOr(quit <-chan struct{}) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.await()
	}()
	select {
	case <-ended:
	case <-quit:
		p.stuck = ended
	}
}

// endsWithin waits for that only so long; false: it goes on, or nobody can tell.
func (p *process) endsWithin(d time.Duration) bool {
	if p.watch == nil || p.watch.SetReadDeadline(time.Now().Add(d)) != nil {
		return false
	}
	err := p.watched()
	return p.watch.SetReadDeadline(time.Time{}) == nil && err == nil
}

// watched waits for the end by the file that tells of it.
func (p *process) watched() error {
	raw, err := p.watch.SyscallConn()
	if err != nil {
		return err
	}
	var waitErr error // Linux 5.3 has pidfds, but cannot wait for them
	err = raw.Read(func(fd uintptr) bool {
		var info unix.Siginfo
		for waitErr = unix.EINTR; waitErr == unix.EINTR; {
			waitErr = unix.Waitid(unix.P_PIDFD, int(fd), &info, unix.WEXITED|unix.WNOWAIT|unix.WNOHANG, nil)
		}
		return waitErr != nil || info.Signo != 0
	})
	return errors.Join(err, waitErr)
}

// reap waits for the process and lets its number go.
func (p *process) reap() (status unix.WaitStatus, usage unix.Rusage, err error) {
	if p.watch != nil {
		defer p.watch.Close()
	}
	for {
		if _, err = unix.Wait4(p.pid, &status, 0, &usage); err != unix.EINTR {
			return status, usage, err
		}
	}
}
