package spares

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/bundle"
)

// sharedNames are the regular files of sharedFolder.
func sharedNames() []string {
	return []string{"model", "small", "empty", "data/large", "data/twin", "data/sparse", "data/\xff", "fixed/large", "fixed/small"}
}

// sharedFolder returns a bundle with all kinds of files.
func sharedFolder(t *testing.T) []byte {
	from := t.TempDir()
	for _, name := range []string{"model", "data/large", "fixed/large"} {
		writeFile(t, from+"/"+name, append(large(), name...))
	}
	for _, name := range []string{"small", "data/sparse", "data/\xff", "fixed/small"} {
		writeFile(t, from+"/"+name, []byte(name))
	}
	writeFile(t, from+"/empty", nil)
	check(t, os.Truncate(from+"/data/sparse", 1<<18), os.Link(from+"/data/large", from+"/data/twin"))
	check(t, os.Symlink("../model", from+"/data/link"), os.Chmod(from+"/fixed", 0o555))
	defer makeWritable(from)
	return pack(t, from)
}

// keepingTime runs change, and restores the time of modification.
func keepingTime(path string, change func(f *os.File)) {
	info, err := os.Stat(path)
	if err != nil {
		return
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return
	}
	change(f)
	_ = f.Close()
	if now, err := os.Stat(path); err == nil && !now.ModTime().Equal(info.ModTime()) {
		_ = os.Chtimes(path, info.ModTime(), info.ModTime())
	}
}

// writeMapped reads a page before it writes to it. On tmpfs, that changes none of the file's times.
func writeMapped(f *os.File) {
	if info, err := f.Stat(); err != nil || info.Size() == 0 {
		return
	}
	page, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return
	}
	if page[0] != '!' {
		page[0] = '!'
	}
	_ = unix.Munmap(page)
}

func overwrite(f *os.File) { _, _ = f.WriteAt([]byte("?"), 0) }

// deeds are what a line may do to one of its files. They may fail, as when an earlier one has deleted it.
func deeds() map[string]func(path string) {
	return map[string]func(string){
		"overwrite": func(path string) { keepingTime(path, overwrite) },
		"map":       func(path string) { keepingTime(path, writeMapped) },
		"append": func(path string) {
			keepingTime(path, func(f *os.File) {
				_, _ = f.Seek(0, unix.SEEK_END)
				_, _ = f.WriteString("more")
			})
		},
		"truncate and extend": func(path string) {
			keepingTime(path, func(f *os.File) {
				size, _ := f.Seek(0, unix.SEEK_END)
				_ = f.Truncate(0)
				_ = f.Truncate(size)
			})
		},
		"chmod":  func(path string) { _ = os.Chmod(path, 0o700) },
		"xattr":  func(path string) { _ = unix.Setxattr(path, "user.line", []byte("x"), 0) },
		"rename": func(path string) { _ = os.Rename(path, path+".old") },
		"delete": func(path string) { _ = os.Remove(path) },
		"add":    func(path string) { _ = os.WriteFile(path+".new", []byte("new"), 0o644) },
		"link":   func(path string) { _ = os.Link(path, path+".link") },
		"write through a link": func(path string) {
			_ = os.Link(path, path+".tmp")
			keepingTime(path+".tmp", writeMapped)
			_ = os.Remove(path + ".tmp")
		},
		"replace by a link": func(path string) {
			_ = os.Rename(path, path+".moved")
			_ = os.Symlink(path+".moved", path)
		},
		"replace by a lookalike": func(path string) {
			contents, _ := os.ReadFile(path)
			slices.Reverse(contents)
			_ = os.Remove(path)
			_ = os.WriteFile(path, contents, 0o644)
			_ = os.Chtimes(path, sentAt, sentAt)
		},
	}
}

// ignoreChangeTimes makes the stamps of an attempt blind to a change, as a coarse clock would be.
func (m *machine) ignoreChangeTimes(f core.Fence) {
	for _, file := range m.loans[f].files {
		info, err := os.Lstat(m.dirOf(f) + "/" + file.name)
		if err == nil && file.copy != nil {
			file.copy.stamp.changed = stampOf(info).changed
		}
	}
}

func TestNoLineHarmsAnother(t *testing.T) {
	seeds := uint64(12)
	if testing.Short() {
		seeds = 3
	}
	sent := sharedFolder(t)
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			onEachFileSystem(t, func(t *testing.T, dir string) { playLines(t, newMachine(t, dir), seed, sent) })
		})
	}
}

// playLines runs lines side by side. Each must start with the sent files, and keep what it has left.
func playLines(t *testing.T, m *machine, seed uint64, shared []byte) {
	const lines, slots = 40, 3
	random := rand.New(rand.NewPCG(seed, 0))
	if seed%3 == 2 {
		m.watcher.close() // as when no watches are left
	}
	own := t.TempDir()
	writeFile(t, own+"/data/own", []byte("the line's own"))
	common := len(shared) - bundle.End
	sent := slices.Concat(shared[:common], pack(t, own))
	fresh := describe(t, m.prepare(Attempt{Fence: lines + 1, Dir: m.dirOf(lines + 1)}, sent))
	all := deeds()
	names := slices.Sorted(maps.Keys(all))
	left := map[core.Fence]map[string]string{}
	var running []core.Fence
	for next := core.Fence(1); next <= lines || len(running) > 0; {
		if next <= lines && len(running) < slots {
			a := m.element(next, sent)
			a.Shared = int64(common)
			wantFresh(t, m.prepare(a, sent), fresh)
			running = append(running, next)
			next++
			continue
		}
		i := random.IntN(len(running))
		f := running[i]
		switch n := random.IntN(20); {
		case n < 10:
			all[names[random.IntN(len(names))]](m.dirOf(f) + "/" + sharedNames()[random.IntN(len(sharedNames()))])
			m.ignoreChangeTimes(f)
			continue
		case n == 10:
			Clear(m.dir)
			continue
		case n == 11:
			m.Recall(f)
		default:
			left[f] = describe(t, m.dirOf(f))
			m.end(f)
		}
		running = slices.Delete(running, i, i+1)
	}
	for f, want := range left {
		wantFiles(t, m.dirOf(f), want)
	}
	if m.written["model"] > lines*3/4 {
		t.Errorf("the model was written %d times for %d lines, so spares were hardly tested", m.written["model"], lines)
	}
}

func TestEachDeedSpoilsOnlyItsOwnFile(t *testing.T) {
	sent := sharedFolder(t)
	for name, deed := range deeds() {
		t.Run(name, func(t *testing.T) {
			onEachFileSystem(t, func(t *testing.T, dir string) {
				m := newMachine(t, dir)
				m.run(sent, 1, 2)
				third := m.prepare(m.element(3, sent), sent)
				fresh := describe(t, third)
				deed(third + "/model")
				deed(third + "/small")
				m.ignoreChangeTimes(3)
				left := describe(t, third)
				m.end(3)
				wantFresh(t, m.prepare(m.element(4, sent), sent), fresh)
				wantFiles(t, third, left)
				wantFiles(t, m.dirOf(2), fresh)
				m.wantWritten("data/large", 2)
			})
		})
	}
}
