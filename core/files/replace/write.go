package replace

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// A directory is an *os.Root or a prefix.
type directory interface {
	OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error)
	Lstat(name string) (fs.FileInfo, error)
	Remove(name string) error
}

// A prefix is a path up to its last slash. Unlike an os.Root it needs no right to read the directory.
type prefix string

// OpenFile is os.OpenFile.
func (p prefix) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(string(p)+name, flag, perm)
}

// Lstat is os.Lstat.
func (p prefix) Lstat(name string) (fs.FileInfo, error) { return os.Lstat(string(p) + name) }

// Remove is os.Remove.
func (p prefix) Remove(name string) error { return os.Remove(string(p) + name) }

// Write durably replaces whatever is at path by a file that only its owner can read. If write
// fails, nothing changes, and Write returns that error.
func Write(path string, write func(io.Writer) error) error {
	err := Swap(path, func(f *os.File) error {
		if err := write(f); err != nil {
			return err
		}
		return f.Sync()
	})
	if err != nil {
		return err
	}
	return SyncName(path)
}

// Swap is like Write, but syncs nothing. It is atomic only while the machine stays up.
func Swap(path string, write func(*os.File) error) error {
	if info, err := os.Lstat(path); err == nil && info.IsDir() {
		return &fs.PathError{Op: "replace", Path: path, Err: syscall.EISDIR} // os.Rename would say "file exists"
	}
	dir, name := filepath.Split(path)
	file, temp, err := createTemp(prefix(dir), name, 0o600)
	if err != nil {
		return err
	}
	if err = write(file); err == nil {
		err = os.Rename(dir+temp, path)
	}
	if err != nil {
		_, _ = os.Remove(dir+temp), file.Close() // or else the next call removes it
		return err
	}
	return file.Close()
}

// SyncName makes the creation, renaming or removal of path durable. In a directory that the
// caller may not read, that is left to the kernel.
func SyncName(path string) error {
	dir, _ := filepath.Split(path)
	if err := syncDir(prefix(dir)); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}
