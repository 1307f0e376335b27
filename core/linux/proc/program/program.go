// Package program finds and executes commands as execvp(3) does, and explains why one cannot run.
// Tasks, hooks, locks and checks all use it, so they have the same fallbacks and messages.
//
// Access is judged for the calling thread: see linux.AsUser. Every message begins with the
// command's name and a colon.
package program

import (
	"bytes"
	"errors"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
)

// defaultPath is searched if the environment has no PATH.
const defaultPath = "/bin:/usr/bin"

// A Program is a command that was found.
type Program struct {
	Name string // as the user wrote it
	Path string // for execve(2), in the command's working directory
	File string // the same file, from this process's working directory
	Text bool   // a shell may run it if the kernel cannot
}

// Find looks up a command that will run in dir with the environment env, and checks its
// interpreter. An empty dir is the current directory.
//
// Find opens the files that execve(2) will read, so on a dead mount it blocks first.
func Find(name, dir string, env []string) (Program, *core.Fault) {
	path, err := search(name, dir, env)
	p := Program{Name: name, Path: path, File: join(dir, path)}
	switch {
	case err == unix.ENOENT:
		return p, core.Faultf(core.CodeNotFound, "%s%s", name, notFound)
	case err == unix.EACCES && mountedNoexec(p.File):
		return p, core.Faultf(core.CodeNotExec, "%s: %v: its file system is mounted with noexec", name, err)
	case err != nil:
		return p, core.Faultf(core.CodeNotExec, "%s: %v", name, err)
	}
	head := readHead(p.File)
	p.Text = bytes.IndexByte(head, 0) < 0
	return p, checkInterpreters(name, head, dir, env)
}

// notFound is the suffix of the error message for a command that does not exist.
const notFound = ": command not found"

// IsNotFound reports whether the message of a fault says that the command itself does not exist.
// A missing interpreter or loader has the same code, but needs another remedy.
func IsNotFound(message string) bool { return strings.HasSuffix(message, notFound) }

// MayNotEnter is part of the error message for a working directory that is closed to the user.
const MayNotEnter = "the task's user may not enter"

// IsClosedDirectory reports whether the message of a fault contains MayNotEnter.
func IsClosedDirectory(message string) bool { return strings.Contains(message, MayNotEnter) }

// Exec calls exec with the program. If that is a script without a #! line, it calls exec again
// with a shell, as cron, xargs and env do.
func (p Program) Exec(argv []string, exec func(path string, argv []string) error) error {
	err := exec(p.Path, argv)
	if errors.Is(err, syscall.ENOEXEC) && p.Text {
		return exec("/bin/sh", append([]string{"/bin/sh", p.Path}, argv[1:]...))
	}
	return err
}

// Fault explains an error of Exec. Its code is core.CodeTaskLost unless the program is at fault.
func (p Program) Fault(err error) *core.Fault {
	errno, _ := errors.AsType[syscall.Errno](err)
	switch errno {
	case syscall.ENOENT:
		if p.Text {
			return core.Faultf(core.CodeNotFound, "%s: %v", p.Name, errno)
		}
		return core.Faultf(core.CodeNotFound, "%s: its loader is missing: perhaps it was built for another system", p.Name)
	case 0, syscall.EAGAIN, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.ETIME:
		return core.Faultf(core.CodeTaskLost, "%s: not started: %v", p.Name, linux.Errno(err))
	}
	return core.Faultf(core.CodeNotExec, "%s: %v", p.Name, errno)
}

// search returns the first executable file of that name on the PATH, or else the first that exists
// and its error. A name with a slash is not searched for.
func search(name, dir string, env []string) (path string, err error) {
	if strings.Contains(name, "/") {
		_, err := checkExecutable(join(dir, name))
		return name, err
	}
	list := defaultPath
	for _, kv := range env {
		if value, ok := strings.CutPrefix(kv, "PATH="); ok {
			list = value
			break
		}
	}
	err = unix.ENOENT
	for entry := range strings.SplitSeq(list, ":") {
		candidate := join(entry, name)
		exists, denied := checkExecutable(join(dir, candidate))
		if denied == nil {
			return candidate, nil
		}
		if exists && path == "" {
			path, err = candidate, denied
		}
	}
	return path, err
}

// checkExecutable returns an errno unless the caller may execute file.
func checkExecutable(file string) (exists bool, err error) {
	var stat unix.Stat_t
	for err = unix.EINTR; err == unix.EINTR; {
		err = unix.Stat(file, &stat)
	}
	switch {
	case err == unix.ENOTDIR:
		return false, unix.ENOENT
	case err != nil:
		return false, err
	case stat.Mode&unix.S_IFMT == unix.S_IFDIR:
		return true, unix.EISDIR
	case stat.Mode&unix.S_IFMT != unix.S_IFREG || stat.Mode&0o111 == 0:
		return true, unix.EACCES
	case unix.Faccessat2(unix.AT_FDCWD, file, unix.X_OK, unix.AT_EACCESS) == unix.EACCES:
		return true, unix.EACCES // before Linux 5.8, execve reports it
	}
	return true, nil
}

// join resolves path against dir. It keeps "..", whose meaning depends on symbolic links.
func join(dir, path string) string {
	if dir == "" || filepath.IsAbs(path) {
		return path
	}
	return strings.TrimSuffix(dir, "/") + "/" + path
}

func mountedNoexec(file string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(file, &stat) == nil && stat.Flags&unix.ST_NOEXEC != 0
}
