package locks

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"hb/commands/call"
	"hb/commands/locks/holdd"
	"hb/commands/render"
	"hb/core"
)

// findProgram finds what is to run, before anybody waits for a lock.
func findProgram(argv []string) (holdd.Program, error) {
	if len(argv) == 0 {
		return holdd.Program{}, nil
	}
	path, err := executable(argv)
	return holdd.Program{Path: path, Args: argv}, err
}

// checkWords returns the arguments of a check: its words, or a shell if one of them is a
// shell's operator.
func checkWords(line string) []string {
	operators := []string{"|", "||", "&", "&&", ";", "<", ">", ">>", "2>", "2>>", "2>&1", ">&2"}
	words := strings.Fields(line)
	if slices.ContainsFunc(words, func(w string) bool { return slices.Contains(operators, w) }) || len(words) > 1 && words[0] == "!" {
		return []string{"/bin/sh", "-c", line}
	}
	return words
}

// executable finds what is to run before anybody waits for it.
func executable(argv []string) (string, error) {
	if argv[0] == "" {
		return "", call.Usagef("the command is an empty word")
	}
	path, err := lookPath(argv[0])
	switch {
	case err == nil || errors.Is(err, exec.ErrDot):
		return path, nil
	case errors.Is(err, syscall.EISDIR):
		return "", core.Faultf(core.CodeNotExec, "%s: is a directory", argv[0])
	case errors.Is(err, fs.ErrPermission):
		return "", core.Faultf(core.CodeNotExec, "%s: cannot be executed", argv[0])
	}
	return "", core.Faultf(core.CodeNotFound, "%s: no such command", argv[0]).WithHint("%s", render.ShellHint(argv))
}

// lookPath finds a program as execvp(3) does, also for a caller who has no PATH.
func lookPath(name string) (path string, err error) {
	if _, has := os.LookupEnv("PATH"); has || strings.Contains(name, "/") {
		return exec.LookPath(name)
	}
	for _, dir := range []string{"/bin/", "/usr/bin/"} {
		if path, err = exec.LookPath(dir + name); err == nil {
			return path, nil
		}
	}
	return "", err
}
