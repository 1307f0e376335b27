package demo_test

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"hb/commands/apptest"
)

func TestTheDemoCleansUpAfterAnInterrupt(t *testing.T) {
	t.Parallel()
	apptest.Interruptible(t)
	dir := t.TempDir()
	cmd := exec.Command(apptest.Program(), "demo", "--yes")
	cmd.Args[0] = "hb"
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	// The nodes are running when the demo shows the members.
	r := bufio.NewReader(out)
	for line := ""; !strings.Contains(line, "$ hb members"); {
		if line, err = r.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = r.ReadString('\n')
	}
	_ = cmd.Wait() // the exit code is checked instead
	if code := cmd.ProcessState.ExitCode(); code != 130 {
		t.Errorf("exit code %d, want 130", code)
	}
	checkNothingLeft(t, dir)
}

// checkNothingLeft checks that dir is empty, and that no process has it in its environment.
func checkNothingLeft(t *testing.T, dir string) {
	t.Helper()
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("files are left: %v, %v", files, err)
	}
	lines, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range lines {
		env, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "environ"))
		if bytes.Contains(env, []byte(dir)) {
			text, _ := os.ReadFile(file)
			t.Errorf("a process is left: %q", text)
		}
	}
}

// demoLine matches the lines that belong to the demo.
const demoLine = `^(|(\d\. )?[A-Z\d].*\.|All have ended.*|\$ .*` + // its own sentences, and the commands
	`|(NAME|ID|[a-c]|[\da-v]{26})(  .*)?|\.\.\. and \d+ more|hello from [a-c]` + // their results
	`|    ((called dead|suspected|confirmed) by [a-c].*|\d of 3 voters work: .*|its? .*)` + // the cause of a problem
	`|hb: .* \[[a-z-]+\]|hint: hb status says what to do|hb: waiting.*)$` // the kill, and a slow machine

func TestTheDemoIsTrueAndLeavesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cmd := exec.Command("withtips", cmp.Or(os.Getenv("HB_UNDER_TEST"), "hb"), "demo") // testscript has put both in PATH
	var stderr bytes.Buffer
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		t.Errorf("%v:\n%s\non stderr:\n%s", err, out, &stderr)
	}
	for line := range strings.Lines(string(out)) {
		if !regexp.MustCompile(demoLine).MatchString(strings.TrimSuffix(line, "\n")) {
			t.Errorf("a stray line: %q", line)
		}
	}
	submitted := 12 * (1 + bytes.Count(out, []byte(": twelve more."))) // where the leader was the busiest of all
	for _, words := range []string{"$ hb members", "$ kill -9 ", "hello from ", fmt.Sprintf("All %d succeeded", submitted), "Every step worked."} {
		if !bytes.Contains(out, []byte(words)) {
			t.Errorf("it does not say %q:\n%s", words, out)
		}
	}
	checkNothingLeft(t, dir)
}

func TestADemoNobodyReadsLeavesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cmd := exec.Command(apptest.Program(), "demo", "--yes")
	cmd.Args[0] = "hb"
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := out.Close(); err != nil { // as in hb demo | head -1
		t.Fatal(err)
	}
	_ = cmd.Wait() // the exit code is checked instead
	if code := cmd.ProcessState.ExitCode(); code != 130 {
		t.Errorf("exit code %d, want 130", code)
	}
	checkNothingLeft(t, dir)
}
