package runnerd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// placed puts files where a task wants them, below a directory, and returns what is said.
func placed(t *testing.T, files map[string]string, below string, p *wire.Place) (string, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	err := place(runnerlink.PlaceCommand(p, below)[3:], &out)
	if left, bad := os.ReadDir("."); err == nil && (bad != nil || len(left) > 0) {
		t.Errorf("%v are kept beside their places, %v", left, bad)
	}
	return out.String(), err
}

func TestFilesGoToTheirPlaces(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	to := dir + "/conf"
	for _, c := range []struct{ text, said string }{{"one", "wrote "}, {"one", "kept "}, {"two", "wrote "}} {
		said, err := placed(t, map[string]string{"new": c.text}, "/", &wire.Place{To: to, Mode: 0o640, Backup: true})
		if err != nil || said != c.said+to+"\n" {
			t.Fatalf("%q, %v, wanted %q", said, err, c.said)
		}
		if text, err := os.ReadFile(to); err != nil || string(text) != c.text {
			t.Fatalf("%q, %v", text, err)
		}
	}
	if text, err := os.ReadFile(to + "~"); err != nil || string(text) != "one" {
		t.Errorf("the backup is %q, %v", text, err)
	}
	if info, err := os.Stat(to); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	if said, err := placed(t, map[string]string{"a": "a", "b": "b"}, dir, &wire.Place{To: dir + "/"}); err != nil || strings.Count(said, "wrote") != 2 {
		t.Errorf("%q, %v", said, err)
	}
	if err := errors.Join(os.Mkdir(dir+"/releases", 0o755), os.Symlink(dir+"/releases", dir+"/current")); err != nil {
		t.Fatal(err)
	}
	for _, to := range []string{dir + "/current", dir + "/current/", dir + "/current/a"} { // as scp and cp do
		said, err := placed(t, map[string]string{"a": to}, dir, &wire.Place{To: to})
		if text, bad := os.ReadFile(dir + "/releases/a"); err != nil || bad != nil || string(text) != to {
			t.Errorf("to %s: %q, %v: %q, %v", to, said, err, text, bad)
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 6 {
		t.Errorf("%v are there, %v", files, err)
	}
}

func TestNoFileGoesWhereItMustNot(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()
	for name, target := range map[string]string{"link": outside + "/x", "out": outside} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(dir+"/sub", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+"/file", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	one, two := map[string]string{"a": "a"}, map[string]string{"a": "a", "b": "b"}
	for name, c := range map[string]struct {
		files map[string]string
		to    string
		says  string
	}{
		"a link":                      {one, dir + "/link", "is a link to"},
		"a directory behind a link":   {one, dir + "/out/x", "is not below"},
		"a link to a directory":       {one, dir + "/out/", "is not below"},
		"another directory":           {one, outside + "/x", "is not below"},
		"no directory":                {one, dir + "/none/x", "/none does not exist"},
		"no directory to go into":     {one, dir + "/none/", "/none does not exist"},
		"no directory nor its parent": {one, dir + "/none/x/", "/none/x does not exist"},
		"a file as a directory":       {one, dir + "/file/", "is not a directory"},
		"two files as one":            {two, dir + "/x", "/x does not exist"},
		"dots":                        {one, dir + "/sub/../../x", "is not below"},
	} {
		if said, err := placed(t, c.files, dir, &wire.Place{To: c.to}); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %q, %v", name, said, err)
		}
	}
	if files, err := os.ReadDir(outside); err != nil || len(files) > 0 {
		t.Errorf("outside there are %v, %v", files, err)
	}
}

func TestTheNextCopyClearsWhatAKilledOneHasLeft(t *testing.T) {
	dir := t.TempDir()
	write := func(name string) *os.File {
		file, err := os.Create(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { file.Close() })
		return file
	}
	write(".conf.hb-1").Close()
	if err := unix.Flock(int(write(".conf.hb-0").Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	others := []string{".conf.hb-notes", ".conf2.hb-7"}
	for _, name := range others {
		write(name)
	}
	if said, err := placed(t, map[string]string{"new": "x"}, dir, &wire.Place{To: dir + "/conf"}); err != nil {
		t.Fatalf("%s, %v", said, err)
	}
	files, err := filepath.Glob(dir + "/.*")
	if err != nil || len(files) != 1+len(others) || slices.Contains(files, dir+"/.conf.hb-1") {
		t.Errorf("%v are there, %v", files, err)
	}
}

func TestCopySaysWhenAModeChanges(t *testing.T) {
	to := t.TempDir() + "/conf"
	if err := os.WriteFile(to, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	said, err := placed(t, map[string]string{"new": "x"}, "/", &wire.Place{To: to, Mode: 0o644})
	if err != nil || !strings.HasSuffix(said, "/conf (mode 644, was 600)\n") {
		t.Errorf("%q, %v", said, err)
	}
}
