package runnerd

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux/proc"
	"hb/core/linux/proc/program"
	"hb/core/wire"
)

// A command is what an attempt executes.
type command struct {
	program   program.Program
	argv, env []string
	dir       string
	script    *script // nil without --script
	warning   string  // for its error output
}

// setPWD sets that variable to the command's directory, as a shell would.
func (c *command) setPWD() {
	isPWD := func(kv string) bool { return strings.HasPrefix(kv, "PWD=") }
	c.env = append(slices.DeleteFunc(c.env, isPWD), "PWD="+c.dir)
}

// startFault returns the fault for a start that has failed because of this machine.
func startFault(format string, args ...any) *core.Fault {
	return core.Faultf(core.CodeTaskLost, format, args...)
}

// execute starts a command as the leader of a new session.
func (a *attempt) execute(c *command, stdout, stderr int) (*process, *core.Fault) {
	e, input := a.exec, uintptr(a.nothing)
	if len(e.Stdin) > 0 || e.Input != "" {
		file, err := inputOf(e)
		if err != nil {
			return nil, startFault("%v", err)
		}
		defer file.Close()
		input = file.Fd()
		a.stdin = proc.Descriptor(os.Getpid(), int(input))
	}
	attr := &syscall.ProcAttr{Dir: c.dir, Env: c.env, Files: []uintptr{input, uintptr(stdout), uintptr(stderr)}, Sys: &syscall.SysProcAttr{Setsid: true}}
	if c.script != nil {
		attr.Files = append(attr.Files, c.script.file.Fd())
	}
	if u := e.User; u != nil {
		attr.Sys.Credential = &syscall.Credential{Uid: u.Uid, Gid: u.Gid, Groups: u.Groups}
		if err := shareStreams(e, int(input), stdout, stderr); err != nil {
			return nil, startFault("cannot give the task's user its standard streams: %v", err)
		}
	}
	a.cgroup.Enter(attr.Sys)
	p, err := a.forkLimited(c, attr)
	switch {
	case err == nil:
		return p, nil
	case a.cgroup != nil && !a.cgroup.Exists():
		return nil, startFault("the cgroup that it was to run in was removed")
	}
	return nil, c.program.Fault(err)
}

// shareStreams lets the user of an attempt open its standard streams by name. Opening
// /dev/stdout or /dev/fd/1 checks the owner and mode of the pipe or file again.
func shareStreams(e *wire.RunnerExec, stdin, stdout, stderr int) error {
	pipes := []int{stdout, stderr}
	switch {
	case e.Input != "":
		// Tasks of other users may read the same file. Only root can enter its directory.
		if err := unix.Fchmod(stdin, 0o644); err != nil {
			return err
		}
	case len(e.Stdin) > 0:
		pipes = append(pipes, stdin)
	}
	for _, fd := range pipes {
		if err := unix.Fchown(fd, int(e.User.Uid), int(e.User.Gid)); err != nil {
			return err
		}
	}
	return nil
}

func texts(list [][]byte) []string {
	out := make([]string, len(list))
	for i, b := range list {
		out[i] = string(b)
	}
	return out
}

// inputOf is what a task reads. What travels with a task is smaller than a pipe
// holds, so nobody has to stay and feed it; more is in a file.
func inputOf(e *wire.RunnerExec) (*os.File, error) {
	if e.Input != "" {
		file, err := os.Open(e.Input)
		if err != nil {
			return nil, fmt.Errorf("the file with its standard input is gone: %w", err)
		}
		return file, nil
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	if err = w.SetWriteDeadline(time.Now().Add(time.Second)); err == nil {
		_, err = w.Write(e.Stdin)
	}
	if err != nil {
		r.Close()
		return nil, fmt.Errorf("its standard input does not fit into a pipe: %w", err)
	}
	return r, nil
}
