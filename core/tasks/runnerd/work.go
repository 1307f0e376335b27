package runnerd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"hb/core"
)

// workDir has a directory for each attempt that brings files or leaves some, named by its
// fence.
func workDir(dataDir string) string { return filepath.Join(dataDir, "work") }

// WorkDir is the directory of an attempt.
func WorkDir(dataDir string, f core.Fence) string { return filepath.Join(workDir(dataDir), f.String()) }

// SparesDir is the directory of the copies that wait for the next element; see package spares.
func SparesDir(dataDir string) string { return filepath.Join(workDir(dataDir), "spares") }

// MakeWorkDir makes the directory of an attempt, empty and of this process's user. With
// given, it can be given to another, who finds the way to it.
func MakeWorkDir(dataDir string, f core.Fence, given bool) (*os.Root, error) {
	if err := os.MkdirAll(workDir(dataDir), 0o711); err != nil {
		return nil, err
	}
	if given {
		// The user may pass through the data directory; whatever else is in there, only
		// this process's user can open.
		for _, dir := range []string{dataDir, workDir(dataDir)} {
			if err := passable(dir); err != nil {
				return nil, err
			}
		}
	}
	dir := WorkDir(dataDir, f)
	if err := removeAll(dir); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	return os.OpenRoot(dir)
}

// passable lets everybody through a directory, but not look into it.
func passable(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&0o011 == 0o011 {
		return err
	}
	return os.Chmod(dir, info.Mode().Perm()|0o011)
}

// drop deletes all that an attempt has left.
func drop(dataDir string, f core.Fence) error {
	if err := dropSpool(spoolPath(spoolsDir(dataDir), f)); err != nil {
		return err
	}
	return removeAll(WorkDir(dataDir, f))
}

// removeAll deletes a directory of an attempt, also where that has taken away the right to:
// the caches of some build tools are read-only.
func removeAll(dir string) error {
	err := os.RemoveAll(dir)
	if !errors.Is(err, fs.ErrPermission) || os.Chmod(dir, 0o700) != nil {
		return err
	}
	root, bad := os.OpenRoot(dir) // out of which no link leads
	if bad != nil {
		return err
	}
	defer root.Close()
	_ = fs.WalkDir(root.FS(), ".", func(path string, e fs.DirEntry, _ error) error {
		if e != nil && e.IsDir() {
			_ = root.Chmod(path, 0o700) // before it is read
		}
		return nil
	})
	return os.RemoveAll(dir)
}

// lasted notes that an attempt has ended now: what it has left is kept from then on, however
// long ago it wrote that. One that is told no directory to begin in has none of its own.
func (a *attempt) lasted(printed bool) {
	now := time.Now()
	if printed {
		_ = os.Chtimes(a.spool.path, now, now)
	}
	if a.exec.Cwd != "" {
		_ = os.Chtimes(WorkDir(a.dataDir, a.fence), now, now) // few have one
	}
}

// sealedMode marks the directory of an attempt that has ended. Root owns such a directory, and
// its group ID, which the mode gives no rights, records the ID of the user that the attempt ran as.
const sealedMode = fs.ModeDir | fs.ModeSticky | 0o700

// sealWorkDir closes the directory of an attempt that has ended to the attempt's user, as whom
// the tasks of other submitters may run, too.
func (a *attempt) sealWorkDir() error {
	if a.exec.User == nil || a.exec.Cwd == "" || a.exec.KeepChildren {
		return nil
	}
	dir := WorkDir(a.dataDir, a.fence)
	switch err := os.Chown(dir, 0, int(a.exec.User.Uid)); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return os.Chmod(dir, sealedMode)
}

// WorkDirUser returns the ID of the user whose attempt runs, or ran, in a directory.
func WorkDirUser(dir fs.FileInfo) int {
	stat := dir.Sys().(*syscall.Stat_t)
	if stat.Uid == 0 && dir.Mode() == sealedMode {
		return int(stat.Gid)
	}
	return int(stat.Uid)
}
