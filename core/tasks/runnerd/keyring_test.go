package runnerd

import (
	"fmt"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"hb/core/wire"
)

func TestEachTaskHasItsOwnSessionKeyring(t *testing.T) {
	needRoot(t)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if _, err := os.Stat("/usr/bin/perl"); err != nil || joinNewKeyring() != nil {
		t.Skip("SKIPPED: no perl or no keyrings, so session keyrings are NOT tested")
	}
	w := newWorkshop(t)
	script := fmt.Sprintf("perl -e 'print syscall(%d, %d, %d, 0)'", unix.SYS_KEYCTL, unix.KEYCTL_GET_KEYRING_ID, unix.KEY_SPEC_SESSION_KEYRING)
	seen := map[string]bool{}
	for _, setuid := range []bool{false, false, true, true} {
		id := string(w.runAsOther(script, &wire.RunnerExec{AllowSetuid: setuid}).StdoutTail)
		if seen[id] {
			t.Fatalf("two tasks have the keyring %q", id)
		}
		seen[id] = true
	}
}
