package blobs

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"sync"
)

// A Range is a part of a blob.
type Range struct {
	From, Size uint64
	// Shared says that other readers will want the same bytes.
	Shared bool
}

// errRange says that a blob has no such part.
var errRange = errors.New("the file is shorter than that")

// ReadRanges reads parts of a blob one after the other, and checks them as Reader does. If the blob is not
// here, it fetches only their pieces from the sources: many machines may each need little of a large blob.
func (f *Fetcher) ReadRanges(ctx context.Context, id ID, sources []netip.AddrPort, ranges ...Range) (io.ReadCloser, error) {
	all, err := f.store.sumsOf(id)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errSums) {
		return f.fetchRanges(ctx, id, sources, ranges)
	}
	if err != nil {
		return nil, err
	}
	cuts, err := cutsOf(all, ranges)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(f.store.Path(id))
	if err != nil {
		return nil, err
	}
	piece := func(i int, buf []byte) ([]byte, error) { return f.store.whole(id, file, all, cuts[i].piece, buf) }
	return newRangeReader(cuts, piece, file.Close), nil
}

// A cut is the part of a Range that lies in one piece.
type cut struct {
	piece    int
	from, to int // in the piece
	shared   bool
}

func (c cut) size() int64 { return int64(c.to - c.from) }

func cutsOf(all sums, ranges []Range) (cuts []cut, err error) {
	for _, r := range ranges {
		end := r.From + r.Size
		if end < r.From || end > uint64(all.size) {
			return nil, errRange
		}
		for at := r.From; at < end; {
			from := at % PieceSize
			length := min(PieceSize-from, end-at)
			cuts = append(cuts, cut{piece: int(at / PieceSize), from: int(from), to: int(from + length), shared: r.Shared})
			at += length
		}
	}
	return cuts, nil
}

// A rangeReader reads cuts in order.
type rangeReader struct {
	cuts  []cut
	piece func(i int, buf []byte) ([]byte, error) // reads the piece of a cut
	pass  func()                                  // unless nil, is called in place of piece for a cut that is skipped
	close func() error
	buf   *[PieceSize]byte
	next  int
	rest  []byte
}

func newRangeReader(cuts []cut, piece func(int, []byte) ([]byte, error), close func() error) *rangeReader {
	return &rangeReader{cuts: cuts, piece: piece, close: close, buf: buffers.Get().(*[PieceSize]byte)}
}

// Read implements io.Reader.
func (r *rangeReader) Read(b []byte) (int, error) {
	if len(r.rest) == 0 {
		if r.next == len(r.cuts) {
			return 0, io.EOF
		}
		piece, err := r.piece(r.next, r.buf[:])
		if err != nil {
			return 0, err
		}
		r.rest = piece[r.cuts[r.next].from:r.cuts[r.next].to]
		r.next++
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Skip passes over n bytes. It neither reads nor checks the pieces that lie wholly within them.
func (r *rangeReader) Skip(n int64) error {
	buffered := min(n, int64(len(r.rest)))
	r.rest = r.rest[buffered:]
	n -= buffered
	for r.next < len(r.cuts) && n >= r.cuts[r.next].size() {
		n -= r.cuts[r.next].size()
		r.next++
		if r.pass != nil {
			r.pass()
		}
	}
	_, err := io.CopyN(io.Discard, r, n)
	return err
}

// Close implements io.Closer.
func (r *rangeReader) Close() error {
	buffers.Put(r.buf)
	return r.close()
}

// fetchRanges is ReadRanges for a blob that is not here.
func (f *Fetcher) fetchRanges(ctx context.Context, id ID, sources []netip.AddrPort, ranges []Range) (io.ReadCloser, error) {
	arrived := f.incoming.begin(id)
	e := f.excerpts.acquire(f, id)
	ctx, cancel := context.WithCancel(ctx)
	p := &prefetcher{excerpt: e, ctx: ctx}
	end := func() error {
		cancel()
		p.close()
		f.excerpts.release(e)
		arrived()
		return nil
	}
	err := e.connect(ctx, sources)
	if err == nil {
		p.cuts, err = cutsOf(e.download.sums, ranges)
	}
	if err != nil {
		return nil, errors.Join(err, end())
	}
	r := newRangeReader(p.cuts, p.piece, end)
	r.pass = p.pass
	return r, nil
}

// A prefetcher downloads pieces into an excerpt, a few runs ahead of one reader.
type prefetcher struct {
	excerpt *excerpt
	ctx     context.Context
	cuts    []cut
	ahead   []*cachedPiece // those of the next cuts
	passed  []*cachedPiece // those that were ahead when their cuts were skipped
	runs    sync.WaitGroup
}

// piece returns the piece of the cut i, which must be the next one.
func (p *prefetcher) piece(i int, buf []byte) ([]byte, error) {
	p.readAhead(p.cuts[i:])
	if len(p.ahead) > 0 {
		cached := p.ahead[0]
		select {
		case <-cached.done:
		case <-p.ctx.Done():
			return nil, context.Cause(p.ctx)
		}
		p.ahead = p.ahead[1:]
		defer p.excerpt.cache.release(cached)
		if b, ok := p.excerpt.cache.read(cached, buf); ok {
			return b, nil
		}
	}
	// The disk is full or has damaged the piece, or the run that should have brought it has ended early.
	b, err := p.excerpt.download.piece(p.ctx, wish{piece: p.cuts[i].piece}, buf)
	if err != nil {
		p.excerpt.isLocated.Store(false)
	}
	return b, err
}

// pass skips the next cut. A run may be writing its piece, whose slot must not be freed before that has ended.
func (p *prefetcher) pass() {
	if len(p.ahead) == 0 {
		return
	}
	p.passed = append(p.passed, p.ahead[0])
	p.ahead = p.ahead[1:]
}

// readAhead starts runs for the first of the remaining cuts. On a far link, there are two for each connection.
func (p *prefetcher) readAhead(rest []cut) {
	length := p.excerpt.download.runLength(len(rest) + fromOne - 1)
	window := 2 * fromOne * length
	if p.excerpt.download.isNear() {
		// Two connections fill a near link, and longer runs save the processor time of their requests.
		length = window / 2
	}
	for len(p.ahead)+length <= window {
		next := rest[len(p.ahead):]
		// The reader needs room to unpack the rest.
		held, missing := p.excerpt.cache.hold(next[:min(length, len(next))], int64(len(rest))*PieceSize)
		if len(held) == 0 {
			return
		}
		p.ahead = append(p.ahead, held...)
		if len(missing) > 0 {
			p.runs.Go(func() { p.excerpt.fetch(p.ctx, missing) })
		}
	}
}

// close waits for the runs, whose context must have ended.
func (p *prefetcher) close() {
	p.runs.Wait()
	for _, cached := range slices.Concat(p.passed, p.ahead) {
		p.excerpt.cache.release(cached)
	}
}
