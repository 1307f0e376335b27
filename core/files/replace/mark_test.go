package replace

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"hb/core/linux/platform"
)

// marked commits a marked file called f that begins with "data", and has a hole up to its size.
func marked(t *testing.T, perm fs.FileMode, size int64) *os.Root {
	dir, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	f, err := Create(dir, "f", "f", perm)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteString("data")
	err = errors.Join(err, f.Truncate(size), platform.SetFileTime(f.File, time.Unix(1, 0)), f.Mark("text"))
	if errors.Is(err, syscall.ENOTSUP) {
		t.Skip("SKIPPED: the temporary directory has no extended attributes, so marks are NOT tested")
	}
	if _, failed := f.Commit(Options{}); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	return dir
}

func TestAReadOnlyFileWithAHugeHoleGetsAMarkAndKeepsItsMode(t *testing.T) {
	dir := marked(t, 0o400, 8<<40)
	info, err := dir.Stat("f")
	if err != nil {
		t.Fatal(err)
	}
	if !HasMark(dir, "f", "text") || info.Mode() != 0o400 {
		t.Errorf("got the mode %v and a mark: %t; want 0400 and true", info.Mode(), HasMark(dir, "f", "text"))
	}
}

func TestAMarkOfThisAndTheLastReleaseLastsAsLongAsTheContents(t *testing.T) {
	for _, old := range []bool{false, true} {
		contents := append([]byte("data"), make([]byte, 1<<20)...)
		dir := marked(t, 0o600, int64(len(contents)))
		file, err := dir.OpenFile("f", os.O_RDWR, 0)
		if err == nil && old {
			err = platform.SetXattr(file, markAttribute, fmt.Appendf(nil, "text; modified 1000000000; xxh64 %x", xxhash.Sum64(contents)))
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range []byte{0, 1} {
			_, err := file.WriteAt([]byte{b}, 1<<19)
			if err := errors.Join(err, platform.SetFileTime(file, time.Unix(1, 0))); err != nil {
				t.Fatal(err)
			}
			if got := HasMark(dir, "f", "text"); got != (b == 0) {
				t.Errorf("hb 0.12: %t; after writing %d into the hole, HasMark reports %t", old, b, got)
			}
		}
		_ = file.Close()
	}
}
