package executor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/wire"
)

// secrets passes secrets to attempts as systemd passes credentials: CREDENTIALS_DIRECTORY names a
// directory on a tmpfs that only the task's user can read. Variables would leak into child
// processes and crash reports.
//
// Only the loop calls it; the writes are small and touch no disk.
type secrets struct {
	open func(key string) ([]byte, *core.Fault)
	data string                // the node's data directory
	dirs map[core.Fence]string // of each attempt
}

// credentialsVariable is what systemd calls it, and the programs that read credentials.
const credentialsVariable = "CREDENTIALS_DIRECTORY"

// write writes the secrets of some keys for an attempt and returns their directory.
func (s *secrets) write(f core.Fence, keys []string, to *wire.RunnerUser) (dir string, fault *core.Fault) {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	contents := make([][]byte, len(keys))
	for i, key := range keys {
		if contents[i], fault = s.open(key); fault != nil {
			return "", fault
		}
	}
	s.remove(f) // of an order that is repeated
	base, err := s.makeBaseDir()
	if err != nil {
		return "", core.Faultf(core.CodeIO, "this member has no directory in memory for the task's secrets: %v", err)
	}
	dir = filepath.Join(base, f.String())
	s.dirs[f] = dir
	err = os.Mkdir(dir, 0o700)
	for i := 0; i < len(keys) && err == nil; i++ {
		err = writeFor(filepath.Join(dir, keys[i]), contents[i], to)
	}
	if err == nil {
		err = os.Chmod(dir, 0o500)
	}
	if err == nil && to != nil {
		err = os.Chown(dir, int(to.Uid), int(to.Gid))
	}
	if err != nil {
		s.remove(f)
		return "", core.Faultf(core.CodeIO, "this member cannot write the task's secrets: %v", linux.Errno(err))
	}
	return dir, nil
}

func writeFor(path string, content []byte, to *wire.RunnerUser) error {
	err := os.WriteFile(path, content, 0o400)
	if err == nil && to != nil {
		err = os.Chown(path, int(to.Uid), int(to.Gid))
	}
	return err
}

// remove deletes what an attempt was given.
func (s *secrets) remove(f core.Fence) {
	if dir, given := s.dirs[f]; given {
		delete(s.dirs, f)
		removeDir(dir)
	}
}

func removeDir(dir string) {
	_ = os.Chmod(dir, 0o700)
	_ = os.RemoveAll(dir)            // what cannot be deleted is gone with the next boot
	_ = os.Remove(filepath.Dir(dir)) // unless others have theirs in it
}

// adopt deletes what earlier runs of this node have left of attempts that are over.
func (s *secrets) adopt(attempts []*wire.Started) {
	live := map[core.Fence]bool{}
	for _, a := range attempts {
		live[core.Fence(a.GetFence())] = true
	}
	for _, place := range s.baseDirs() {
		if checkOwnDir(place) != nil {
			continue
		}
		dirs, _ := os.ReadDir(place)
		for _, dir := range dirs {
			number, err := strconv.ParseUint(dir.Name(), 10, 64)
			if path := filepath.Join(place, dir.Name()); err == nil && live[core.Fence(number)] {
				s.dirs[core.Fence(number)] = path
			} else {
				removeDir(path)
			}
		}
	}
}

// removeAll deletes everything: no attempt is left.
func (s *secrets) removeAll() {
	for _, place := range s.baseDirs() {
		if checkOwnDir(place) == nil {
			_ = os.RemoveAll(place)
		}
	}
}

// baseDirs returns the possible parents of the attempts' directories, best first. Root prefers
// /run, where no other user can take the name and no logout deletes it.
func (s *secrets) baseDirs() (list []string) {
	dirs := []string{os.Getenv("XDG_RUNTIME_DIR"), "/dev/shm"}
	if os.Geteuid() == 0 {
		dirs[0] = "/run"
	}
	var st unix.Stat_t
	if unix.Stat(s.data, &st) != nil {
		return nil
	}
	for _, dir := range dirs {
		if filepath.IsAbs(dir) && inMemory(dir) {
			list = append(list, filepath.Join(dir, fmt.Sprintf("hb-secrets-%x-%x", st.Dev, st.Ino))) // no other node has that directory
		}
	}
	return list
}

// makeBaseDir creates the first usable base directory. All users may traverse it.
func (s *secrets) makeBaseDir() (string, error) {
	err := errors.New("neither /run nor /dev/shm is a tmpfs")
	for _, dir := range s.baseDirs() {
		if err = os.Mkdir(dir, 0o711); err == nil {
			err = os.Chmod(dir, 0o711) // whatever the umask is
		} else if errors.Is(err, fs.ErrExist) {
			err = checkOwnDir(dir)
		}
		if err == nil {
			return dir, nil
		}
	}
	return "", err
}

// checkOwnDir returns an error unless a directory is this process's user's, and not a link.
func checkOwnDir(dir string) error {
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if stat, is := info.Sys().(*syscall.Stat_t); !info.IsDir() || !is || int(stat.Uid) != os.Geteuid() {
		return fmt.Errorf("%s belongs to another user", dir)
	}
	return nil
}

func inMemory(dir string) bool {
	var st unix.Statfs_t
	return unix.Statfs(dir, &st) == nil && (uint32(st.Type) == unix.TMPFS_MAGIC || uint32(st.Type) == unix.RAMFS_MAGIC)
}
