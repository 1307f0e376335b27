package runnerd

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core/wire"
)

// This file has what a command of hb exec gets in the place of a login session.

// homeMark, as the directory of a command or a script, stands for RunnerExec.Home.
const homeMark = "~"

// resolveHome replaces homeMark. Like sshd, it falls back on / if the user cannot enter the home directory.
func (a *attempt) resolveHome(c *command) {
	if c.dir != homeMark {
		return
	}
	c.dir = "/"
	_ = a.asUser(func() { // the lookup that follows reports the error
		err := enter(a.exec.Home)
		switch {
		case err == nil:
			c.dir = a.exec.Home
		case err == unix.ENOENT && os.Geteuid() != 0: // the user of such a node often has none
		default:
			c.warning = fmt.Sprintf("cannot change to the home directory %s (%v), so the command ran in /", a.exec.Home, err)
		}
	})
	c.setPWD()
}

// discardRest lets processes that still have the pipe write to it for as long as they live. Without a
// reader, a server would die of SIGPIPE at its next line. The reader is a process, to outlive this one.
func (o *outlet) discardRest() {
	state := []unix.PollFd{{Fd: int32(o.fd)}}
	_, _ = unix.Poll(state, 0) // after an error, the reader finds out
	if state[0].Revents&unix.POLLHUP != 0 {
		return
	}
	fd, err := unix.FcntlInt(uintptr(o.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return
	}
	_ = unix.SetNonblock(fd, false) // it cannot fail for an open pipe
	pipe := os.NewFile(uintptr(fd), "output")
	cat := exec.Command("/bin/cat")
	cat.Stdin, cat.Env, cat.SysProcAttr = pipe, []string{}, &syscall.SysProcAttr{Setsid: true}
	o.a.clean.do(func() { err = cat.Start() }) // a child of the first thread would count as an orphan
	go func() {
		if err != nil {
			_, _ = io.Copy(io.Discard, pipe)
		}
		_ = pipe.Close()
		_ = cat.Wait()
	}()
}

// raiseHardLimits raises the hard limits of a helper as far as the attempt's need. The helper lacks the
// right to do so, and sets the rest itself.
func (a *attempt) raiseHardLimits(pid int) {
	for _, l := range a.exec.Rlimits {
		var own unix.Rlimit
		err := unix.Getrlimit(int(l.Resource), &own)
		if err == nil && l.Hard > own.Max {
			err = unix.Prlimit(pid, int(l.Resource), &unix.Rlimit{Cur: own.Cur, Max: l.Hard}, nil)
		}
		if err != nil && l.Soft > own.Max {
			a.exec.Warning = fmt.Sprintf("a limit of limits.conf stayed at %d: %v", own.Max, err)
		}
	}
}

// formatRlimits returns limits as one argument for the helper.
func formatRlimits(limits []*wire.RunnerRlimit) string {
	var words []string
	for _, l := range limits {
		words = append(words, fmt.Sprintf("%d:%d:%d", l.Resource, l.Soft, l.Hard))
	}
	return strings.Join(words, " ")
}

// setRlimits sets the limits that formatRlimits has written, as far as the hard limits allow.
func setRlimits(argument string) error {
	for word := range strings.FieldsSeq(argument) {
		var resource int
		var want, have syscall.Rlimit
		_, err := fmt.Sscanf(word, "%d:%d:%d", &resource, &want.Cur, &want.Max)
		if err != nil {
			return syscall.EINVAL
		}
		err = syscall.Getrlimit(resource, &have)
		if err != nil {
			return err
		}
		err = syscall.Setrlimit(resource, &syscall.Rlimit{Cur: min(want.Cur, have.Max), Max: min(want.Max, have.Max)})
		if err != nil {
			return err
		}
	}
	return nil
}
