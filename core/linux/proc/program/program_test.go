package program

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// env(1) calls execvp(3), and so has the right exit code for each case.
func TestCommandsFareAsUnderEnv(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a/shadowed": "exit 1", "b/shadowed": "exit 2", "a/plain": "exit 3", "b/bare": "exit 4", "here": "exit 5",
		"b/crlf": "#!/bin/sh\r\nexit 6\r\n", "b/crlf-env": "#!/usr/bin/env sh\r\n", "b/orphan": "#!/no/such\n",
		"b/orphan-env": "#! /usr/bin/env no-such\n", "b/nested": "#!b/orphan\n", "b/split": "#!/usr/bin/env -S sh -e\nexit 7",
		"b/empty-line": "#!\nexit 8", "b/denied": "#!a/plain\n",
	} {
		path, mode := filepath.Join(dir, name), os.FileMode(0o755)
		if name[0] == 'a' {
			mode = 0o644
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), mode)); err != nil {
			t.Fatal(err)
		}
	}
	env := []string{"PATH=a:" + dir + "/b::/bin:/usr/bin"}
	for name, message := range map[string]string{
		"shadowed": "", "bare": "", "here": "", "b/../here": "", "split": "", "empty-line": "",
		"plain": "permission denied", "./a": "is a directory", "absent": "not found", "no/../here": "not found",
		"crlf": "Windows", "crlf-env": "Windows", "orphan": "/no/such is missing", "nested": "/no/such is missing",
		"orphan-env": "no-such is missing", "denied": "permission denied",
	} {
		var code int
		run := func(path string, argv []string) error {
			cmd := &exec.Cmd{Path: path, Args: argv, Dir: dir, Env: env}
			err := cmd.Run()
			code = cmd.ProcessState.ExitCode()
			return err
		}
		_ = run("/usr/bin/env", []string{"env", name})
		want, said := code, ""
		if p, fault := Find(name, dir, env); fault != nil {
			code, said = int(fault.Code), fault.Message
		} else {
			_ = p.Exec([]string{name}, run)
		}
		if code != want || !strings.Contains(said, message) {
			t.Errorf("%s: exit %d, %q; want %d, %q", name, code, said, want, message)
		}
	}
}

func FuzzShebang(f *testing.F) {
	f.Add("#! /usr/bin/env \tpython3 -u \r\nrest")
	f.Fuzz(func(t *testing.T, head string) {
		interpreter, arg := parseShebang([]byte(head))
		line, _, _ := strings.Cut(head, "\n")
		if strings.ContainsAny(interpreter, " \t\x00") || !strings.Contains(line, interpreter) || !strings.Contains(line, arg) {
			t.Errorf("parseShebang(%q) = %q, %q", head, interpreter, arg)
		}
	})
}
