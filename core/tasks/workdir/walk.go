package workdir

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
)

// An Entry is a file or directory that Walk has found.
type Entry struct {
	fs.FileInfo
	Path   string   // relative to the top of the walk
	Parent *os.Root // open only during the visit
}

// Walk visits everything below a directory, in no particular order, and follows no symbolic links.
// Unlike fs.WalkDir, it takes names that are not UTF-8, and paths of any length. It skips what it
// cannot read, and returns the first such error. What is deleted meanwhile is no error.
func Walk(dir string, visit func(Entry)) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	return walk(root, "", visit)
}

// walk visits everything below root, whose own path is prefix, and closes root.
func walk(root *os.Root, prefix string, visit func(Entry)) error {
	defer func() { _ = root.Close() }() // it is only a handle
	subdirs, err := visitEntries(root, prefix, visit)
	for _, name := range subdirs {
		below, failed := root.OpenRoot(name)
		if failed == nil {
			failed = walk(below, path.Join(prefix, name), visit)
		}
		if !errors.Is(failed, fs.ErrNotExist) {
			err = cmp.Or(err, failed)
		}
	}
	return err
}

// visitEntries visits the entries of one directory, and returns the names of its subdirectories.
func visitEntries(root *os.Root, prefix string, visit func(Entry)) (subdirs []string, err error) {
	dir, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }() // it was only read
	for {
		infos, err := dir.Readdir(1024)
		for _, info := range infos {
			visit(Entry{FileInfo: info, Path: path.Join(prefix, info.Name()), Parent: root})
			if info.IsDir() {
				subdirs = append(subdirs, info.Name())
			}
		}
		if err == io.EOF {
			return subdirs, nil
		}
		if err != nil {
			return subdirs, err
		}
	}
}
