package daemon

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

// secrets gives attempts the secrets that their tasks ask for, as systemd gives credentials to
// services: CREDENTIALS_DIRECTORY names a directory with a file for each, which the task's
// user alone can read. An environment would be seen by whatever the task starts, and in many
// a report of a crash. The files are in memory (tmpfs), and go with the attempt.
//
// Only the loop calls it: what is written is small, and on no disk.
type secrets struct {
	open  func(key string) ([]byte, *core.Fault)
	data  string                // the node's data directory
	given map[core.Fence]string // the directories that there are
}

// credentialsVariable is what systemd calls it, and the programs that read credentials.
const credentialsVariable = "CREDENTIALS_DIRECTORY"

// give writes the secrets of some keys for an attempt and returns their directory.
func (s *secrets) give(f core.Fence, keys []string, to *wire.RunnerUser) (dir string, fault *core.Fault) {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	contents := make([][]byte, len(keys))
	for i, key := range keys {
		if contents[i], fault = s.open(key); fault != nil {
			return "", fault
		}
	}
	s.take(f) // of an order that is repeated
	base, err := s.place()
	if err != nil {
		return "", core.Faultf(core.CodeIO, "this member has no directory in memory for the task's secrets: %v", err)
	}
	dir = filepath.Join(base, f.String())
	s.given[f] = dir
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
		s.take(f)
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

// take deletes what an attempt was given.
func (s *secrets) take(f core.Fence) {
	if dir, given := s.given[f]; given {
		delete(s.given, f)
		removeGiven(dir)
	}
}

func removeGiven(dir string) {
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
	for _, place := range s.places() {
		if ours(place) != nil {
			continue
		}
		dirs, _ := os.ReadDir(place)
		for _, dir := range dirs {
			number, err := strconv.ParseUint(dir.Name(), 10, 64)
			if path := filepath.Join(place, dir.Name()); err == nil && live[core.Fence(number)] {
				s.given[core.Fence(number)] = path
			} else {
				removeGiven(path)
			}
		}
	}
}

// end deletes everything: no attempt is left.
func (s *secrets) end() {
	for _, place := range s.places() {
		if ours(place) == nil {
			_ = os.RemoveAll(place)
		}
	}
}

// places are where the directories may be, in the order of preference. What root has in /run
// nobody else can take the place of, and no end of a session deletes.
func (s *secrets) places() (list []string) {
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

// place makes the directory of the directories, through which their users may pass.
func (s *secrets) place() (string, error) {
	err := errors.New("neither /run nor /dev/shm is a tmpfs")
	for _, dir := range s.places() {
		if err = os.Mkdir(dir, 0o711); err == nil {
			err = os.Chmod(dir, 0o711) // whatever the umask is
		} else if errors.Is(err, fs.ErrExist) {
			err = ours(dir)
		}
		if err == nil {
			return dir, nil
		}
	}
	return "", err
}

// ours returns an error unless a directory is this process's user's, and not a link.
func ours(dir string) error {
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
