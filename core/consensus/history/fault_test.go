package history

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAFileThatCannotBeOpenedIsAFaultUntilItCan(t *testing.T) {
	dir := t.TempDir()
	db := openQuiet(t, dir)
	put(db, "key", "value")
	must(t, db.Close())
	path := filepath.Join(dir, FileName)
	other, err := os.Open(path)
	must(t, err)
	must(t, unix.Flock(int(other.Fd()), unix.LOCK_EX))

	db = openQuiet(t, dir)
	defer db.Close()
	_, err = db.Get("b", []byte("key"))
	if want := "another program has locked " + path; err == nil || !strings.Contains(err.Error(), want) || db.Fault() != err {
		t.Errorf("got the error %v and the fault %v, want %q as both", err, db.Fault(), want)
	}
	must(t, other.Close())
	if value, err := db.Get("b", []byte("key")); string(value) != "value" || err != nil || db.Fault() != nil {
		t.Errorf("without the lock: got %q, the error %v and the fault %v", value, err, db.Fault())
	}
}

func TestAFailedWriteStaysAFaultAlthoughReadsWork(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	db := openQuiet(t, dir)
	put(db, "key", "value")
	failed := db.Flush()
	_, err := db.Get("b", []byte("key"))
	must(t, err)
	if failed == nil || db.Fault() != failed {
		t.Errorf("got the fault %v, want that of the flush: %v", db.Fault(), failed)
	}
	must(t, os.Mkdir(dir, 0o700))
	must(t, db.Close())
	if err := db.Fault(); err != nil {
		t.Errorf("after a flush that has worked: %v", err)
	}
}

func TestABareErrorOfTheKernelGetsItsCause(t *testing.T) {
	for errno, want := range map[unix.Errno]string{unix.EINVAL: "file system", unix.ENODEV: "mmap", unix.ENOLCK: "flock", unix.ENOMEM: "address space"} {
		err := explainOpen("/data/history.db", errno)
		if text := err.Error(); !errors.Is(err, errno) || !strings.Contains(text, "/data/history.db") || !strings.Contains(text, want) {
			t.Errorf("got %q, want the path and %q", text, want)
		}
	}
}
