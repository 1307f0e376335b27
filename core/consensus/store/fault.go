package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/text/shellwords"
)

// fault says in one line what is wrong with a file, with the exit code for it.
func fault(path string, err error) *core.Fault {
	var f *core.Fault
	switch {
	case errors.As(err, &f):
		return f
	case errors.Is(err, fs.ErrPermission):
		return core.Faultf(core.CodeDenied, "%s: %v", path, cause(err)).
			WithHint("the data directory must belong to the user who runs the node: as root, chown -R %d %s", os.Getuid(), shellwords.Quote(dataOf(path)))
	case errors.Is(err, unix.ENOTDIR):
		return core.Faultf(core.CodeConfig, "%s is a file, but must be a directory", path).WithHint(inTheWay)
	case errors.Is(err, unix.EISDIR):
		return core.Faultf(core.CodeConfig, "%s is a directory, but must be a file", path).WithHint(inTheWay)
	}
	return core.Faultf(core.CodeIO, "%s: %v", path, cause(err))
}

// dataOf is the data directory that a file is in.
func dataOf(path string) string {
	dir := filepath.Dir(path)
	switch filepath.Base(dir) {
	case walDir, snapDir, journalDir:
		return filepath.Dir(dir)
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return path
	}
	return dir
}

// inTheWay is for what the node has not made itself, and does not delete.
const inTheWay = "if it does not belong to hb, move it away; or choose another data directory with --data"

// cause takes the path out of an error, because the message has it already.
func cause(err error) error {
	var p *fs.PathError
	var l *os.LinkError
	switch {
	case errors.As(err, &p):
		return p.Err
	case errors.As(err, &l):
		return l.Err
	}
	return err
}
