package host

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheCleanerCannotLockAProtectedDirectory(t *testing.T) {
	dir := t.TempDir()
	defer protectFromCleaner(dir)()
	cleaner, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer cleaner.Close()
	if err := unix.Flock(int(cleaner.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != unix.EWOULDBLOCK {
		t.Errorf("got %v, want %v", err, unix.EWOULDBLOCK)
	}
}
