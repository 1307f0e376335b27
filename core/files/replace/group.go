package replace

import (
	"os"
	"sync"
	"time"

	"hb/core/linux/platform"
)

const (
	// MaxSyncs is how many files should be synced singly at a time. A file system serves concurrent
	// syncs with one write to its journal.
	MaxSyncs = 32
	// A batch is closed when it is full, or no file has joined it for batchPause. If it has fewer than minBatch
	// files, each is synced separately.
	batchPause = 5 * time.Millisecond
	minBatch   = 16
	// syncCost is how many bytes a disk writes, at least, in the time that one more sync takes.
	syncCost = 64 << 10
)

// A Group syncs the files that are committed at about the same time, with one sync of their file system. This
// sync also writes the unsynced data of other programs. If it would cost more time than it saves, each file is
// synced separately.
type Group struct {
	size   int
	disk   disk
	single chan struct{} // limits the single syncs

	mu   sync.Mutex
	open *batch
}

// disk has the system calls of a Group, which tests replace.
type disk struct {
	unsynced                  func() int64
	syncAll, sync, writeError func(*os.File) error
}

// A batch is a number of files that wait for one sync.
type batch struct {
	files  int
	full   chan struct{}
	done   chan struct{}
	synced bool // valid after done
}

// NewGroup returns a Group for batches of up to size files on the file system of f, or nil if that
// file system needs a sync for each file.
func NewGroup(f *File, size int) *Group {
	if !platform.CanSyncAll(f.File) {
		return nil
	}
	return newGroup(size, disk{platform.Unsynced, platform.SyncAll, (*os.File).Sync, platform.WriteError})
}

func newGroup(size int, d disk) *Group {
	return &Group{size: size, disk: d, single: make(chan struct{}, MaxSyncs)}
}

// sync returns when a file is on the disk. A nil Group syncs it at once.
func (g *Group) sync(f *os.File) error {
	if g == nil {
		return f.Sync()
	}
	b, isFirst := g.join()
	if isFirst {
		// The kernel reports an error only once, so a second sync of f could succeed falsely.
		if err := g.syncBatch(b, f); err != nil {
			return err
		}
	}
	<-b.done
	if b.synced {
		return g.disk.writeError(f)
	}
	g.single <- struct{}{}
	defer func() { <-g.single }()
	return g.disk.sync(f)
}

// join adds a file to the open batch.
func (g *Group) join() (b *batch, isFirst bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open == nil {
		g.open = &batch{full: make(chan struct{}), done: make(chan struct{})}
	}
	b = g.open
	b.files++
	if b.files == g.size {
		g.open = nil
		close(b.full)
	}
	return b, b.files == 1
}

// syncBatch waits until a batch is closed, and syncs the file system if that is cheaper than syncing each file.
func (g *Group) syncBatch(b *batch, first *os.File) error {
	defer close(b.done)
	files := g.gather(b)
	pays := files >= minBatch && g.disk.unsynced() <= int64(files)*syncCost
	if !pays || g.disk.syncAll(first) != nil {
		return nil // the error may concern another program's file, so each file is synced separately
	}
	// This reports a failed journal, and flushes the disk's cache after the last write of syncAll.
	err := g.disk.sync(first)
	b.synced = err == nil
	return err
}

// gather waits until no more files join a batch, closes it, and returns their number.
func (g *Group) gather(b *batch) (files int) {
	for isOpen := true; isOpen; {
		select {
		case <-b.full:
		case <-time.After(batchPause):
		}
		g.mu.Lock()
		if g.open == b && b.files == files {
			g.open = nil
		}
		files = b.files
		isOpen = g.open == b
		g.mu.Unlock()
	}
	return files
}
