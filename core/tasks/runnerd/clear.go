package runnerd

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/files/space"
)

// spoolsOne is the part of the results' share of the disk that one attempt may take: a quarter.
const spoolsOne = 4

// roomForOne is how much the output of one attempt may take behind its first part, if it
// takes so much now.
func roomForOne(dir string, now int64) int64 {
	u, err := space.Of(dir)
	if err != nil {
		return 0
	}
	return min(u.Share().Bytes/spoolsOne, u.Room(space.Amount{Bytes: now}).Bytes)
}

func spoolsDir(dataDir string) string { return filepath.Join(dataDir, "spool") }

// Left is what an attempt has left on this machine: what it printed, and its directory.
type Left struct {
	Fence         core.Fence
	Bytes, Inodes int64
	Written       int64 // when that was last changed, in Unix nanoseconds
	Failed        bool  // the attempt
}

func (l *Left) add(other Left) {
	l.Bytes, l.Inodes = l.Bytes+other.Bytes, l.Inodes+other.Inodes
	l.Written, l.Failed = max(l.Written, other.Written), l.Failed || other.Failed
}

// Output is all that attempts have left in a data directory. One goroutine at a time may use it.
type Output struct {
	dataDir string
	dirs    map[string]Left         // what was found below each directory, by its path
	others  map[core.Fence][]string // files that drop would find only by listing their directory
}

// OutputOf returns the output in a data directory.
func OutputOf(dataDir string) *Output { return &Output{dataDir: dataDir} }

// List returns what the attempts that are not live have left, sorted by fence.
func (o *Output) List(live func(core.Fence) bool) ([]Left, error) {
	var all []Left
	dirs := map[string]Left{}
	o.others = map[core.Fence][]string{}
	var st unix.Statfs_t
	tmpfs := unix.Statfs(o.dataDir, &st) == nil && st.Type == unix.TMPFS_MAGIC
	for _, dir := range []string{spoolsDir(o.dataDir), workDir(o.dataDir)} {
		err := EachEntry(dir, func(info fs.FileInfo) {
			name, suffix, _ := strings.Cut(info.Name(), ".")
			number, err := strconv.ParseUint(name, 10, 64)
			if err != nil || live(core.Fence(number)) {
				return
			}
			left := usage(info, tmpfs)
			if info.IsDir() {
				path := filepath.Join(dir, info.Name())
				if left = o.dirs[path]; left.Written != info.ModTime().UnixNano() {
					left = usageBelow(path, tmpfs)
				}
				left.Written = info.ModTime().UnixNano()
				dirs[path] = left
			}
			left.Fence, left.Failed = core.Fence(number), "."+suffix == failedMark
			if suffix != "" && !left.Failed {
				o.others[left.Fence] = append(o.others[left.Fence], filepath.Join(dir, info.Name()))
			}
			all = append(all, left)
		})
		if err != nil {
			return nil, err
		}
	}
	o.dirs = dirs
	return Merge(all), nil
}

// Merge sorts a list by fence, and adds up the entries of each attempt. It overwrites the list.
func Merge(all []Left) []Left {
	slices.SortFunc(all, func(a, b Left) int { return cmp.Compare(a.Fence, b.Fence) })
	merged := all[:0]
	for _, left := range all {
		if n := len(merged); n > 0 && merged[n-1].Fence == left.Fence {
			merged[n-1].add(left)
		} else {
			merged = append(merged, left)
		}
	}
	return merged
}

// Drop deletes what an attempt has left.
func (o *Output) Drop(f core.Fence) error {
	err := drop(o.dataDir, f)
	for _, path := range o.others[f] {
		err = cmp.Or(err, removeAll(path))
	}
	return err
}

// EachEntry visits what is in a directory, if that exists, without holding all names at once.
func EachEntry(path string, visit func(fs.FileInfo)) error {
	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for err == nil {
		var infos []fs.FileInfo
		infos, err = dir.Readdir(1024) // leaves out what has just gone
		for _, info := range infos {
			visit(info)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return cmp.Or(err, dir.Close())
}

// usage returns what a file takes on disk. Holes take nothing, and hard links share,
// except that tmpfs counts an inode for each.
func usage(info fs.FileInfo, tmpfs bool) Left {
	stat := info.Sys().(*syscall.Stat_t)
	left := Left{Bytes: 512 * stat.Blocks, Inodes: 1, Written: info.ModTime().UnixNano()}
	if !info.IsDir() && stat.Nlink > 1 {
		if left.Bytes /= int64(stat.Nlink); !tmpfs {
			left.Inodes = 0
		}
	}
	return left
}

// usageBelow returns what a directory takes with all in it, as far as that can be seen.
func usageBelow(dir string, tmpfs bool) (all Left) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error { // never fails
		if err != nil {
			return nil
		}
		if info, err := e.Info(); err == nil {
			all.add(usage(info, tmpfs))
		}
		return nil
	})
	return all
}
