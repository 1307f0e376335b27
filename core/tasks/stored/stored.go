// Package stored lists, measures and deletes the results that attempts have left on the machine that
// ran them. The results of an attempt are its output (package spool) and its directory (package workdir).
package stored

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
	"hb/core/tasks/spool"
	"hb/core/tasks/synced"
	"hb/core/tasks/workdir"
)

// A Result describes the output and the directory of one attempt.
type Result struct {
	Fence         core.Fence
	Bytes, Inodes int64
	Work          space.Amount // how much of that is in the directory work
	Written       int64        // when that was last changed, in Unix nanoseconds
	Failed        bool         // whether the attempt has failed
}

func (l *Result) add(other Result) {
	l.Bytes, l.Inodes = l.Bytes+other.Bytes, l.Inodes+other.Inodes
	l.Work.Bytes += other.Work.Bytes
	l.Work.Inodes += other.Work.Inodes
	l.Written, l.Failed = max(l.Written, other.Written), l.Failed || other.Failed
}

// Results are those of all attempts in a data directory. One goroutine at a time may use it.
type Results struct {
	dataDir string
	dirs    map[string]Result       // what was found below each directory, by its path
	others  map[core.Fence][]string // files that Remove would find only by listing their directory
}

// In returns the results in a data directory.
func In(dataDir string) *Results { return &Results{dataDir: dataDir} }

// List returns what the attempts that are not live have left, sorted by fence.
func (o *Results) List(live func(core.Fence) bool) ([]Result, error) {
	var all []Result
	dirs := map[string]Result{}
	o.others = map[core.Fence][]string{}
	for _, dir := range []string{spool.Dir(o.dataDir), workdir.Dir(o.dataDir)} {
		var st unix.Statfs_t
		tmpfs := unix.Statfs(dir, &st) == nil && st.Type == unix.TMPFS_MAGIC
		err := EachEntry(dir, func(info fs.FileInfo) {
			name, suffix, _ := strings.Cut(info.Name(), ".")
			number, err := strconv.ParseUint(name, 10, 64)
			if err != nil || live(core.Fence(number)) {
				return
			}
			left := usage(info, tmpfs)
			if synced.IsMark(info.Name()) {
				left.Written = 0 // a mark can be much younger than its results
			}
			if info.IsDir() {
				path := filepath.Join(dir, info.Name())
				if left = o.dirs[path]; left.Written != info.ModTime().UnixNano() {
					left = usageBelow(path, info, tmpfs)
				}
				left.Written = info.ModTime().UnixNano()
				dirs[path] = left
			}
			left.Fence, left.Failed = core.Fence(number), "."+suffix == spool.FailedMark
			if suffix != "" && !left.Failed {
				o.others[left.Fence] = append(o.others[left.Fence], filepath.Join(dir, info.Name()))
			}
			if dir == workdir.Dir(o.dataDir) {
				left.Work = space.Amount{Bytes: left.Bytes, Inodes: left.Inodes}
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
func Merge(all []Result) []Result {
	slices.SortFunc(all, func(a, b Result) int { return cmp.Compare(a.Fence, b.Fence) })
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
func (o *Results) Drop(f core.Fence) error {
	err := Remove(o.dataDir, f)
	for _, path := range o.others[f] {
		err = cmp.Or(err, workdir.RemoveAll(path))
	}
	return err
}

// Remove deletes the output and the directory of an attempt. Unlike Drop, it needs no earlier List,
// and leaves the small files that only a List finds.
func Remove(dataDir string, f core.Fence) error {
	if err := spool.Remove(dataDir, f); err != nil {
		return err
	}
	return workdir.RemoveAll(workdir.Path(dataDir, f))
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

// usage returns the space that a file takes on the disk, without its holes. The hard links to a file share
// its blocks and its inode, except on tmpfs, which counts an inode for each link.
func usage(info fs.FileInfo, tmpfs bool) Result {
	stat := info.Sys().(*syscall.Stat_t)
	left := Result{Bytes: 512 * stat.Blocks, Inodes: 1, Written: info.ModTime().UnixNano()}
	if !info.IsDir() && stat.Nlink > 1 {
		if left.Bytes /= int64(stat.Nlink); !tmpfs {
			left.Inodes = 0
		}
	}
	return left
}

// Has reports whether the output or the directory of an attempt is in a data directory.
func Has(dataDir string, f core.Fence) bool {
	for _, path := range []string{spool.Path(dataDir, f), workdir.Path(dataDir, f)} {
		if _, err := os.Lstat(path); err == nil {
			return true
		}
	}
	return false
}

// DirBytes returns the disk usage of an attempt's directory.
// It returns an error if it cannot read the whole directory.
func DirBytes(dataDir string, f core.Fence) (bytes int64, err error) {
	err = workdir.Walk(workdir.Path(dataDir, f), func(e workdir.Entry) { bytes += usage(e, false).Bytes })
	return bytes, err
}

// usageBelow returns what a directory takes with all in it, as far as that can be seen.
func usageBelow(path string, dir fs.FileInfo, tmpfs bool) Result {
	all := usage(dir, tmpfs)
	_ = workdir.Walk(path, func(e workdir.Entry) { all.add(usage(e, tmpfs)) })
	return all
}
