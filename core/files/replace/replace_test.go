package replace

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// start returns a new version of the file at path.
func start(t *testing.T, path, text string) *File {
	t.Helper()
	dir, err := os.OpenRoot(filepath.Dir(path))
	must(t, err)
	t.Cleanup(func() { must(t, dir.Close()) })
	f, err := Create(dir, filepath.Base(path), path, 0o666)
	must(t, err)
	_, err = f.WriteString(text)
	must(t, err)
	return f
}

func wantFiles(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) != len(want) {
		t.Errorf("the directory has %v, want %v: %v", entries, want, err)
	}
	for name, text := range want {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != text {
			t.Errorf("%s has %q, want %q: %v", name, got, text, err)
		}
	}
}

// readACL is the ACL u::rw,u:4242:r,g::-,m::r,o::- as the kernel stores it.
const readACL = "\x02\x00\x00\x00" + "\x01\x00\x06\x00\xff\xff\xff\xff" + "\x02\x00\x04\x00\x92\x10\x00\x00" +
	"\x04\x00\x00\x00\xff\xff\xff\xff" + "\x10\x00\x04\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"

func TestTheNewFileHasTheAttributesOfTheOld(t *testing.T) {
	dir := t.TempDir()
	key, plain := dir+"/key", dir+"/plain"
	must(t, os.WriteFile(key, nil, 0o600), os.WriteFile(plain, nil, 0o600), os.Chmod(plain, 0o751))
	attributes := map[string]string{accessACL: readACL, "user.origin": "vault"}
	for name, value := range attributes {
		if err := unix.Setxattr(key, name, []byte(value), 0); err != nil {
			t.Skipf("SKIPPED: this file system has no %s (%v), so keeping attributes is NOT tested", name, err)
		}
	}
	otherUser := strings.Replace(readACL, "\x92\x10", "\x93\x10", 1)
	must(t, unix.Setxattr(dir, "system.posix_acl_default", []byte(otherUser), 0))
	for path, mode := range map[string]fs.FileMode{key: 0o640, plain: 0o751} {
		result, err := start(t, path, "new").Commit(Options{})
		info, statErr := os.Stat(path)
		must(t, err, statErr)
		if info.Mode() != mode || len(result.Lost) > 0 {
			t.Errorf("%s has mode %v, want %v; lost %v", path, info.Mode(), mode, result.Lost)
		}
	}
	for name, want := range attributes {
		got, err := readAttribute(func(b []byte) (int, error) { return unix.Getxattr(key, name, b) })
		if err != nil || !bytes.Equal(got, []byte(want)) {
			t.Errorf("%s is %q, want %q: %v", name, got, want, err)
		}
	}
	if _, err := unix.Getxattr(plain, accessACL, nil); err == nil {
		t.Error("a file without an ACL got the directory's default ACL")
	}
}

func TestLongNamesAndBackups(t *testing.T) {
	dir, long := t.TempDir(), strings.Repeat("é", 125)
	for _, step := range []struct {
		text   string
		backup Backup
	}{{"1", NumberedBackup}, {"2", NumberedBackup}, {"3", NumberedBackup}, {"4", SimpleBackup}, {"5", SimpleBackup}} {
		_, err := start(t, dir+"/"+long, step.text).Commit(Options{Backup: step.backup})
		must(t, err)
	}
	wantFiles(t, dir, map[string]string{long: "5", long + "~": "4", long + ".~1~": "1", long + ".~2~": "2"})

	dir, long = t.TempDir(), strings.Repeat("x", 255)
	must(t, os.WriteFile(dir+"/"+long, []byte("old"), 0o644))
	if _, err := start(t, dir+"/"+long, "new").Commit(Options{Backup: SimpleBackup}); err == nil || !strings.Contains(err.Error(), "backup") {
		t.Errorf("a backup without a name: %v", err)
	}
	wantFiles(t, dir, map[string]string{long: "old"})
}

func TestOnlyAbandonedTemporaryFilesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	writing, killed := start(t, dir+"/f", "slow"), start(t, dir+"/f", "killed")
	must(t, killed.Close())
	_, err := start(t, dir+"/f", "quick").Commit(Options{})
	must(t, err)
	wantFiles(t, dir, map[string]string{"f": "quick", ".f.hb-0": "slow"})
	_, err = writing.Commit(Options{})
	must(t, err)
	wantFiles(t, dir, map[string]string{"f": "slow"})
}

func TestAMountPointIsRefusedAndKeepsItsBackup(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/f", nil, 0o644), os.WriteFile(dir+"/f~", []byte("backup"), 0o644), os.WriteFile(dir+"/real", []byte("old"), 0o644))
	runtime.LockOSThread() // the thread, and its mounts, end with the test
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skipf("SKIPPED: no mount namespace (%v), so bind mounts are NOT tested", err)
	}
	must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must(t, unix.Mount(dir+"/real", dir+"/f", "", unix.MS_BIND, ""))
	defer func() { must(t, unix.Unmount(dir+"/f", 0)) }()
	if _, err := start(t, dir+"/f", "new").Commit(Options{Backup: SimpleBackup}); err == nil || !strings.Contains(err.Error(), dir+"/f: it is a mount point") {
		t.Errorf("got %v", err)
	}
	wantFiles(t, dir, map[string]string{"f": "old", "f~": "backup", "real": "old"})
}
