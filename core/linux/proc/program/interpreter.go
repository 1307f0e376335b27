package program

import (
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"hb/core"
)

// Limits of the kernel.
const (
	headSize        = 256 // bytes of a file that select its interpreter
	maxInterpreters = 4   // nested #! lines
)

// FindInterpreter is Find for the interpreter of the script name. The words are those of the
// script's #! line: a command, and at most one argument.
func FindInterpreter(name string, words []string, dir string, env []string) (Program, *core.Fault) {
	if _, err := search(words[0], dir, env); err == unix.ENOENT {
		return Program{}, missingInterpreter(name, words[0])
	}
	if fault := checkEnvCommand(name, words[0], strings.Join(words[1:], " "), dir, env); fault != nil {
		return Program{}, fault
	}
	return Find(words[0], dir, env)
}

// checkInterpreters follows the #! lines from a file that begins with head, and reports a missing
// interpreter.
func checkInterpreters(name string, head []byte, dir string, env []string) *core.Fault {
	for range maxInterpreters {
		interpreter, arg := parseShebang(head)
		if interpreter == "" {
			break
		}
		file := join(dir, interpreter)
		if _, err := checkExecutable(file); err == unix.ENOENT {
			return missingInterpreter(name, interpreter)
		} else if err != nil {
			return core.Faultf(core.CodeNotExec, "%s: its interpreter %s: %v", name, interpreter, err)
		}
		if fault := checkEnvCommand(name, interpreter, arg, dir, env); fault != nil {
			return fault
		}
		head = readHead(file)
	}
	return nil
}

// checkEnvCommand reports the missing COMMAND of "#!/usr/bin/env COMMAND". Otherwise env would
// exit 127, and the script would count as started.
func checkEnvCommand(name, interpreter, arg, dir string, env []string) *core.Fault {
	if filepath.Base(interpreter) != "env" || arg == "" || arg[0] == '-' || strings.ContainsAny(arg, "= \t") {
		return nil
	}
	if _, err := search(arg, dir, env); err == unix.ENOENT {
		return missingInterpreter(name, arg)
	}
	return nil
}

func missingInterpreter(name, interpreter string) *core.Fault {
	if strings.HasSuffix(interpreter, "\r") {
		return core.Faultf(core.CodeNotFound, "%s: its first line ends as on Windows, so the system looks for an interpreter called %q", name, interpreter)
	}
	return core.Faultf(core.CodeNotFound, "%s: its interpreter %s is missing", name, interpreter)
}

// parseShebang splits a #! line as the kernel does. It returns nothing for a line that may be
// incomplete.
func parseShebang(head []byte) (interpreter, arg string) {
	line, ok := strings.CutPrefix(string(head), "#!")
	end := strings.IndexAny(line, "\n\x00")
	if !ok || end < 0 && len(head) >= headSize {
		return "", ""
	}
	if end >= 0 {
		line = line[:end]
	}
	line = strings.Trim(line, " \t")
	if i := strings.IndexAny(line, " \t"); i >= 0 {
		return line[:i], strings.TrimLeft(line[i:], " \t")
	}
	return line, ""
}

// readHead returns the first bytes of a file, or nil if it cannot be read.
func readHead(file string) []byte {
	fd, err := unix.Open(file, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = unix.Close(fd) }()
	head := make([]byte, headSize)
	n, _ := unix.Read(fd, head)
	return head[:max(n, 0)]
}
