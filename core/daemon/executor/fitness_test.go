package executor

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/consensus/store"
	"hb/core/files/space"
	"hb/core/node"
	"hb/netutil/nettest"
)

func TestCgroupAndDiskProblemsAreFound(t *testing.T) {
	group := func(files map[string]string) string {
		dir := t.TempDir()
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}
	for want, files := range map[string]map[string]string{
		"":                      {"cgroup.events": "populated 1\nfrozen 0", "pids.max": "max", "pids.current": "7"},
		"is frozen":             {"cgroup.events": "populated 1\nfrozen 1"},
		"frozen by its control": {"freezer.state": "FROZEN"},
		"its limit of 7 proces": {"pids.max": "7", "pids.current": "7"},
		"its limit of 9 proces": {"pids.max": "9", "pids.current": "12"},
	} {
		if got := cgroupProblem(group(files)); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%v: %q, not %q", files, got, want)
		}
	}
	here, err := space.Of(t.TempDir())
	if why := noRoom("here", here); why != "" || err != nil {
		t.Errorf("%s (%v)", why, err)
	}
	for want, u := range map[string]space.Usage{
		"is full":       {Free: space.Amount{Bytes: 4096, Inodes: 9}},
		"no more files": {Free: space.Amount{Bytes: 1 << 30}},
		"read-only":     {Free: here.Free, ReadOnly: true},
	} {
		if why := noRoom("there", u); !strings.Contains(why, want) {
			t.Errorf("%+v: %q", u, why)
		}
	}
}

func TestStoppedRunnerIsReportedAndContinued(t *testing.T) {
	cmd := exec.Command("sleep", "1000")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}()
	logged := make(chan string, 10)
	f := fitness{dir: t.TempDir(), every: time.Millisecond, log: func(_ bool, text string) { logged <- text }}
	f.runner.Store(int64(cmd.Process.Pid))
	told, quit := make(chan string, 10), make(chan struct{})
	defer close(quit)
	go f.run(quit, func(ev node.Event) bool { told <- ev.(node.Unfit).Why; return true })
	await := func(want string) {
		t.Helper()
		select {
		case why := <-told:
			if !strings.Contains(why, want) || want == "" && why != "" {
				t.Errorf("told %q, not %q", why, want)
			}
		case <-time.After(10 * time.Second):
			t.Fatalf("nothing is told, not %q", want)
		}
	}
	_ = cmd.Process.Signal(syscall.SIGSTOP)
	await(fmt.Sprintf("the runner process %d is stopped", cmd.Process.Pid))
	await("")
	if text := <-logged; !strings.Contains(text, "has continued it") || processState(cmd.Process.Pid) == "T" {
		t.Errorf("the process is in state %s, and the log says %q", processState(cmd.Process.Pid), text)
	}
	if err := unix.Prlimit(cmd.Process.Pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 8, Max: 8}, nil); err != nil {
		t.Fatal(err)
	}
	await("its limit is 8")
}

// Whatever a node writes into a directory that is gone, its next start does not find; so it
// must not go on confirming it.
func TestANodeEndsWhenItsDataDirectoryIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for how, lose := range map[string]func(dir string) error{
			"deleted": os.RemoveAll,
			"moved":   func(dir string) error { return os.Rename(dir, dir+".old") },
			"replaced, as by a mount": func(dir string) error {
				return errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, store.LockName), nil, 0o600))
			},
		} {
			dir := filepath.Join(t.TempDir(), "data")
			files, err := store.OS(dir)
			if err != nil {
				t.Fatal(err)
			}
			release, err := files.Lock()
			if err != nil {
				t.Fatal(err)
			}
			f, why := fitness{dir: dir, every: time.Millisecond}, "there is no runner"
			f.connectErr.Store(&why)
			told, quit := make(chan node.Event, 10), make(chan struct{})
			ended := make(chan struct{})
			go func() {
				f.run(quit, func(ev node.Event) bool { told <- ev; return true })
				ended <- struct{}{}
			}()
			if unfit, is := nettest.Await(t, told, "something else").(node.Unfit); !is || unfit.Why != why {
				t.Errorf("with its directory it tells %+v", unfit)
			}
			if err := lose(dir); err != nil {
				t.Fatal(err)
			}
			failed, is := nettest.Await(t, told, "the loss").(node.DiskFailed)
			if !is || !strings.Contains(failed.Err.Error(), dir+" was deleted, moved or covered by a mount") {
				t.Errorf("%s: %+v", how, failed)
			}
			nettest.Await(t, ended, "its end")
			close(quit)
			_ = release()
		}
	})
}
