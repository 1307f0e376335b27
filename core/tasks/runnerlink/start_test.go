package runnerlink

import (
	"fmt"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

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
		defer func() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(usual), 0, 0, 0) }()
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
