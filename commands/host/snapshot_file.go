package host

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"hb/core/files/planted"
)

// This file handles the names that people give for the file of a snapshot.

// isStream reports whether name leads to a device or a pipe, which must be written and not replaced.
func isStream(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}

// writeStream lets write write to a device or a pipe.
func writeStream(name string, write func(io.Writer) error) error {
	file, err := planted.Create(name, 0o600)
	if err != nil {
		return fileFault(name, err)
	}
	err = write(file)
	closeErr := file.Close()
	if err == nil && closeErr != nil {
		return fileFault(name, closeErr)
	}
	return err
}

// followLink returns the path of the file that name leads to. It returns name if there is no such file,
// or if the kernel protects the caller from that link.
func followLink(name string) string {
	link, err := os.Lstat(name)
	if err != nil || link.Mode().Type() != fs.ModeSymlink {
		return name
	}
	file, err := os.Stat(name)
	if err != nil {
		return name
	}
	path, err := filepath.EvalSymlinks(name)
	if err != nil {
		return name
	}
	if found, err := os.Lstat(path); err != nil || !os.SameFile(file, found) {
		return name
	}
	return path
}

// openSnapshot opens a file for reading. The name - stands for the standard input, unless a file has it.
func openSnapshot(name string) (*os.File, error) {
	file, err := os.Open(name)
	if name == "-" && errors.Is(err, fs.ErrNotExist) {
		return os.Open("/dev/stdin")
	}
	return file, err
}
