package linux

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestMountIDChangesWithTheFileSystemAndNotWithAViewOfIt(t *testing.T) {
	image := filepath.Join(t.TempDir(), "image")
	dir := t.TempDir()
	view := t.TempDir()
	run := func(script string) error { return exec.Command("sh", "-ec", script, "sh", image, dir, view).Run() }
	idOf := func(path string) string {
		id, err := MountID(path)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	if _, err := os.Stat("/sys/fs/ext4"); err != nil || run(`truncate -s 16M "$1"; mkfs.ext4 -qF "$1"; mount -o loop "$1" "$2"`) != nil {
		t.Skip("SKIPPED: no loop mounts of ext4 here, so the IDs of mounts are NOT tested in this run")
	}
	t.Cleanup(func() { _ = run(`umount -l "$3" || :; umount -l "$2"`) })
	first := idOf(dir)
	if err := run(`mount --bind "$2" "$3"`); err != nil {
		t.Fatal(err)
	}
	if got := idOf(view); got != first {
		t.Errorf("a bind mount has the ID %q, want %q", got, first)
	}
	// The image is copied, because the mount namespace of another process may keep the old one mounted.
	if err := run(`umount -l "$3" "$2"; cp "$1" "$1.2"; mount -o loop "$1.2" "$2"`); err != nil {
		t.Fatal(err)
	}
	if got := idOf(dir); got == first {
		t.Errorf("a new mount still has the ID %q", got)
	}
}
