package tasks_test

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hb/commands/apptest"
)

// enterInputs starts a node for the variable HB_SOCKET, and changes to a directory with input for hb.
func enterInputs(t *testing.T) {
	t.Setenv("HB_SOCKET", startNode(t).Socket)
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"data":     "one\ntwo\n",
		"empty":    "",
		"by-exec":  "#!/bin/sh\nexec hb run -- echo ran\n",
		"by-child": "#!/bin/sh\nhb run -- echo ran\nexit $?\n",
		"each":     "#!/bin/sh\nwhile read line; do \"$@\" || exit; done\n",
		"commands": "hb run -- echo ran\nhb run -- echo ran\n",
		"Makefile": "all:\n\t@hb run -- echo ran\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// An inputCase is a script whose tasks print "ran". If none is to run, hb must refuse.
type inputCase struct {
	script string
	runs   int
}

// check runs the script in a shell.
func (c inputCase) check(t *testing.T, shell string) {
	t.Helper()
	argv := strings.Fields(shell)
	if _, err := exec.LookPath(argv[0]); err != nil {
		t.Skipf("SKIPPED: %s is not installed, so its input is NOT tested", argv[0])
	}
	path := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(path, []byte(c.script+"\nexit\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], append(argv[1:], path)...)
	cmd.WaitDelay = time.Second
	out, _ := cmd.CombinedOutput()
	want := 0
	if c.runs == 0 {
		want = 64
	}
	code := cmd.ProcessState.ExitCode()
	if runs := strings.Count(string(out), "ran\n"); code != want || runs != c.runs {
		t.Errorf("%.200s: got exit %d and %d runs, want %d and %d: %s", c.script, code, runs, want, c.runs, out)
	}
	hasHints := strings.Contains(string(out), "add --stdin\nhint: to run the command without it, add </dev/null")
	if c.runs == 0 && !hasHints {
		t.Errorf("%.200s: got %q, want both hints", c.script, out)
	}
}

func TestInputForTheTaskIsRefusedAndOtherInputIsNot(t *testing.T) {
	enterInputs(t)
	const run = "hb run -- echo ran"
	cases := []inputCase{
		{run + " <data", 0},
		{"hb exec -- echo ran <data", 0},
		{"hb submit -- echo ran <data", 0},
		{"hb schedule add job @daily -- echo ran <data", 0},
		{"./by-child <data", 0},
		{"cat data | " + run, 0},
		{"yes | ./by-exec", 0},
		{"cat data | timeout 60 env A=1 nice " + run, 0},
		{"cat data | timeout 60 ./by-exec", 0},
		{"cat data | hb lock key -- " + run, 0},
		{run + " <<END\ntext\nEND", 0},
		{"hb run \\\n\t-- echo ran <<END\n$HOME\n" + strings.Repeat("long\n", 20000) + "END", 0},
		{"while read l; do echo $l | " + run + " || exit; done <data", 0},

		{run + " </dev/null", 1},
		{run + " <empty", 1},
		{"true | " + run, 1},
		{"hb run --stdin -- echo ran <data", 1},
		{"cat data | hb run --each - -- sh -c 'echo ran'", 2},
		{"hb run --each /dev/stdin -- sh -c 'echo ran' <data", 2},
		{"echo 'echo ran' | hb run --script -", 1},
		{"while read l; do " + run + " || exit; done <data", 2},
		{"while read l; do " + run + " || exit; done <<END\none\ntwo\nEND", 2},
		{"cat data | while read l; do " + run + " || exit; done", 2},
		{"cat data | while read l; do timeout 60 hb lock key -- " + run + " | cat; done", 2},
		{"cat data | ./each " + run, 2},
		{"cat data | xargs -I{} " + run, 2},
		{"yes | ./by-child", 1},
		{"bash <commands", 2},
		{"sh <commands", 2},
		{"cat commands | bash", 2},
		{"cat commands | sh", 2},
	}
	shells := []string{"bash", "dash"}
	if !testing.Short() {
		shells = append(shells, "zsh -f", "busybox ash")
	}
	for _, shell := range shells {
		t.Run(shell, func(t *testing.T) {
			for _, c := range cases {
				c.check(t, shell)
			}
		})
	}
}

func TestInputThatOnlySomeShellsAndProgramsGive(t *testing.T) {
	enterInputs(t)
	const run = "hb run -- echo ran"
	for _, c := range []struct {
		needs, shell string
		inputCase
	}{
		{"bash", "bash", inputCase{run + " <<<text", 0}},
		{"bash", "bash", inputCase{run + " < <(cat data)", 0}},
		{"bash", "bash", inputCase{"while read l; do " + run + " || exit; done < <(cat data)", 2}},
		{"bash", "bash", inputCase{"while read l; do " + run + " || exit; done <<<$'one\\ntwo'", 2}},
		{"fish", "fish -N", inputCase{"cat data | " + run, 0}},
		{"fish", "fish -N", inputCase{"cat data | while read l; " + run + "; end", 2}},
		{"make", "sh", inputCase{"yes | make -s", 1}},
		{"strace", "sh", inputCase{"cat data | strace -o /dev/null -e trace=none " + run, 0}},
	} {
		t.Run(c.needs, func(t *testing.T) {
			if _, err := exec.LookPath(c.needs); err != nil {
				t.Skipf("SKIPPED: %s is not installed, so its input is NOT tested", c.needs)
			}
			c.check(t, c.shell)
		})
	}
}

func TestASlowWriterIsAwaitedForALimitedTime(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: slow writers are NOT tested in this run")
	}
	enterInputs(t)
	for _, c := range []inputCase{
		{"(sleep 2; echo text) | hb run -- echo ran", 0},
		{"sleep 2 | hb run -- echo ran", 1},
		{"mkfifo end; cat end | { trap ': >end' EXIT; hb run -- echo ran; }", 1},
	} {
		c.check(t, "bash")
	}
	cmd := exec.Command("hb", "run", "--", "echo", "ran")
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 64 {
		t.Errorf("with a pipe that never ends: got exit %d, want 64: %s", cmd.ProcessState.ExitCode(), out)
	}
}

func TestUnderAnotherUserALoopIsToldFromAPipeline(t *testing.T) {
	if _, err := exec.LookPath("setpriv"); err != nil || os.Getuid() != 0 {
		t.Skip("SKIPPED: it needs root and setpriv, so input under another user's shell is NOT tested")
	}
	enterInputs(t)
	// Without this capability, root cannot see the descriptors of a process that has it, as under sudo -u.
	const run = "setpriv --bounding-set -sys_ptrace timeout 60 hb run -- echo ran"
	for _, c := range []inputCase{
		{"cat data | " + run, 0},
		{run + " <data", 0},
		{"cat data | while read l; do " + run + " || exit; done", 2},
		{"while read l; do " + run + " || exit; done <data", 2},
		{"printf '%s\\n' '" + run + "' '" + run + "' | bash", 2},
	} {
		c.check(t, "bash")
	}
}

// underSSHD starts hb run with a pipe as its input, below a process that is called sshd and does not have that pipe.
func underSSHD(t *testing.T, line string) (*exec.Cmd, io.WriteCloser, *os.File) {
	t.Helper()
	input, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	output, printer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(writer.Close(), output.Close()) })
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", `(exec hb run -- sh -c "$0" <&3); exit $?`, line)
	cmd.Args[0] = "sshd: root@notty"
	cmd.ExtraFiles = []*os.File{input}
	cmd.Stdout = printer
	if err := errors.Join(cmd.Start(), input.Close(), printer.Close()); err != nil {
		t.Fatal(err)
	}
	return cmd, writer, output
}

func TestASilentSessionRunsTheTaskAndOneWithDataFails(t *testing.T) {
	enterInputs(t)
	for _, c := range []struct {
		early, late string
		want        int
	}{{"", "", 0}, {"", "\n", 0}, {"text", "", 64}, {"", "text", 65}} {
		gate := filepath.Join(t.TempDir(), "gate")
		cmd, input, output := underSSHD(t, "echo ran; until [ -e "+gate+" ]; do sleep 0.05; done")
		_, err := io.WriteString(input, c.early)
		n, _ := output.Read(make([]byte, 1)) // it returns when the task runs, or hb has ended
		if c.late != "" {
			_, err = io.WriteString(input, c.late)
		}
		if err := errors.Join(err, os.WriteFile(gate, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait()
		ran := n > 0
		if got := cmd.ProcessState.ExitCode(); got != c.want || ran != (c.want != 64) {
			t.Errorf("with %q before the start and %q after it: got exit %d and a run: %t, want exit %d", c.early, c.late, got, ran, c.want)
		}
	}
}

func TestAShellThatWouldNeedATerminalIsRefused(t *testing.T) {
	enterInputs(t)
	for line, want := range map[string]string{
		"hb exec -- bash":            "there is no terminal for bash",
		"hb run -- sudo -i":          "there is no terminal for sudo -i",
		"hb exec -- bash -c true":    "code=0",
		"hb exec -- bash </dev/null": "code=0",
	} {
		terminal := apptest.OnTerminal(t, 200, 24, exec.Command("sh", "-c", line+"; echo code=$? done"))
		got := terminal.Until(" done")
		if !strings.Contains(got, want) || want != "code=0" && !strings.Contains(got, "code=64") {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
