package runnerd

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
)

// beginningOf is the first piece of a file, as long as the kernel looks at for what
// runs it; none of one that cannot be read.
func beginningOf(file string) []byte {
	var room [256]byte
	b, err := readShort(file, room[:])
	if err != nil {
		return nil
	}
	return b
}

// isText says whether a file that the kernel cannot execute may be a script.
func isText(file string) bool { return bytes.IndexByte(beginningOf(file), 0) < 0 }

// byShell is how a script without #! runs, as execvp(3) has it, and with that cron,
// xargs and env.
func byShell(path string, argv []string) (string, []string) {
	return "/bin/sh", append([]string{"/bin/sh", path}, argv[1:]...)
}

// execRefusal sorts the errors of fork and exec by whose fault they are; at is where
// the command was found.
func execRefusal(command, at string, err error) *refusal {
	why := fmt.Sprintf("%s: %v", command, linux.Errno(err))
	switch {
	case errors.Is(err, syscall.ENOENT):
		return &refusal{core.CodeNotFound, command + ": " + lacking(at)}
	case errors.Is(err, syscall.EACCES) && mountedNoexec(at):
		why += ": its file system is mounted with noexec"
	case errors.Is(err, syscall.EAGAIN), errors.Is(err, syscall.ENOMEM), errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return &refusal{core.CodeTaskLost, why}
	}
	return &refusal{core.CodeNotExec, why}
}

// mountedNoexec reports whether the file system of a file forbids executing it.
func mountedNoexec(file string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(file, &stat) == nil && stat.Flags&unix.ST_NOEXEC != 0
}

// lacking says what a file lacks that is there, and of which the kernel says that it
// is not.
func lacking(file string) string {
	first, _, _ := strings.Cut(string(beginningOf(file)), "\n")
	line, isScript := strings.CutPrefix(first, "#!")
	interpreter := strings.Fields(line)
	switch {
	case !isScript || len(interpreter) == 0:
		return "its loader is missing: perhaps it was built for another system"
	case strings.HasSuffix(line, "\r"):
		return fmt.Sprintf("its first line ends as on Windows, so the system looks for an interpreter called %q", strings.TrimLeft(line, " \t"))
	}
	return fmt.Sprintf("its interpreter %s is missing", interpreter[0])
}
