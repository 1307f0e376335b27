package runnerd

import (
	"errors"
	"fmt"
	"hash/maphash"
	"io/fs"
	"os"
	"path"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/bundle"
	"hb/core/files/replace"
)

// manifestPath is the file that lists what was unpacked into the directory of an attempt.
func manifestPath(dataDir string, f core.Fence) string { return WorkDir(dataDir, f) + ".sent" }

// WriteManifest stores what was unpacked into the directory of an attempt.
func WriteManifest(dataDir string, f core.Fence, m *bundle.Manifest) error {
	return os.WriteFile(manifestPath(dataDir, f), m.Bytes(), 0o600)
}

// ReadManifest returns what WriteManifest has stored, or nil if that is missing or damaged.
func ReadManifest(dataDir string, f core.Fence) *bundle.Manifest {
	b, err := os.ReadFile(manifestPath(dataDir, f))
	if err != nil {
		return nil
	}
	return bundle.ParseManifest(b)
}

// RemoveWorkDir deletes the directory of an attempt, and its manifest.
func RemoveWorkDir(dataDir string, f core.Fence) error {
	if err := os.Remove(manifestPath(dataDir, f)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return removeAll(WorkDir(dataDir, f))
}

// maxSharedInputs is how many files sharedInputs remembers, at 16 bytes each.
const maxSharedInputs = 1 << 18

// sharedInputs keeps one copy of an input that many attempts have left unchanged. Each attempt
// runs with a copy of its own; when it has ended, that becomes a hard link to an earlier one.
type sharedInputs struct {
	mu      sync.Mutex
	seed    maphash.Seed
	holders map[uint64]core.Fence // by the hash of a variant: an ended attempt with such a file
}

// inputKey is what two files must agree in, apart from their contents, to become one.
type inputKey struct {
	name           string
	size, modified int64
	mode           fs.FileMode
	uid, gid       uint32
}

func keyOf(name string, info fs.FileInfo) inputKey {
	stat := info.Sys().(*syscall.Stat_t)
	return inputKey{name, info.Size(), info.ModTime().UnixNano(), info.Mode(), stat.Uid, stat.Gid}
}

// maxVariants is how many files that differ only in their contents can be shared at a time.
// A reproducible build gives all its files one time of modification.
const maxVariants = 4

// A variant is one of the files that an inputKey describes.
type variant struct {
	inputKey
	n int
}

// holder returns the attempt that holds the shared copy of v. It first makes f the holder
// if there is none, or if the current holder is former.
func (s *sharedInputs) holder(v variant, f, former core.Fence) core.Fence {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holders == nil || len(s.holders) >= maxSharedInputs {
		s.holders = map[uint64]core.Fence{}
		s.seed = maphash.MakeSeed()
	}
	hash := maphash.Comparable(s.seed, v)
	if known, ok := s.holders[hash]; ok && known != former {
		return known
	}
	s.holders[hash] = f
	return f
}

// link replaces a file in own, the directory of attempt f, with a hard link to an identical
// file of another attempt. If there is no such file, f's copy becomes the shared one.
//
// After linking, f becomes the holder, because its directory expires last. Doing that before
// the link would let another attempt link to f's private copy and keep it on the disk.
func (s *sharedInputs) link(own, work *os.Root, key inputKey, f core.Fence) {
	v := variant{inputKey: key}
	holder := s.holder(v, f, f)
	for holder != f {
		err := linkIfEqual(own, work, path.Join(holder.String(), key.name), key)
		if err == errDifferent && v.n+1 < maxVariants {
			v.n++
			holder = s.holder(v, f, f)
			continue
		}
		holder = s.holder(v, f, holder)
		if err == nil {
			return
		}
	}
}

// share links the unchanged inputs of an attempt that has ended. A file that cannot be linked
// stays as it is.
func (s *sharedInputs) share(dataDir string, f core.Fence) {
	sent := ReadManifest(dataDir, f)
	if sent == nil {
		return
	}
	work, err := os.OpenRoot(workDir(dataDir))
	if err != nil {
		return
	}
	defer func() { _ = work.Close() }() // it was only read
	own, err := work.OpenRoot(f.String())
	if err != nil {
		return
	}
	defer func() { _ = own.Close() }()
	_ = fs.WalkDir(own.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return nil
		}
		info, err := e.Info()
		if err != nil || !sent.Unchanged(name, info) || info.Sys().(*syscall.Stat_t).Nlink > 1 {
			return nil
		}
		s.link(own, work, keyOf(name, info), f)
		return nil
	})
}

var errDifferent = errors.New("the files differ")

// linkIfEqual replaces the file that key describes in own by a hard link to other, in work.
func linkIfEqual(own, work *os.Root, other string, key inputKey) error {
	from, err := work.OpenFile(other, os.O_RDONLY|syscall.O_LARGEFILE|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // it was only read
	info, err := from.Stat()
	if err != nil {
		return err
	}
	if keyOf(key.name, info) != key || !replace.Equal(from, own, key.name) {
		return errDifferent
	}
	dir, err := own.Open(path.Dir(key.name))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	before, err := dir.Stat()
	if err != nil {
		return err
	}
	const temp = ".hb-link"
	fd := int(dir.Fd())
	if err := unix.Linkat(unix.AT_FDCWD, fmt.Sprint("/proc/self/fd/", from.Fd()), fd, temp, unix.AT_SYMLINK_FOLLOW); err != nil {
		return err
	}
	if err := unix.Renameat(fd, temp, fd, path.Base(key.name)); err != nil {
		return errors.Join(err, unix.Unlinkat(fd, temp, 0))
	}
	return own.Chtimes(path.Dir(key.name), before.ModTime(), before.ModTime())
}
