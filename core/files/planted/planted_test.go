package planted

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

const stranger = 61234

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestCreateRefusesWhatAnotherUserHasPlanted(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root can give files away, so planted files are NOT tested in this run")
	}
	t.Chdir(t.TempDir())
	must(t, os.MkdirAll("tmp/dir", 0o755), os.Chmod("tmp", fs.ModeSticky|0o777), os.Mkdir("home", 0o755))
	for _, name := range []string{"victim", "tmp/mine", "tmp/file", "tmp/dir/file", "home/file"} {
		must(t, os.WriteFile(name, []byte("old"), 0o644))
	}
	for name, target := range map[string]string{"tmp/link": "../victim", "tmp/up": "..", "tmp/dir/link": "../../victim", "to-pipe": "tmp/pipe", "to-new": "new"} {
		must(t, os.Symlink(target, name))
	}
	must(t, syscall.Mkfifo("tmp/pipe", 0o666))
	for _, name := range []string{"tmp/file", "tmp/link", "tmp/up", "tmp/pipe", "tmp/dir", "tmp/dir/file", "tmp/dir/link", "home", "home/file"} {
		must(t, os.Lchown(name, stranger, stranger))
	}
	for _, name := range []string{"tmp/file", "tmp/link", "tmp/up/victim", "tmp/pipe", "to-pipe", "tmp/dir/file", "tmp/dir/link", "home/../tmp//./file"} {
		if _, err := Create(name, 0o600); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("Create(%q) = %v, want a refusal", name, err)
		}
	}
	if text, err := os.ReadFile("victim"); string(text) != "old" {
		t.Errorf("the victim has %q, %v", text, err)
	}
	for _, name := range []string{"tmp/mine", "tmp/new", "tmp/dir/new", "home/file", "to-new", os.DevNull} {
		f, err := Create(name, 0o600)
		must(t, err)
		must(t, f.Close())
		if text, err := os.ReadFile(name); err != nil || len(text) > 0 {
			t.Errorf("%s has %q, %v; want it empty", name, text, err)
		}
	}
}

func TestCreateOpensADescriptorButNoLoop(t *testing.T) {
	r, w, err := os.Pipe()
	must(t, err)
	f, err := Create(fmt.Sprint("/dev/fd/", w.Fd()), 0o600)
	must(t, err)
	must(t, f.Close(), w.Close(), r.Close())

	loop := filepath.Join(t.TempDir(), "loop")
	must(t, os.Symlink("loop", loop))
	if _, err := Create(loop, 0o600); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("Create(loop) = %v, want ELOOP", err)
	}
}
