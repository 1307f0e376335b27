package proc

import (
	"errors"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"hb/core"
	"hb/core/linux"
)

// The structures of the timer's system calls differ between 32-bit and 64-bit machines.
func TestATimerSendsItsSignalAtItsInstant(t *testing.T) {
	got := make(chan os.Signal, 1)
	signal.Notify(got, syscall.SIGWINCH)
	defer signal.Stop(got)
	timer := Timer{Signal: syscall.SIGWINCH}
	due := linux.BootClock() + 200*time.Millisecond
	if err := timer.Set(core.Instant(due)); err != nil {
		if errors.Is(err, syscall.ENOSYS) || errors.Is(err, syscall.EPERM) {
			t.Skipf("SKIPPED: %v, so the kernel's timer is NOT tested in this run", err)
		}
		t.Fatal(err)
	}
	for range 2 { // it repeats
		select {
		case <-got:
		case <-time.After(time.Minute):
			t.Fatal("no signal came")
		}
		if early := due - linux.BootClock(); early > 0 {
			t.Errorf("the signal came %v early", early)
		}
	}
	if err := timer.Set(0); err != nil {
		t.Error(err)
	}
}
