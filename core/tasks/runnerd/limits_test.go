package runnerd

import (
	"errors"
	"fmt"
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
	"hb/core/wire"
)

// as is an attempt with a user and limits; it gives the result.
func (w *workshop) as(user *wire.RunnerUser, limits *wire.RunnerLimits, argv ...string) *wire.Result {
	w.t.Helper()
	w.fence += 1 << 20
	e := &wire.RunnerExec{
		Fence: uint64(w.fence), User: user, Limits: limits,
		Env: [][]byte{[]byte("PATH=/usr/local/bin:/usr/bin:/bin"), []byte(FenceVariable(w.fence)), []byte(NodeVariable(someNode))},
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

// TestACgroupLimitsAllOfAnAttempt uses a directory in the place of a cgroup, for
// few machines that tests run on have controllers to give away.
func TestACgroupLimitsAllOfAnAttempt(t *testing.T) {
	path := t.TempDir()
	for _, file := range []string{"memory.max", "pids.max", "cpu.max"} {
		if err := os.WriteFile(filepath.Join(path, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	dir, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	g := &cgroup{dir: dir}
	files, processes := g.setLimits(&wire.RunnerLimits{MemoryBytes: 64 << 20, Processes: 7, CpuPercent: 150}, false)
	if files != 0 || processes != 0 || !g.narrow || !g.capped {
		t.Errorf("left to the helper: %d files, %d processes; %+v", files, processes, g)
	}
	for file, want := range map[string]string{"memory.max": "67108864", "pids.max": "7", "cpu.max": "150000 100000"} {
		if got, err := os.ReadFile(filepath.Join(path, file)); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", file, got, err)
		}
	}
	if err := os.Remove(filepath.Join(path, "memory.max")); err != nil {
		t.Fatal(err)
	}
	if files, processes = g.setLimits(&wire.RunnerLimits{MemoryBytes: 64 << 20, Processes: 7, Files: 9}, false); files != 9 || processes != 0 {
		t.Errorf("without a memory controller, the helper limits %d files and %d processes", files, processes)
	}
	if err := os.Remove(filepath.Join(path, "pids.max")); err != nil {
		t.Fatal(err)
	}
	if files, processes = g.setLimits(&wire.RunnerLimits{Processes: 7, Files: 9}, false); files != 9 || processes != 7 {
		t.Errorf("without a pids controller, the helper limits %d files and %d processes", files, processes)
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

func TestWhatDoesNotBindIsNamed(t *testing.T) {
	for able, want := range map[string]string{
		"cpuset cpu io memory hugetlb pids": "",
		"hugetlb":                           "cpu memory processes",
		"memory pids":                       "cpu",
	} {
		if got := strings.Join(without(strings.Fields(able)), " "); got != want {
			t.Errorf("with %s, %q do not bind, want %q", able, got, want)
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

func TestARunnerProcessIsAsPunctualAsTheFirstThread(t *testing.T) {
	want, err := os.ReadFile("/proc/self/timerslack_ns")
	if os.IsPermission(err) {
		t.Skip("SKIPPED: only CAP_SYS_NICE shows the slack of another thread: that tasks get it is NOT tested in this run")
	} else if err != nil {
		t.Fatal(err)
	}
	slack := func() (ns int) {
		if ns, err = unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil {
			t.Error(err)
		}
		return ns
	}
	hidden := false
	offFirst(func() {
		usual := slack()
		defer unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(usual), 0, 0, 0)
		if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 1_000_000, 0, 0, 0); err != nil {
			t.Error(err)
		}
		if _, err := os.ReadFile("/proc/self/timerslack_ns"); err != nil {
			hidden = true
			return
		}
		_ = punctual(func() error {
			if got := fmt.Sprintln(slack()); got != string(want) {
				t.Errorf("a process is made with a slack of %s instead of %s", got, want)
			}
			return nil
		})
	})
	if hidden {
		t.Skip("SKIPPED: only CAP_SYS_NICE shows the slack of another thread: that tasks get it is NOT tested in this run")
	}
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
