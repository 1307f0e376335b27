package synced

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/tasks/workdir"
)

const (
	// maxSingleSyncs is the number of files and directories above which a batch syncs the whole file
	// system. That takes one commit of its journal, but also writes what other programs have left in memory.
	maxSingleSyncs = 256
	// writeStep is how many bytes of a large file are written at a time. A sync of the log waits for
	// one such step, where it could otherwise wait for gigabytes.
	writeStep = 4 << 20
	// largeDir is the number of bytes above which the directory of an attempt is a batch of its own.
	largeDir = 64 << 20
)

// A batch is the attempts whose directories are synced together.
type batch struct {
	dataDir string
	fences  []core.Fence
	entries int   // how many files and directories they have
	bytes   int64 // what those take on the disk
	hidden  bool  // some cannot be listed by this process
}

// measure returns the batch of one attempt.
func measure(dataDir string, f core.Fence) *batch {
	b := &batch{dataDir: dataDir, fences: []core.Fence{f}, entries: 1}
	err := workdir.Walk(workdir.Path(dataDir, f), func(e workdir.Entry) {
		b.entries++
		b.bytes += allocated(e)
	})
	b.hidden = err != nil && !errors.Is(err, fs.ErrNotExist)
	return b
}

func allocated(info fs.FileInfo) int64 { return 512 * info.Sys().(*syscall.Stat_t).Blocks }

// planBatches divides attempts into batches: one for all small directories, and then one for each large one.
func planBatches(dataDir string, fences []core.Fence) []*batch {
	small := &batch{dataDir: dataDir}
	var large []*batch
	for _, f := range fences {
		one := measure(dataDir, f)
		if one.bytes > largeDir {
			large = append(large, one)
			continue
		}
		small.fences = append(small.fences, f)
		small.entries += one.entries
		small.bytes += one.bytes
		small.hidden = small.hidden || one.hidden
	}
	if len(small.fences) == 0 {
		return large
	}
	return append([]*batch{small}, large...)
}

// syncDirs syncs the directories of attempts, without looking into them if they are many.
func syncDirs(dataDir string, fences []core.Fence) error {
	if len(fences) > maxSingleSyncs {
		return syncFileSystem(workdir.Dir(dataDir))
	}
	var errs []error
	for _, b := range planBatches(dataDir, fences) {
		errs = append(errs, b.sync())
	}
	return errors.Join(errs...)
}

// sync returns when all files of the batch are on the disk.
func (b *batch) sync() error {
	// Writing all data first lets the first sync commit the metadata of all files at once.
	if b.entries <= maxSingleSyncs || b.bytes > writeStep {
		if _, err := b.forEach(writeData); err != nil {
			return err
		}
	}
	if b.entries <= maxSingleSyncs && !b.hidden {
		all, err := b.forEach((*os.File).Sync)
		if err != nil {
			return err
		}
		if all {
			return syncPath(workdir.Dir(b.dataDir))
		}
	}
	return syncFileSystem(workdir.Dir(b.dataDir))
}

// forEach calls do for each regular file and directory of the batch, and reports whether that has
// worked for all. It returns an error only if data was lost.
func (b *batch) forEach(do func(*os.File) error) (all bool, err error) {
	all = true
	note := func(failed error) {
		if isLoss(failed) {
			err = failed
		}
		all = all && (failed == nil || errors.Is(failed, fs.ErrNotExist))
	}
	use := func(file *os.File, failed error) {
		if failed == nil {
			failed = errors.Join(do(file), file.Close())
		}
		note(failed)
	}
	for _, f := range b.fences {
		dir := workdir.Path(b.dataDir, f)
		note(workdir.Walk(dir, func(e workdir.Entry) {
			if e.IsDir() || e.Mode().IsRegular() {
				use(e.Parent.OpenFile(e.Name(), openFlags, 0))
			}
		}))
		use(os.OpenFile(dir, openFlags, 0))
	}
	return all, err
}

// openFlags open a file of a task without blocking, even if it has just become a pipe.
const openFlags = os.O_RDONLY | syscall.O_LARGEFILE | syscall.O_NONBLOCK

// isLoss reports whether an error says that the disk has not taken some data. The kernel reports
// that only once, so another sync would succeed and prove nothing.
func isLoss(err error) bool {
	return errors.Is(err, unix.EIO) || errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}

// writeData writes the contents of a file to the disk, in steps of writeStep. It skips holes, and
// syncs no metadata.
func writeData(file *os.File) error {
	const flags = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	fd := int(file.Fd())
	if allocated(info) < writeStep/16 {
		// Waiting for each of many small files would leave the disk idle most of the time.
		return unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE)
	}
	for offset := int64(0); offset < info.Size(); offset += writeStep {
		offset, err = unix.Seek(fd, offset, unix.SEEK_DATA)
		if err == unix.ENXIO {
			return nil // the rest is a hole
		}
		if err == nil {
			err = unix.SyncFileRange(fd, offset, writeStep, flags)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// syncPath syncs one file or directory.
func syncPath(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	err = file.Sync()
	if errors.Is(err, unix.EINVAL) {
		err = nil // some file systems cannot sync a directory
	}
	return errors.Join(err, file.Close())
}

func syncFileSystem(dir string) error {
	file, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(os.NewSyscallError("syncfs", unix.Syncfs(int(file.Fd()))), file.Close())
}
