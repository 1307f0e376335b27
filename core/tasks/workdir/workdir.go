// Package workdir keeps the directories in which attempts run, if they bring files or leave some.
// They are in the directory work of the data directory, which may be a file system of its own:
//
//	FENCE/       the directory of an attempt
//	FENCE.sent   the list of what was unpacked into it
//	FENCE.*      other names are those of package synced
//	spares/      see package spares
package workdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"hb/core"
)

// Dir returns the parent of the directories of all attempts.
func Dir(dataDir string) string { return filepath.Join(dataDir, "work") }

// MakeDir creates Dir, unless it exists.
func MakeDir(dataDir string) error { return os.MkdirAll(Dir(dataDir), 0o711) }

// Path returns the directory of an attempt.
func Path(dataDir string, f core.Fence) string { return filepath.Join(Dir(dataDir), f.String()) }

// SparesDir returns the directory of the copies that wait for the next element; see package spares.
func SparesDir(dataDir string) string { return filepath.Join(Dir(dataDir), "spares") }

// Make creates the directory of an attempt, empty and owned by this process's user. If given is set,
// it lets other users pass through the parents, so that the directory can be given to one of them.
func Make(dataDir string, f core.Fence, given bool) (*os.Root, error) {
	if err := MakeDir(dataDir); err != nil {
		return nil, err
	}
	if given {
		// The user may pass through the data directory; whatever else is in there, only
		// this process's user can open.
		for _, dir := range []string{dataDir, Dir(dataDir)} {
			if err := MakePassable(dir); err != nil {
				return nil, err
			}
		}
	}
	dir := Path(dataDir, f)
	if err := RemoveAll(dir); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	return os.OpenRoot(dir)
}

// MakePassable lets everybody through a directory, but not look into it.
func MakePassable(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&0o011 == 0o011 {
		return err
	}
	return os.Chmod(dir, info.Mode().Perm()|0o011)
}

// RemoveAll is like os.RemoveAll, but also deletes directories that a task has made read-only,
// as some build tools do with their caches.
func RemoveAll(dir string) error {
	err := os.RemoveAll(dir)
	if !errors.Is(err, fs.ErrPermission) || os.Chmod(dir, 0o700) != nil {
		return err
	}
	_ = Walk(dir, func(e Entry) { // if it fails, so does the second try
		if e.IsDir() {
			_ = e.Parent.Chmod(e.Name(), 0o700) // Walk reads it afterwards
		}
	})
	return os.RemoveAll(dir)
}

// sealedMode marks the directory of an attempt that has ended. Root owns such a directory, and
// its group ID, which the mode gives no rights, records the ID of the user that the attempt ran as.
const sealedMode = fs.ModeDir | fs.ModeSticky | 0o700

// Seal closes the directory of an attempt that has ended to the user that it ran as, because the tasks
// of other submitters may run as that user, too. A directory that does not exist is no error.
func Seal(dataDir string, f core.Fence, uid int) error {
	dir := Path(dataDir, f)
	switch err := os.Chown(dir, 0, uid); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return os.Chmod(dir, sealedMode)
}

// Unseal undoes Seal. It returns an error if the directory is that of another user.
func Unseal(dataDir string, f core.Fence, uid, gid int) error {
	dir := Path(dataDir, f)
	info, err := os.Stat(dir)
	switch {
	case err != nil:
		return err
	case User(info) != uid:
		return syscall.EACCES
	case info.Mode() != sealedMode:
		return nil
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return err
	}
	return os.Chown(dir, uid, gid)
}

// User returns the ID of the user whose attempt runs, or ran, in a directory.
func User(dir fs.FileInfo) int {
	stat := dir.Sys().(*syscall.Stat_t)
	if stat.Uid == 0 && dir.Mode() == sealedMode {
		return int(stat.Gid)
	}
	return int(stat.Uid)
}

// IsApart reports whether Dir is on another file system than the data directory.
func IsApart(dataDir string) bool {
	var data, work syscall.Stat_t
	if syscall.Stat(dataDir, &data) != nil || syscall.Stat(Dir(dataDir), &work) != nil {
		return false
	}
	return data.Dev != work.Dev
}
