package tasks_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hb/commands/apptest"
)

func TestExecRefusesOnlyInputThatWasTypedForIt(t *testing.T) {
	n := startNode(t)
	t.Setenv("HB_SOCKET", n.Socket)
	t.Setenv("HISTFILE", os.DevNull)
	const run = "hb exec -- true"
	for _, shell := range [][]string{{"bash", "--norc"}, {"sh"}} {
		for line, want := range map[string]int{
			run + " <doc.go":                  64,
			"timeout 60 " + run + " <doc.go":  64,
			"(sleep 0.2; echo text) | " + run: 64,
			run:                               0,
			run + " </dev/null":               0,
			"hb exec --stdin -- true <doc.go": 0,
			"hb run -- true <doc.go":          0,
			"while read l; do " + run + "; exit; done <doc.go":   0,
			"seq 2 | while read l; do " + run + " || exit; done": 0,
			"bash -c 'timeout 60 " + run + " <doc.go; exit $?'":  0,
		} {
			t.Run(shell[0]+" "+line, func(t *testing.T) {
				terminal := apptest.OnTerminal(t, 200, 24, exec.Command(shell[0], shell[1:]...))
				terminal.Press("trap 'echo code=$? $((6*7))nd' EXIT; " + line + "; exit\n")
				if got := terminal.Until("42nd"); !strings.Contains(got, fmt.Sprintf("code=%d ", want)) {
					t.Errorf("got %q, want the exit code %d", got, want)
				}
			})
		}
	}
}

func TestAScriptThatBecomesHBIsNotRefused(t *testing.T) {
	t.Setenv("HB_SOCKET", startNode(t).Socket)
	t.Setenv("HISTFILE", os.DevNull)
	for _, shell := range []string{"sh", "bash"} {
		script := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(script, []byte("#!/usr/bin/env "+shell+"\nexec hb exec -- true\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{script, shell + " " + script} {
			terminal := apptest.OnTerminal(t, 200, 24, exec.Command("bash", "--norc"))
			terminal.Press(line + " <doc.go; echo code=$? $((6*7))nd; exit\n")
			if got := terminal.Until("42nd"); !strings.Contains(got, "code=0 ") {
				t.Errorf("%s: got %q, want the exit code 0", shell, got)
			}
		}
	}
}
