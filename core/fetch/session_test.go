package fetch

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"hb/core"
	"hb/core/bundle"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			must(t, os.Symlink(target, path))
		} else {
			must(t, os.WriteFile(path, []byte(text), 0o644))
		}
	}
}

// read returns the files and links below a directory, in the form that write takes.
func read(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if target, err := os.Readlink(filepath.Join(dir, name)); err == nil {
			files[name] = "-> " + target
			return nil
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(text)
		return err
	}))
	return files
}

func wantFiles(t *testing.T, want map[string]string) {
	t.Helper()
	got := read(t, ".")
	for name, text := range want {
		if got[name] != text {
			t.Errorf("%s has %q, want %q", name, got[name], text)
		}
	}
	if len(got) != len(want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

// member serves directories as a member does. A task's ID is the path of its directory.
type member struct {
	sent  map[string]*bundle.Manifest
	older bool // it runs hb 0.2: no origins, filters or skipped files
}

func (m member) open(_ context.Context, task, path string, filter bundle.Filter) (_ io.ReadCloser, err error) {
	root, err := os.OpenRoot(task)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(root.Close(), err) }()
	item := bundle.Item{In: root, Path: path, Name: filepath.Base(path)}
	if !m.older {
		item.Filter, item.Results = &filter, &bundle.Results{Dir: task, Sent: m.sent[task], Skip: true}
	}
	var b bytes.Buffer
	return io.NopCloser(&b), bundle.Pack(&b, []bundle.Item{item})
}

func (m member) source(ctx context.Context, task, path string, filter bundle.Filter) (io.ReadCloser, error) {
	if _, err := os.Stat(filepath.Join(task, path)); err != nil {
		return nil, core.Faultf(core.CodeUnheard, "the task has left no such file")
	}
	return m.open(ctx, task, path, filter)
}

// fetchFrom fetches from a task that has just succeeded.
func fetchFrom(t *testing.T, s *Session, task string, rules ...string) (err error) {
	t.Helper()
	if s.Source == nil {
		s.Source = member{}.source
	}
	targets, err := planOf(t, rules...).Targets(Element{}, onlyThere)
	must(t, err)
	for _, target := range targets {
		err = errors.Join(err, s.Fetch(t.Context(), Result{Task: task, Submitted: time.Now(), Targets: targets}, target))
	}
	return err
}

// taskWith returns the directory of a task, and changes to a new one with the local files.
func taskWith(t *testing.T, left, local map[string]string) string {
	t.Helper()
	task := t.TempDir()
	t.Chdir(t.TempDir())
	write(t, ".", local)
	write(t, task, left)
	return task
}

func TestLinksAreFollowedAsTypedAndNeverBelow(t *testing.T) {
	task := taskWith(t, map[string]string{"dump": "new", "out/a": "new", "out/file": "new", "out/dir/x": "new", "out/up": "-> ../dump", "out/z": "-> a"},
		map[string]string{"dump": "-> big/dump", "big/dump": "old", "out": "-> big/out", "big/out/file": "-> ../mine", "big/out/dir": "-> ..", "big/mine": "mine"})
	err := fetchFrom(t, &Session{}, task, "dump", "out")
	if incomplete, _ := errors.AsType[*Incomplete](err); incomplete == nil || len(incomplete.Faults) != 3 {
		t.Errorf("got %v, want a fault each for file, dir and up", err)
	}
	wantFiles(t, map[string]string{
		"dump": "-> big/dump", "big/dump": "new", "out": "-> big/out", "big/out/a": "new", "big/out/z": "-> a",
		"big/out/file": "-> ../mine", "big/out/dir": "-> ..", "big/mine": "mine",
	})
}

func TestNoFileTakesThePlaceOfADirectoryOrTheReverse(t *testing.T) {
	local := map[string]string{"d/f/kept": "kept", "d/g": "kept"}
	task := taskWith(t, map[string]string{"d/f": "new", "d/g/in": "new"}, local)
	if err := fetchFrom(t, &Session{}, task, "d"); err == nil {
		t.Error("no error")
	}
	wantFiles(t, local)
}

func TestModesComeFromTheOldFileOrTheUmask(t *testing.T) {
	task := taskWith(t, map[string]string{"d/old": "new", "d/new": "new", "d/closed/f": "new"}, map[string]string{"d/old": "old"})
	must(t, os.Chmod("d/old", 0o604), os.Chmod(task+"/d/closed", 0o555))
	t.Cleanup(func() { must(t, os.Chmod("d/closed", 0o755), os.Chmod(task+"/d/closed", 0o755)) })
	defer syscall.Umask(syscall.Umask(0o027))
	for _, text := range []string{"first", "second"} {
		write(t, task, map[string]string{"d/closed/f": text})
		must(t, fetchFrom(t, &Session{}, task, "d"))
	}
	wantFiles(t, map[string]string{"d/old": "new", "d/new": "new", "d/closed/f": "second"})
	for name, want := range map[string]fs.FileMode{"d/old": 0o604, "d/new": 0o640, "d/closed": 0o550} {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, want %v: %v", name, info.Mode(), want, err)
		}
	}
}

func TestPatternsAndExcludeWorkWithEveryMember(t *testing.T) {
	for _, older := range []bool{false, true} {
		task := taskWith(t, map[string]string{"a.csv": "a", "b.txt": "b", "d/c.csv": "c", "d/tmp.csv": "t", "e/x": "x", "x[1]": "1", "at 12:30": "2"}, nil)
		s := &Session{Source: member{older: older}.source, Exclude: []string{"tmp*"}}
		must(t, fetchFrom(t, s, task, "*.csv", "d/*.csv:got", "x[1]", "at 12:30"))
		wantFiles(t, map[string]string{"a.csv": "a", "got/c.csv": "c", "x[1]": "1", "at 12:30": "2"})
		if _, err := os.Stat("e"); err == nil {
			t.Error("a directory without a match was made")
		}
		if err := fetchFrom(t, s, task, "*.none"); err == nil || !strings.Contains(err.Error(), "*.none") {
			t.Errorf("no match: %v", err)
		}
	}
}

func TestASecondResultDoesNotReplaceTheFirst(t *testing.T) {
	task, s := taskWith(t, map[string]string{"a/x": "a", "a/same": "s", "b/x": "b", "b/same": "s", "b/y": "y"}, nil), &Session{}
	if err := fetchFrom(t, s, task, "a:res", "b:res"); err == nil || !strings.Contains(err.Error(), "res/x already has a/x") {
		t.Errorf("got %v", err)
	}
	wantFiles(t, map[string]string{"res/x": "a", "res/same": "s", "res/y": "y"})
}

func TestAStreamThatBreaksOffReplacesNothingByItsLastFile(t *testing.T) {
	task := taskWith(t, map[string]string{"d/a": "new", "d/b": "torn"}, map[string]string{"d/a": "old", "d/b": "old"})
	s := &Session{Source: func(ctx context.Context, task, path string, filter bundle.Filter) (io.ReadCloser, error) {
		body, err := member{}.open(ctx, task, path, filter)
		must(t, err)
		b, err := io.ReadAll(body)
		return io.NopCloser(io.MultiReader(bytes.NewReader(b[:len(b)-bundle.End]), iotest.ErrReader(io.ErrClosedPipe))), err
	}}
	if err := fetchFrom(t, s, task, "d"); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v", err)
	}
	wantFiles(t, map[string]string{"d/a": "new", "d/b": "old"})
}

func TestHardLinksArrive(t *testing.T) {
	task := taskWith(t, map[string]string{"d/a": "new"}, map[string]string{"d/c": "old"})
	must(t, os.Link(task+"/d/a", task+"/d/b"), os.Link(task+"/d/a", task+"/d/c"), fetchFrom(t, &Session{}, task, "d"))
	wantFiles(t, map[string]string{"d/a": "new", "d/b": "new", "d/c": "new"})
	if info, err := os.Stat("d/b"); err != nil || info.Sys().(*syscall.Stat_t).Nlink != 2 {
		t.Errorf("d/b is no second name of d/a: %v", err)
	}
}
