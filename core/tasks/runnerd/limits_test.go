package runnerd

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// as is an attempt with a user and limits; it gives the result.
func (w *workshop) as(user *wire.RunnerUser, limits *wire.RunnerLimits, argv ...string) *wire.Result {
	w.t.Helper()
	w.fence += 1 << 20
	e := &wire.RunnerExec{
		Fence: uint64(w.fence), User: user, Limits: limits,
		Env: [][]byte{[]byte("PATH=/usr/local/bin:/usr/bin:/bin"), []byte(runnerlink.FenceVariable(w.fence)), []byte(runnerlink.NodeVariable(someNode))},
	}
	for _, word := range argv {
		e.Argv = append(e.Argv, []byte(word))
	}
	w.send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: e}})
	return w.result()
}

func TestNoAttemptGainsPrivileges(t *testing.T) {
	w := newWorkshop(t)
	if r := w.as(nil, nil, "sh", "-c", "grep NoNewPrivs /proc/self/status"); string(r.StdoutTail) != "NoNewPrivs:\t1\n" {
		t.Errorf("%q, %v", r.StdoutTail, r)
	}
}

func TestALimitedScriptNeedsNoFirstLineEither(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bare")
	if err := os.WriteFile(path, []byte("ulimit -n; exit $1\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if r := newWorkshop(t).as(nil, &wire.RunnerLimits{Files: 64}, path, "5"); r.Exit != 5 || string(r.StdoutTail) != "64\n" {
		t.Errorf("%v", r)
	}
}

func TestADirectoryThatTheUserMayNotEnterIsNamed(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root can run tasks as others, which is NOT tested in this run; run this as root, too")
	}
	dir := t.TempDir()
	if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o711), os.Chmod(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	w := newWorkshop(t)
	w.send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: &wire.RunnerExec{
		Fence: 1 << 20, User: &wire.RunnerUser{Uid: 54331, Gid: 54321}, Cwd: dir, Argv: [][]byte{[]byte("/bin/true")},
	}}})
	if r := w.result(); r.Exit != 125 || r.Error != "cannot change to "+dir+": the task's user may not enter "+dir {
		t.Errorf("%v", r)
	}
}

func TestAnAttemptRunsAsItsUserAndNobodyElse(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root can run tasks as others, which is NOT tested in this run; run this as root, too")
	}
	w := newWorkshop(t)
	user := &wire.RunnerUser{Uid: 54331, Gid: 54321, Groups: []uint32{54321, 54322}}
	for _, limits := range []*wire.RunnerLimits{nil, {Files: 64}} {
		r := w.as(user, limits, "sh", "-c", "grep -E '^(Uid|Gid|Groups|CapEff|CapPrm|CapAmb|NoNewPrivs)' /proc/self/status | tr -s '\\t ' ' '; ulimit -n")
		want := "Uid: 54331 54331 54331 54331\nGid: 54321 54321 54321 54321\nGroups: 54321 54322 \nCapPrm: 0000000000000000\nCapEff: 0000000000000000\nCapAmb: 0000000000000000\nNoNewPrivs: 1\n"
		if got := string(r.StdoutTail); !strings.HasPrefix(got, want) || limits != nil && !strings.HasSuffix(got, "\n64\n") {
			t.Errorf("%v:\n%swanted\n%s%v", limits, got, want, r)
		}
	}
	if r := w.as(user, nil, "cat", "/etc/shadow"); r.Exit != 1 || !strings.Contains(string(r.StderrTail), "ermission denied") {
		t.Errorf("reading what is root's: %v", r)
	}
}

func TestAProcessIsLimitedBeforeItIsTheCommand(t *testing.T) {
	w := newWorkshop(t)
	limits := &wire.RunnerLimits{MemoryBytes: 1 << 30, Files: 33, CpuPercent: 50}
	r := w.as(nil, limits, "sh", "-c", `ulimit -Hn; ulimit -Sn; ulimit -Hv; echo "$@"`, "sh", "a b", "")
	if got := string(r.StdoutTail); got != "33\n33\nunlimited\na b \n" {
		t.Errorf("%q, %v", got, r)
	}
	for name, c := range map[string]struct {
		argv []string
		exit core.Code
	}{
		"a command that is not there": {[]string{"/no/such/command"}, core.CodeNotFound},
		"one that is none":            {[]string{"/etc/passwd"}, core.CodeNotExec},
	} {
		if r := w.as(nil, limits, c.argv...); core.Code(r.Exit) != c.exit {
			t.Errorf("%s: %v, want %d", name, r, c.exit)
		}
	}
}

func TestALimitedCommandThatCannotStartIsUnstarted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "foreign")
	if err := os.WriteFile(path, []byte("\x00\x01"), 0o755); err != nil {
		t.Fatal(err)
	}
	w := newWorkshop(t)
	for _, limits := range []*wire.RunnerLimits{nil, {Files: 64}} {
		if r := w.as(nil, limits, path); r.Exit != 126 || !r.Unstarted || r.Error != path+": exec format error" {
			t.Errorf("with limits %v: %v", limits, r)
		}
	}
}

// offFirst does something in another thread than the process's first.
func offFirst(do func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		if unix.Gettid() == os.Getpid() {
			offFirst(do)
			return
		}
		do()
	}()
	<-done
}

func TestTasksAreAsPunctualAsTheyAreToldWhateverThreadMakesThem(t *testing.T) {
	offFirst(func() {
		defer linux.SetTimerSlack(linux.TimerSlack())
		linux.SetTimerSlack(time.Millisecond)
		r, w, err := os.Pipe()
		if err != nil {
			t.Error(err)
			return
		}
		defer r.Close()
		p, err := (&attempt{exec: &wire.RunnerExec{}, surroundings: &surroundings{slack: 70 * time.Microsecond}}).fork("/bin/cat", []string{"cat", "/proc/self/timerslack_ns"}, &syscall.ProcAttr{
			Files: []uintptr{0, w.Fd(), 2}, Sys: &syscall.SysProcAttr{},
		})
		w.Close()
		if err != nil {
			t.Error(err)
			return
		}
		if got, err := io.ReadAll(r); err != nil || string(got) != "70000\n" {
			t.Errorf("its timers are %q ns late, %v", got, err)
		}
		if _, _, err := p.reap(); err != nil {
			t.Error(err)
		}
	})
}
