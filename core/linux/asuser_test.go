package linux

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAsUserChangesOnlyItsOwnThread(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root can act as another user, which is NOT tested in this run")
	}
	dir := filepath.Dir(t.TempDir())
	if err := errors.Join(os.Chown(dir, 0, 54322), os.Chmod(dir, 0o750)); err != nil {
		t.Fatal(err)
	}
	readable := func() bool { _, err := os.ReadDir(dir); return err == nil }
	for group, want := range map[uint32]bool{54322: true, 54323: false} {
		err := AsUser(54331, 54321, []uint32{group}, func() {
			elsewhere := make(chan bool)
			go func() { elsewhere <- readable() }()
			if here, there := readable(), <-elsewhere; here != want || !there {
				t.Errorf("group %d: readable here %v, on another thread %v", group, here, there)
			}
		})
		if err != nil || !readable() {
			t.Errorf("root's rights are not back: %v", err)
		}
	}
}
