package spares

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/bundle"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

var sentAt = time.Unix(1e9, 0)

// writeFile writes a file with the time sentAt.
func writeFile(t *testing.T, path string, contents []byte) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, contents, 0o644), os.Chtimes(path, sentAt, sentAt))
}

func pack(t *testing.T, from string) []byte {
	t.Helper()
	var b bytes.Buffer
	check(t, bundle.Pack(&b, []bundle.Item{{Path: from, Name: "."}}))
	return b.Bytes()
}

// bundleOf returns a bundle with one file, which is called model.
func bundleOf(t *testing.T, contents []byte) []byte {
	t.Helper()
	from := t.TempDir()
	writeFile(t, from+"/model", contents)
	return pack(t, from)
}

// large returns contents that are large enough to be watched.
func large() []byte { return bytes.Repeat([]byte("sent"), minWatched) }

// onEachFileSystem runs a test in the temporary directory, and on tmpfs.
func onEachFileSystem(t *testing.T, test func(t *testing.T, dir string)) {
	t.Run("disk", func(t *testing.T) { test(t, t.TempDir()) })
	t.Run("tmpfs", func(t *testing.T) {
		dir, err := os.MkdirTemp("/dev/shm", "hb-test")
		if err != nil {
			t.Skipf("SKIPPED: no /dev/shm, so spares on tmpfs are NOT tested in this run: %v", err)
		}
		t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
		test(t, dir)
	})
}

// A machine prepares attempts as a node does.
type machine struct {
	*Pool
	t       *testing.T
	work    string
	written map[string]int // how often each file was unpacked, and not taken from the spares
}

func newMachine(t *testing.T, dir string) *machine {
	m := &machine{Pool: New(dir + "/spares"), t: t, work: dir, written: map[string]int{}}
	probe, err := os.CreateTemp(dir, "lease")
	check(t, err)
	err = setLease(probe, unix.F_WRLCK)
	check(t, probe.Close(), os.Remove(probe.Name()))
	if err != nil {
		t.Skipf("SKIPPED: the file system has no leases, so spares are NOT tested in this run: %v", err)
	}
	t.Cleanup(func() {
		m.Close()
		makeWritable(dir)
	})
	return m
}

func makeWritable(dir string) {
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, _ error) error {
		if e != nil && e.IsDir() {
			_ = os.Chmod(path, 0o700) // or else the removal fails
		}
		return nil
	})
}

// element returns an attempt of an array that has sent a bundle.
func (m *machine) element(f core.Fence, sent []byte) Attempt {
	return Attempt{Fence: f, Dir: m.dirOf(f), User: "ann", Bundle: fmt.Sprint(xxhash.Sum64(sent)), Shared: int64(len(sent))}
}

func (m *machine) dirOf(f core.Fence) string { return filepath.Join(m.work, f.String()) }

// countingLoan counts the files for which a Loan has no spare.
type countingLoan struct {
	*Loan
	written map[string]int
}

func (c countingLoan) Placed(e *bundle.Entry, info fs.FileInfo) {
	if c.taken == nil {
		c.written[e.Name]++
	}
	c.Loan.Placed(e, info)
}

// unpack fills the directory of an attempt, and returns the error of the bundle.
func (m *machine) unpack(l *Loan, sent []byte) error {
	m.t.Helper()
	defer l.Finish()
	check(m.t, os.Mkdir(l.attempt.Dir, 0o700))
	root, err := os.OpenRoot(l.attempt.Dir)
	check(m.t, err)
	defer root.Close()
	return bundle.Unpacker{Spares: countingLoan{l, m.written}}.Unpack(bytes.NewReader(sent), root)
}

// prepare makes the directory of an attempt, and returns its path.
func (m *machine) prepare(a Attempt, sent []byte) string {
	m.t.Helper()
	l, err := m.Begin(m.t.Context(), a)
	check(m.t, err)
	check(m.t, m.unpack(l, sent))
	return a.Dir
}

func spawn(f func()) { go f() }

func (m *machine) end(f core.Fence) {
	m.End(m.t.Context(), f, spawn)
	m.Wait(f)
}

// run prepares and ends elements that touch nothing.
func (m *machine) run(sent []byte, fences ...core.Fence) {
	m.t.Helper()
	for _, f := range fences {
		m.prepare(m.element(f, sent), sent)
		m.end(f)
	}
}

func (m *machine) countSpares() int {
	entries, _ := os.ReadDir(m.dir)
	return len(entries)
}

func (m *machine) wantWritten(name string, want int) {
	m.t.Helper()
	if got := m.written[name]; got != want {
		m.t.Errorf("%s was written %d times, want %d", name, got, want)
	}
}

func statOf(t *testing.T, path string) *syscall.Stat_t {
	t.Helper()
	info, err := os.Lstat(path)
	check(t, err)
	return info.Sys().(*syscall.Stat_t)
}

// describe returns all that a fetch can learn of what is below dir, by name.
func describe(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	firstNames := map[uint64]string{}
	check(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		name := path[len(dir):]
		stat := statOf(t, path)
		if firstNames[stat.Ino] == "" {
			firstNames[stat.Ino] = name
		}
		contents, _ := os.ReadFile(path) // only regular files have any
		target, _ := os.Readlink(path)
		if target != "" {
			contents = nil
		}
		all[name] = fmt.Sprintf("mode %o, time %d, sum %x, target %q, first name %s",
			stat.Mode, stat.Mtim.Nano(), xxhash.Sum64(contents), target, firstNames[stat.Ino])
		return nil
	}))
	return all
}

// wantFiles fails unless dir is as described.
func wantFiles(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	got := describe(t, dir)
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(want)), slices.Sorted(maps.Keys(got))) {
		if got[name] != want[name] {
			t.Fatalf("%s%s:\ngot  %s\nwant %s", dir, name, got[name], want[name])
		}
	}
}

// wantFresh is like wantFiles, but also checks what only a running task can learn.
func wantFresh(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	wantFiles(t, dir, want)
	for name := range want {
		if _, err := unix.Lgetxattr(dir+name, "user.line", nil); err == nil {
			t.Fatalf("%s%s has another line's extended attribute", dir, name)
		}
	}
}
