package tasks_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"hb/commands/apptest"
)

// typeLine types a line at the prompt of a shell, and checks its exit code. It returns the screen.
func typeLine(t *testing.T, shell, line string, want int) string {
	t.Helper()
	argv := strings.Fields(shell)
	if _, err := exec.LookPath(argv[0]); err != nil {
		t.Skipf("SKIPPED: %s is not installed, so its prompt is NOT tested", argv[0])
	}
	terminal := apptest.OnTerminal(t, 200, 24, exec.Command(argv[0], argv[1:]...))
	terminal.Press("trap 'echo code=$? $((6*7))nd' EXIT; " + line + "; exit\n")
	got := terminal.Until("42nd")
	if !strings.Contains(got, fmt.Sprintf("code=%d ", want)) {
		t.Errorf("%s: got %q, want the exit code %d", line, got, want)
	}
	return got
}

// enterScripts starts a node, and changes to a directory with scripts that call hb exec. It returns the hb
// exec command line of the scripts, which needs no variables.
func enterScripts(t *testing.T) string {
	hb, err := exec.LookPath("hb")
	if err != nil {
		t.Fatal(err)
	}
	run := hb + " --socket " + startNode(t).Socket + " exec -- true"
	t.Setenv("HISTFILE", os.DevNull)
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"data":    "one\ntwo",
		"by-sh":   "#!/bin/sh\nexec " + run,
		"by-bash": "#!/usr/bin/env bash\nexec " + run,
		"by-sudo": "#!/bin/sh\nexec sudo " + run,
		"plain":   run,
		"piped":   "yes | " + run,
		"limited": "yes | timeout 60 " + run,
	} {
		if err := os.WriteFile(name, []byte(text+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return run
}

func TestExecRefusesOnlyInputThatWasTypedForIt(t *testing.T) {
	run := enterScripts(t)
	for _, shell := range []string{"bash --norc", "zsh -f", "dash"} {
		t.Run(shell, func(t *testing.T) {
			if shell != "dash" {
				typeLine(t, shell, run+" <data", 64)
				typeLine(t, shell, "(sleep 0.2; echo text) | "+run, 64)
			}
			for _, line := range []string{
				run,
				run + " </dev/null",
				strings.Replace(run, " exec ", " exec --stdin ", 1) + " <data",
				strings.Replace(run, " exec ", " run ", 1) + " <data",
				"while read l; do " + run + "; exit; done <data",
				"seq 2 | while read l; do " + run + " || exit; done",
			} {
				typeLine(t, shell, line, 0)
			}
		})
	}
}

func TestScriptsAndWrappersOnlyGetAWarning(t *testing.T) {
	run := enterScripts(t)
	for _, shell := range []string{"bash --norc", "zsh -f", "dash"} {
		t.Run(shell, func(t *testing.T) {
			lines := []string{
				"./by-sh <data", "./by-bash <data", "sh by-sh <data", "bash by-bash <data",
				"yes | timeout 60 ./by-sh", "yes | nice ./by-sh", "yes | env A=1 ./by-bash",
				"./piped", "./limited", ". ./limited", ". ./plain <data", "yes | . ./plain",
				"timeout 60 " + run + " <data", "nice " + run + " <data",
				"bash -c 'timeout 60 " + run + " <data; exit $?'",
			}
			if shell != "bash --norc" { // see sourcesScript
				lines = append(lines, ". ./piped")
			}
			for _, line := range lines {
				if got := typeLine(t, shell, line, 0); !strings.Contains(got, "does not get the data") {
					t.Errorf("%s: got %q, want a warning", line, got)
				}
			}
		})
	}
}

func TestSudoIsRefusedOnlyIfItWasTypedWithHB(t *testing.T) {
	if os.Getuid() != 0 || exec.Command("sudo", "-n", "true").Run() != nil {
		t.Skip("SKIPPED: it needs root and sudo, so sudo hb exec is NOT tested")
	}
	run := enterScripts(t)
	typeLine(t, "bash --norc", "sudo "+run+" <data", 64)
	typeLine(t, "bash --norc", "yes | sudo "+run, 64)
	for _, line := range []string{"sudo ./by-sh", "sudo nice ./by-sh", "./by-sudo", "timeout --foreground 60 sudo " + run} {
		typeLine(t, "bash --norc", line+" <data", 0)
	}
}
