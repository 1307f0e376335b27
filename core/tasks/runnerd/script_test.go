package runnerd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hb/core/wire"
)

func inlineScript(name, text string, interpreter ...string) []string {
	return slices.Concat([]string{"/bin/sh", "-c", inlineLauncher, name, text}, interpreter, []string{"/dev/fd/3"})
}

func TestAScriptIsAPrivateFileWhileItRuns(t *testing.T) {
	const text = `cmp "$0" /dev/fd/3; test -O "$0"; stat -c %a "${0%/*}"; ls -A "${0%/*}"; printf %s "${0%/*}" >&2`
	users := []*wire.RunnerUser{nil}
	if os.Geteuid() == 0 {
		users = append(users, &wire.RunnerUser{Uid: 54331, Gid: 54321}) // who cannot reach the data directory
	}
	w := newWorkshop(t)
	defer removeScripts(w.dir)
	for _, user := range users {
		for _, c := range []struct {
			argv []string
			name string
		}{
			{inlineScript("my job.sh", text, "/bin/sh", "-e"), "my job.sh"},
			{inlineScript("../../up", text, "sh", "-e"), "up"},
			{inlineScript("..", text, "sh", "-e"), "script"},
			{[]string{"/bin/sh", "-c", firstLauncher, text, "/bin/sh", "-e", "/dev/fd/3"}, "script"},
		} {
			r := w.as(user, nil, c.argv...)
			if r.Exit != 0 || string(r.StdoutTail) != "500\n"+c.name+"\n" {
				t.Errorf("%q as %v: %v", c.argv[3], user, r)
			}
			if _, err := os.Stat(string(r.StderrTail)); err == nil {
				t.Errorf("%s is left", r.StderrTail)
			}
		}
	}
}

func TestAScriptWithoutItsInterpreterIsUnstarted(t *testing.T) {
	w := newWorkshop(t)
	for _, line := range []string{"/no/such-thing", "/usr/bin/env no-such-thing"} {
		r := w.as(nil, nil, inlineScript("job", "", strings.Fields(line)...)...)
		if !r.Unstarted || r.Exit != 127 || !strings.HasSuffix(r.Error, "such-thing is missing") {
			t.Errorf("%s: %v", line, r)
		}
	}
}

func TestALauncherTakesNoFileFromElsewhere(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := newWorkshop(t).as(nil, nil, "/bin/sh", "-c", fileLauncher, "job", file, "/", "cat", "/dev/fd/3")
	if _, err := os.Stat(file); err != nil || !r.Unstarted {
		t.Error(r, err)
	}
}

func TestOnlyTheOutputNamesACommandFromAList(t *testing.T) {
	w := newWorkshop(t)
	w.send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: &wire.RunnerExec{Fence: 1 << 20, Argv: [][]byte{[]byte("private")}, PublicName: "{}"}}})
	if r := w.result(); r.Error != "{}: command not found" || string(r.StderrTail) != "hb: private: command not found\n" {
		t.Error(r)
	}
}

func TestAScriptIsNotBelowADirectoryThatAllMayWrite(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root is sure to have a private directory, so the place of scripts is NOT tested in this run")
	}
	const text = `d=$0; while d=${d%/*}; [ "$d" ]; do find "$d" -maxdepth 0 -perm -o+w; done`
	w := newWorkshop(t) // below the temporary directory
	defer removeScripts(w.dir)
	if r := w.as(nil, nil, inlineScript("job", text, "sh", "-e")...); r.Exit != 0 || len(r.StdoutTail) > 0 {
		t.Errorf("got %v, want no such directory", r)
	}
}
