package spares

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestACopyWithANewInodeFlagIsTouchedEvenIfItsTimesAreTheSame(t *testing.T) {
	const noDump = 0x40 // chattr +d
	for _, contents := range [][]byte{[]byte("small"), large()} {
		path := t.TempDir() + "/file"
		writeFile(t, path, contents)
		var w watcher
		defer w.close()
		c := &fileCopy{}
		c.stamp.size = int64(len(contents))
		if !c.guard(&w, path) {
			t.Fatal("the copy cannot be guarded")
		}
		f, err := os.Open(path)
		check(t, err)
		defer f.Close()
		if err := unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flagsOf(f)|noDump)); err != nil {
			t.Skipf("SKIPPED: inode flags are NOT tested, because this file system has none: %v", err)
		}
		// Taking the stamp only now has the effect of a coarse clock.
		info, err := f.Stat()
		check(t, err)
		c.stamp = stampOf(info)
		if c.isUntouched(&w, f) {
			t.Errorf("a copy of %d bytes counts as untouched", len(contents))
		}
	}
}
