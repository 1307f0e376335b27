package runnerd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/wire"
)

// refusal is why a command did not become a process.
type refusal struct {
	code core.Code
	why  string
}

// find looks a command up as execvp(3) would: a word without a slash on the
// PATH of the environment, any other as it stands, from cwd.
func find(command, cwd string, env []string) (string, *refusal) {
	if strings.Contains(command, "/") {
		at := command
		if !filepath.IsAbs(at) {
			at = filepath.Join(cwd, at)
		}
		return command, unfit(command, at)
	}
	var denied *refusal
	for _, kv := range env {
		path, is := strings.CutPrefix(kv, "PATH=")
		if !is {
			continue
		}
		for _, dir := range filepath.SplitList(path) {
			at := filepath.Join(dir, command)
			if !filepath.IsAbs(dir) {
				at = filepath.Join(cwd, at)
			}
			bad := unfit(command, at)
			if bad == nil {
				return at, nil
			}
			if bad.code == core.CodeNotExec && denied == nil {
				denied = bad
			}
		}
	}
	if denied != nil {
		return "", denied
	}
	return "", &refusal{core.CodeNotFound, fmt.Sprintf("%s: command not found", command)}
}

// unfit says why a file cannot be executed. Most attempts look into several directories, so
// it asks the kernel itself.
func unfit(command, at string) *refusal {
	var info unix.Stat_t
	err := unix.Stat(at, &info)
	for err == unix.EINTR {
		err = unix.Stat(at, &info)
	}
	switch {
	case err == unix.ENOENT || err == unix.ENOTDIR:
		return &refusal{core.CodeNotFound, command + ": command not found"}
	case err != nil:
		return &refusal{core.CodeNotExec, fmt.Sprintf("%s: %v", command, err)}
	case info.Mode&unix.S_IFMT == unix.S_IFDIR:
		return &refusal{core.CodeNotExec, fmt.Sprintf("%s: is a directory", command)}
	case info.Mode&0o111 == 0:
		return &refusal{core.CodeNotExec, fmt.Sprintf("%s: permission denied", command)}
	}
	return nil
}

// command makes a process of the attempt's command, as the leader of a session and
// a process group of its own, with what travels with the task, or nothing, on its
// standard input.
func (a *attempt) command(path string, stdout, stderr int) (*process, *refusal) {
	e, in := a.exec, a.cgroup
	argv, env := texts(e.Argv), texts(e.Env)
	cwd := cmp.Or(e.Cwd, "/")
	if path == self {
		argv = append([]string{"hb"}, argv[1:]...)
	}
	input := uintptr(a.nothing)
	if len(e.Stdin) > 0 || e.Input != "" {
		file, err := inputOf(e)
		if err != nil {
			return nil, &refusal{core.CodeTaskLost, err.Error()}
		}
		defer file.Close()
		input = file.Fd()
	}
	attr := &syscall.ProcAttr{Dir: cwd, Env: env, Files: []uintptr{input, uintptr(stdout), uintptr(stderr)}, Sys: &syscall.SysProcAttr{Setsid: true}}
	if u := e.User; u != nil {
		attr.Sys.Credential = &syscall.Credential{Uid: u.Uid, Gid: u.Gid, Groups: u.Groups}
		if err := shareStreams(e, int(input), stdout, stderr); err != nil {
			return nil, &refusal{core.CodeTaskLost, "cannot give the task's user its standard streams: " + err.Error()}
		}
	}
	command, at := argv[0], path
	if !filepath.IsAbs(at) {
		at = filepath.Join(cwd, at)
	}
	if e.Limits != nil {
		path, argv = in.limited(e.Limits, path, argv)
	}
	in.enter(attr.Sys)
	p, err := a.fork(path, argv, attr)
	if errors.Is(err, syscall.ENOEXEC) && isText(at) {
		path, argv = byShell(path, argv)
		p, err = a.fork(path, argv, attr)
	}
	switch {
	case err != nil && in != nil && !in.exists():
		return nil, &refusal{core.CodeTaskLost, "the cgroup that it was to run in was removed"}
	case errors.Is(err, syscall.EACCES) && barred(cwd, e.User) != "":
		return nil, &refusal{core.CodeTaskLost, fmt.Sprintf("cannot change to %s: the task's user may not enter %s", cwd, barred(cwd, e.User))}
	case err != nil:
		return nil, execRefusal(command, at, err)
	}
	return p, nil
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

// enterable says what is wrong with a directory, if one can see that.
func enterable(dir string) error {
	if dir == "/" {
		return nil
	}
	info, err := os.Stat(dir)
	if err == nil && !info.IsDir() {
		err = syscall.ENOTDIR
	}
	return err
}

// barred is the directory on the way to another that keeps a user, nil for this process's
// own, from entering it; empty: none is known to.
func barred(dir string, u *wire.RunnerUser) string {
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if u == nil {
			if unix.Faccessat(unix.AT_FDCWD, dir, unix.X_OK, unix.AT_EACCESS) != nil {
				return dir
			}
		} else if info, err := os.Stat(dir); err == nil && !mayPass(info, u) {
			return dir
		}
	}
	return ""
}

// mayPass says whether the mode of a directory lets a user through.
func mayPass(dir fs.FileInfo, u *wire.RunnerUser) bool {
	of, is := dir.Sys().(*syscall.Stat_t)
	switch {
	case !is || u.Uid == 0:
		return true
	case of.Uid == u.Uid:
		return dir.Mode()&0o100 != 0
	case of.Gid == u.Gid || slices.Contains(u.Groups, of.Gid):
		return dir.Mode()&0o010 != 0
	}
	return dir.Mode()&0o001 != 0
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
