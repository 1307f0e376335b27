package blobs

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxExcerpts is how many excerpts are kept, unless more are being read.
	maxExcerpts = 16
	// roomFactor is how many times their size the excerpts must leave for what tasks write.
	roomFactor = 10
)

// An excerpt is what the readers of a blob that is not here share: one download, with all that it has
// learned about the sources and the link, and some pieces. Other members are never sent here for those.
type excerpt struct {
	fetcher *Fetcher
	id      ID

	locating  chan struct{} // held during connect
	isLocated atomic.Bool   // a source is known to have the blob
	download  *download     // set once, by connect
	cache     pieceCache
	running   chan struct{} // has an element for each run, which needs a buffer

	// excerpts.mu guards these.
	readers int
	used    time.Time
}

// connect makes the download use the sources. It fails unless one of them has the blob.
func (e *excerpt) connect(ctx context.Context, sources []netip.AddrPort) error {
	select {
	case e.locating <- struct{}{}:
		defer func() { <-e.locating }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if !e.isLocated.Load() {
		all, holders, err := e.fetcher.find(ctx, e.id, sources)
		if err != nil {
			return err
		}
		if e.download == nil {
			e.cache.sums = all
			e.download = &download{Fetcher: e.fetcher, id: e.id, sums: all, add: e.cache.add, givers: &givers{all: holders}}
		}
		e.isLocated.Store(true)
	}
	e.download.givers.update(sources)
	return nil
}

// fetch downloads pieces into the cache. If that fails, their readers ask again and get the error.
func (e *excerpt) fetch(ctx context.Context, missing []*cachedPiece) {
	defer e.cache.abandon(missing)
	select {
	case e.running <- struct{}{}:
		defer func() { <-e.running }()
	case <-ctx.Done():
		return
	}
	buf := buffers.Get().(*[PieceSize]byte)
	defer buffers.Put(buf)
	wishes := make([]wish, len(missing))
	for i, cached := range missing {
		wishes[i].piece = cached.piece
	}
	for _, r := range runsOf(wishes, maxRun) {
		if e.download.fetchRun(ctx, r, buf[:]) != nil {
			return
		}
	}
}

// excerpts holds those of a Fetcher. The zero value is ready for use.
type excerpts struct {
	mu  sync.Mutex
	all []*excerpt // the most recently acquired last
}

// acquire returns the excerpt of a blob. The caller must release it.
func (x *excerpts) acquire(f *Fetcher, id ID) *excerpt {
	x.mu.Lock()
	defer x.mu.Unlock()
	var e *excerpt
	if i := slices.IndexFunc(x.all, func(e *excerpt) bool { return e.id == id }); i >= 0 {
		e = x.all[i]
		x.all = slices.Delete(x.all, i, i+1)
	} else {
		e = &excerpt{fetcher: f, id: id, locating: make(chan struct{}, 1), running: make(chan struct{}, workers)}
		e.cache = pieceCache{store: f.store, pieces: map[int]*cachedPiece{}}
	}
	e.readers++
	x.all = append(x.all, e)
	surplus := len(x.all) - maxExcerpts
	x.dropIdle(func(*excerpt) bool {
		surplus--
		return surplus >= 0
	})
	return e
}

// release ends a reader's use of an excerpt. If the disk is short of room, it deletes the oldest idle ones.
func (x *excerpts) release(e *excerpt) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e.readers--
	e.used = time.Now()
	kept := x.size()
	x.dropIdle(func(idle *excerpt) bool {
		size := idle.cache.size()
		if size == 0 || e.fetcher.store.Room(roomFactor*kept) == nil {
			return false
		}
		kept -= size
		return true
	})
}

// size returns the bytes that the excerpts take on the disk. The caller holds the lock.
func (x *excerpts) size() (bytes int64) {
	for _, e := range x.all {
		bytes += e.cache.size()
	}
	return bytes
}

// dropIdle deletes the excerpts without readers for which drop reports true. The caller holds the lock.
func (x *excerpts) dropIdle(drop func(*excerpt) bool) {
	x.all = slices.DeleteFunc(x.all, func(e *excerpt) bool {
		if e.readers > 0 || !drop(e) {
			return false
		}
		e.cache.close()
		return true
	})
}

// ClearRanges deletes the pieces that ReadRanges has kept of the blobs that are neither wanted nor were
// used after the given time. It returns the bytes that remain on the disk.
func (f *Fetcher) ClearRanges(wanted func(ID) bool, usedAfter time.Time) (bytes int64) {
	f.excerpts.mu.Lock()
	defer f.excerpts.mu.Unlock()
	f.excerpts.dropIdle(func(e *excerpt) bool { return !wanted(e.id) && !e.used.After(usedAfter) })
	return f.excerpts.size()
}

// DropRanges deletes the pieces that ReadRanges has kept, except for blobs that are being read.
func (f *Fetcher) DropRanges() { f.ClearRanges(func(ID) bool { return false }, time.Now()) }
