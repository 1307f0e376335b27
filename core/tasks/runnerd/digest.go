package runnerd

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/cespare/xxhash/v2"

	"hb/core"
)

// These limits keep large results from being read twice.
const (
	// digestTail is how many bytes at the end of each file count for a digest. The end reaches the disk last.
	digestTail = 1 << 20
	// digestTotal is how many bytes count in all. Of further files, only the names and sizes do.
	digestTotal = 64 << 20
)

// DigestFiles returns a digest of the files that an attempt has created or resized in its directory:
// their names, their sizes and their last bytes. It returns 0 if it cannot read them all.
// Times do not count, because a copy of the data directory may not keep them.
//
// hb does not sync these files, because each task would then wait for the disk. The log has their
// digest instead, which shows after a power failure whether they have reached the disk.
func DigestFiles(dataDir string, f core.Fence) uint64 {
	root, err := os.OpenRoot(WorkDir(dataDir, f))
	if err != nil {
		return 0
	}
	defer func() { _ = root.Close() }() // it was only read
	sent := ReadManifest(dataDir, f)
	digest := xxhash.New()
	left := int64(digestTotal)
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err != nil || sent.HasSize(name, info.Size()) {
			return err
		}
		tail := min(info.Size(), digestTail, left)
		left -= tail
		return digestFile(digest, root, name, info.Size(), tail)
	})
	if err != nil {
		return 0
	}
	return digest.Sum64()
}

// digestFile writes the name, the size and the last tail bytes of a file to w.
func digestFile(w io.Writer, root *os.Root, name string, size, tail int64) error {
	if _, err := fmt.Fprintf(w, "%q %d\n", name, size); err != nil || tail == 0 {
		return err
	}
	file, err := root.OpenFile(name, os.O_RDONLY|syscall.O_LARGEFILE|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	_, err = io.CopyN(w, io.NewSectionReader(file, size-tail, tail), tail)
	return err
}
