package runnerd

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/linux/cgroupfs"
	"hb/core/linux/proc"
	"hb/core/wire"
)

// hangingProgram returns a program that can be looked at but not opened, as on a dead mount whose
// attributes are cached. A write lease does that.
func hangingProgram(t *testing.T) string {
	f, err := os.OpenFile(filepath.Join(t.TempDir(), "program"), os.O_RDONLY|os.O_CREATE, 0o755)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		t.Skipf("SKIPPED: this file system has no leases (%v), so a start that hangs is NOT tested", err)
	}
	return f.Name()
}

func TestAStartThatHangsEndsAndDelaysNoOther(t *testing.T) {
	program, script := hangingProgram(t), filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(script, []byte("#!"+program+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	w := newWorkshop(t)
	w.start(spec{argv: []string{script}})
	w.start(spec{argv: inlineScript("name", "", program, "-e")})
	w.start(shell("exit 7"))
	if r := w.result(); r.Exit != 7 || r.Unstarted {
		t.Errorf("the other: %v", r)
	}
	for range 2 {
		if r := w.result(); !r.Hung() || !strings.Contains(r.Error, "does not answer") {
			t.Errorf("without a time limit: %v", r)
		}
	}
	w.send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: &wire.RunnerExec{Fence: 1, Argv: [][]byte{[]byte(program)}, LimitNanos: int64(time.Second)}}})
	if r := w.result(); !r.TimedOut || !r.Unstarted || r.Cancelled {
		t.Errorf("with one: %v", r)
	}
}

// A process that cgroup v1 has frozen survives SIGKILL, like one that hangs on a dead mount.
func TestAnAttemptEndsAlthoughItsProcessCannotBeKilled(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: a process that survives SIGKILL is NOT tested")
	}
	freezer, err := os.MkdirTemp("/sys/fs/cgroup/freezer", "hb-test")
	if err != nil {
		t.Skipf("SKIPPED: no freezer (%v), so a process that survives SIGKILL is NOT tested", err)
	}
	defer func() { _ = os.Remove(freezer) }()
	w := newWorkshop(t)
	f := w.start(spec{argv: []string{"sleep", "100"}})
	pid := int(w.started().Pid)
	defer proc.AwaitEnd(pid, patience)
	defer func() { _ = cgroupfs.Write(freezer, "freezer.state", "THAWED") }()
	if err := errors.Join(cgroupfs.Write(freezer, "cgroup.procs", strconv.Itoa(pid)), cgroupfs.Write(freezer, "freezer.state", "FROZEN")); err != nil {
		t.Fatal(err)
	}
	w.terminate(f, 0)
	if r := w.result(); !r.Cancelled || !strings.Contains(string(r.StderrTail), "still hangs") {
		t.Error(r)
	}
}
