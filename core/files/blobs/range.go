package blobs

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"strconv"
	"sync"
)

// Lender reads parts of blobs. What is not here comes from others and is not kept: many
// members may each need little of a large blob.
type Lender struct {
	from   *Fetcher
	lately lately
}

// NewLender makes one.
func NewLender(f *Fetcher) *Lender { return &Lender{from: f} }

// Range reads so many bytes of a blob, and checks them as Reader does: from the disk if the
// blob is here, else from those of the sources that have it.
func (l *Lender) Range(ctx context.Context, id ID, sources []netip.AddrPort, begin, size uint64) (io.ReadCloser, error) {
	buf := buffers.Get().(*[PieceSize]byte)
	r := &part{next: int(begin / PieceSize), skip: int(begin % PieceSize), left: int64(size), end: func() { buffers.Put(buf) }}
	all, err := r.open(ctx, l, id, sources, buf[:])
	if end := begin + size; err == nil && (end < begin || end > uint64(all.size)) {
		err = errRange
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// errRange says that a blob has no such part.
var errRange = errors.New("the file is shorter than that")

// part reads some of the bytes of a blob.
type part struct {
	piece      func(int) ([]byte, error)
	next, skip int
	left       int64
	rest       []byte
	end        func()
}

// open finds out where the pieces come from.
func (p *part) open(ctx context.Context, l *Lender, id ID, sources []netip.AddrPort, buf []byte) (sums, error) {
	s := l.from.store
	all, err := s.sumsOf(id)
	if err == nil {
		file, err := os.Open(s.Path(id))
		if err != nil {
			return sums{}, err
		}
		done := p.end
		p.end = func() { file.Close(); done() }
		p.piece = func(n int) ([]byte, error) { return s.whole(id, file, all, n, buf) }
		return all, nil
	}
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errSums) {
		return sums{}, err
	}
	last, sure := errors.New("no other member could be asked"), true
	for ; len(sources) > 0; sources = sources[1:] {
		if all, err = l.from.sumsFrom(ctx, id, sources[0]); err == nil {
			p.piece = func(n int) ([]byte, error) { return l.piece(ctx, id, all, n, sources, buf) }
			return all, nil
		}
		last, sure = err, sure && errors.Is(err, errNot)
	}
	return sums{}, &Absent{ID: id, Last: last, Sure: sure}
}

// Read reads on.
func (p *part) Read(b []byte) (int, error) {
	if p.left == 0 {
		return 0, io.EOF
	}
	if len(p.rest) == 0 {
		piece, err := p.piece(p.next)
		if err != nil {
			return 0, err
		}
		p.rest = piece[p.skip:]
		p.next, p.skip = p.next+1, 0
	}
	n := copy(b, p.rest[:min(int64(len(p.rest)), p.left)])
	p.rest, p.left = p.rest[n:], p.left-int64(n)
	return n, nil
}

// Close closes it.
func (p *part) Close() error {
	p.end()
	return nil
}

// piece gives one that is not here, from the first source that has it.
func (l *Lender) piece(ctx context.Context, id ID, all sums, piece int, sources []netip.AddrPort, buf []byte) ([]byte, error) {
	if b, ok := l.lately.get(id, piece, buf); ok {
		return b, nil
	}
	var last error
	for _, source := range sources {
		// It does not say who asks: others would be sent on to this member.
		b, err := l.from.pieceFrom(ctx, source, "/blobs/"+id.String()+"/"+strconv.Itoa(piece), nil, all, piece, buf)
		if err == nil {
			l.lately.put(id, piece, b)
			return b, nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		last = err
	}
	return nil, &Absent{ID: id, Last: last}
}

// mostLately is how many pieces are remembered that came last: several parts that are
// needed one after the other may lie in one.
const mostLately = 16

// lately are those pieces.
type lately struct {
	mu   sync.Mutex
	next int
	all  [mostLately]struct {
		id    ID
		piece int
		bytes []byte
	}
}

func (l *lately) get(id ID, piece int, buf []byte) ([]byte, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.all {
		if p := &l.all[i]; p.bytes != nil && p.id == id && p.piece == piece {
			return buf[:copy(buf, p.bytes)], true
		}
	}
	return nil, false
}

func (l *lately) put(id ID, piece int, b []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &l.all[l.next]
	p.id, p.piece, p.bytes = id, piece, append(p.bytes[:0], b...)
	l.next = (l.next + 1) % len(l.all)
}
