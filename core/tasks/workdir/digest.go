package workdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/bundle"
)

// A power failure can damage files that have not reached the disk, even after their attempt has
// succeeded. Syncing them would make each task wait for the disk. So the log gets a digest of them,
// which shows any damage, and only the files that the digest does not cover are synced.

const (
	// maxDigested is how many bytes of an attempt's files a digest covers. More than that has mostly
	// reached the disk already, and would have to be read from there.
	maxDigested = 4 << 30
	// maxSingleSyncs is the number of files above which one sync of the file system is cheaper.
	maxSingleSyncs = 16
)

// DigestFiles returns a digest of the files that an attempt has created or resized in its directory,
// or 0 if it cannot read them all. Times do not count, because a copy of the data directory may not keep them.
func DigestFiles(dataDir string, f core.Fence) uint64 {
	digest, _ := digestFiles(dataDir, f)
	return digest
}

// SecureFiles returns DigestFiles for an attempt that has just ended, and syncs what that does not cover.
// The error is that of the sync. The digest is valid in either case.
func SecureFiles(dataDir string, f core.Fence) (uint64, error) {
	digest, uncovered := digestFiles(dataDir, f)
	if len(uncovered) == 0 {
		return digest, nil
	}
	return digest, syncFiles(Path(dataDir, f), uncovered)
}

// digestFiles is like DigestFiles, but also returns the written files whose contents the digest lacks.
func digestFiles(dataDir string, f core.Fence) (digest uint64, uncovered []string) {
	root, err := os.OpenRoot(Path(dataDir, f))
	if err != nil {
		return 0, nil
	}
	defer func() { _ = root.Close() }() // it was only read
	d := digester{root: root, sent: ReadManifest(dataDir, f), hash: xxhash.New(), left: maxDigested}
	if err := fs.WalkDir(root.FS(), ".", d.visit); err != nil {
		return 0, d.uncovered
	}
	return d.hash.Sum64(), d.uncovered
}

// A digester reads the directory of one attempt.
type digester struct {
	root      *os.Root
	sent      *bundle.Manifest // nil if nothing was sent
	hash      *xxhash.Digest
	left      int64 // how many more bytes it may read
	uncovered []string
}

// visit implements fs.WalkDirFunc.
func (d *digester) visit(name string, entry fs.DirEntry, err error) error {
	if err != nil || !entry.Type().IsRegular() {
		return err
	}
	info, err := entry.Info()
	if err != nil {
		return err
	}
	if d.sent.HasSize(name, info.Size()) {
		if !d.sent.Unchanged(name, info) {
			d.uncovered = append(d.uncovered, name)
		}
		return nil
	}
	_, _ = fmt.Fprintf(d.hash, "%q %d\n", name, info.Size()) // a hash never fails
	if info.Size() > d.left {
		d.uncovered = append(d.uncovered, name)
		return nil
	}
	d.left -= info.Size()
	file, err := openResult(d.root, name)
	if err != nil {
		return err
	}
	_, err = io.CopyN(d.hash, file, info.Size())
	return errors.Join(err, file.Close())
}

// openResult opens a file for reading, without blocking if it has become a pipe.
func openResult(root *os.Root, name string) (*os.File, error) {
	return root.OpenFile(name, os.O_RDONLY|syscall.O_LARGEFILE|syscall.O_NONBLOCK, 0)
}

// syncFiles syncs the named files below a directory. It skips those that this process may not read.
func syncFiles(dir string, names []string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // it was only read
	if len(names) > maxSingleSyncs {
		top, err := root.Open(".")
		if err != nil {
			return err
		}
		return errors.Join(unix.Syncfs(int(top.Fd())), top.Close())
	}
	var errs []error
	for _, name := range names {
		file, err := openResult(root, name)
		if err == nil {
			err = errors.Join(file.Sync(), file.Close())
		}
		if !errors.Is(err, fs.ErrPermission) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
