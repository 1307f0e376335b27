package store

import (
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hb/core/wire"
)

// fileSystem mounts a file system of a kind for the length of a test.
func fileSystem(t *testing.T, kind string, size int64) string {
	t.Helper()
	image, dir := filepath.Join(t.TempDir(), "image"), t.TempDir()
	must(t, os.WriteFile(image, nil, 0o600))
	must(t, os.Truncate(image, size))
	for _, line := range [][]string{{"mkfs." + kind, "-q", image}, {"mount", "-o", "loop", image, dir}} {
		if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			t.Skipf("SKIPPED: a full disk with %s is NOT tested in this run: %s: %v\n%s", kind, strings.Join(line, " "), err, out)
		}
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", dir).CombinedOutput(); err != nil {
			t.Errorf("umount: %v: %s", err, out)
		}
	})
	return dir
}

// fillUp writes a file until not even 512 bytes fit.
func fillUp(t *testing.T, name string) {
	t.Helper()
	f, err := os.Create(name)
	must(t, err)
	defer f.Close()
	b := make([]byte, 1<<20)
	for size := len(b); size >= 512; {
		rand.Read(b[:size])
		if _, err := f.Write(b[:size]); err != nil {
			f.Sync()
			size /= 2
		}
	}
}

// On btrfs even bytes that a file has already need new room.
func TestAnyFileSystemThatSomebodyFillsUpMakesTheStoreWait(t *testing.T) {
	for kind, size := range map[string]int64{"btrfs": 112 << 20, "ext4": 8 << 20} {
		t.Run(kind, func(t *testing.T) {
			root := fileSystem(t, kind, size)
			disk, err := OS(filepath.Join(root, "hb"))
			must(t, err)
			s, _, err := OpenWith(disk, Options{})
			must(t, err)
			defer func() { s.Close() }()
			must(t, s.SaveSnapshot(snapshotAt(1, 1, "genesis"), 2, true))
			must(t, s.SaveIdentity(identity()))
			next := uint64(2)
			write := func() error {
				err := s.wal.sync()
				if err == nil {
					err = s.Write([]*wire.Record{entryRecord(1, next, strings.Repeat("x", 500))})
				}
				if err == nil {
					next++
					err = s.Sync()
				}
				return err
			}
			must(t, write())
			fillUp(t, filepath.Join(root, "somebody-elses"))
			for err == nil && next < 5000 {
				err = write()
			}
			if !errors.Is(err, ErrFull) {
				t.Fatalf("entry %d on a full disk: %v", next, err)
			}
			must(t, os.Remove(filepath.Join(root, "somebody-elses")))
			must(t, exec.Command("sync", "-f", root).Run()) // only then the room is free
			must(t, write())
			must(t, write())
			must(t, s.Close())
			var r *Restored
			s, r, err = OpenWith(disk, Options{})
			must(t, err)
			if r.Damaged != nil || uint64(len(r.Entries)) != next-2 {
				t.Errorf("%d entries of %d, damage: %v", len(r.Entries), next-2, r.Damaged)
			}
		})
	}
}
