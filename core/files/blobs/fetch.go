package blobs

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hb/core/files/transfer"
)

const (
	// workers is how many pieces of a blob are fetched at a time, and fromOne how many
	// of one member.
	workers = 12
	fromOne = 4
	// abreast is how many pieces, one behind the other, are fetched in random order, and
	// asked how many of them a source is asked for at a time. So all who fetch a blob are
	// about as far, each gets others of its sender's pieces, and they pass them on at once.
	abreast = 16
	asked   = 2
	// callsToOne is how many other calls one member gets at a time, the rest waits: it would
	// end the oldest of more than 32.
	callsToOne = 24
	// planLimit is how long it may take to hear who gives some pieces.
	planLimit = 10 * time.Second
)

// Fetcher moves blobs between this member's store and others'.
type Fetcher struct {
	// IsDown, if it is set before the first use, reports whether the member at an address is down.
	IsDown func(netip.AddrPort) bool
	// Yield, if it is set before the first use, returns for how long this member must have sent no other
	// piece before it sends one of a blob to a member that fetches it aside. With 0 it does not wait.
	Yield func(ID) time.Duration

	store  *Store
	self   func() netip.AddrPort // where others reach this member
	client *http.Client          // for pieces
	calls  *http.Client          // for what may take long: it must not keep pieces waiting
	aside  *http.Client          // for the pieces that may be held back, for the same reason
	came   atomic.Int64          // bytes
	given  atomic.Int64

	excerpts excerpts
	incoming tally[netip.AddrPort] // see Source
	meters   tally[int64]          // see Meter
	metered  atomic.Int64
	traffic  traffic
}

// NewFetcher makes one for a store. Dial opens a stream to another member, on which both
// sides are known to be members.
func NewFetcher(s *Store, self func() netip.AddrPort, dial func(context.Context, netip.AddrPort) (net.Conn, error)) *Fetcher {
	f := &Fetcher{store: s, self: self}
	network := transfer.Network{
		Dial: func(ctx context.Context, host string) (net.Conn, error) {
			to, err := netip.ParseAddrPort(host)
			if err != nil {
				return nil, err
			}
			return dial(ctx, to)
		},
		IsDown: func(host string) bool {
			at, _ := netip.ParseAddrPort(host) // Dial refuses it
			return f.IsDown != nil && f.IsDown(at)
		},
	}
	f.client = transfer.NewClient(network, fromOne)
	f.calls = transfer.NewClient(network, callsToOne)
	f.aside = transfer.NewClient(network, fromOne)
	return f
}

// Client asks other members, whose addresses are the hosts of its URLs.
func (f *Fetcher) Client() *http.Client { return f.calls }

// Moved are the bytes that have come from other members, and gone to them.
func (f *Fetcher) Moved() (in, out int64) { return f.came.Load(), f.given.Load() }

// Close ends the streams that nobody uses, and deletes the pieces that ReadRanges has kept.
func (f *Fetcher) Close() {
	f.DropRanges()
	f.client.CloseIdleConnections()
	f.calls.CloseIdleConnections()
	f.aside.CloseIdleConnections()
}

// Absent says that none of those who were asked gave a blob.
type Absent struct {
	ID   ID
	Last error // what the last one said
	Sure bool  // all of them said that they do not have it
}

// Error names the blob.
func (a *Absent) Error() string {
	return fmt.Sprintf("none of the members asked has the file %s: %v", a.ID, a.Last)
}

// Unwrap gives what the last one said.
func (a *Absent) Unwrap() error { return a.Last }

// Fetch returns when a blob is here, whole; Store.Last has it outlive a loss of power. It comes from those of the
// sources that have it, and from whom they name. Several who want the same one share its way.
func (f *Fetcher) Fetch(ctx context.Context, id ID, sources []netip.AddrPort) error {
	for {
		if f.store.Has(id) {
			return nil
		}
		f.store.mu.Lock()
		a := f.store.arriving[id]
		f.store.mu.Unlock()
		if a == nil {
			return f.fetch(ctx, id, sources)
		}
		a.join(ctx)
		select {
		case <-a.done: // it is here now, or this one's own sources are tried
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (f *Fetcher) fetch(ctx context.Context, id ID, sources []netip.AddrPort) error {
	defer f.incoming.begin(id)()
	all, sources, err := f.find(ctx, id, sources)
	if err != nil {
		return err
	}
	return f.arrive(ctx, id, all, sources)
}

// Locate returns nil if one of the sources has a blob.
func (f *Fetcher) Locate(ctx context.Context, id ID, sources []netip.AddrPort) error {
	_, _, err := f.find(ctx, id, sources)
	return err
}

// find returns the sums of a blob, and the sources from the first that has it on.
func (f *Fetcher) find(ctx context.Context, id ID, sources []netip.AddrPort) (sums, []netip.AddrPort, error) {
	last, sure := errors.New("no other member could be asked"), true
	for len(sources) > 0 {
		all, err := f.sumsFrom(ctx, id, sources[0])
		if err == nil {
			return all, sources, nil
		}
		if ctx.Err() != nil {
			return sums{}, nil, ctx.Err()
		}
		last, sources, sure = err, sources[1:], sure && errors.Is(err, errNot)
	}
	return sums{}, nil, &Absent{ID: id, Last: last, Sure: sure}
}

// sumsFrom asks a member for the sums of a blob.
func (f *Fetcher) sumsFrom(ctx context.Context, id ID, from netip.AddrPort) (sums, error) {
	r, err := f.get(ctx, id, from, "/blobs/"+id.String(), nil)
	if err != nil {
		return sums{}, err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(io.LimitReader(r.Body, 8+MaxSize/PieceSize*32+1))
	if err != nil {
		return sums{}, err
	}
	return decode(id, b)
}

// get asks a member something about a blob.
func (f *Fetcher) get(ctx context.Context, id ID, from netip.AddrPort, path string, head http.Header) (*http.Response, error) {
	f.incoming.with(id, func(source *netip.AddrPort) { *source = from })
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+from.String()+path, nil)
	if err != nil {
		return nil, err
	}
	if head != nil {
		r.Header = head
	}
	if isAside(ctx) {
		r.Header.Set(asideHeader, "1")
		return ask(f.aside, r)
	}
	return ask(f.client, r)
}

func ask(c *http.Client, r *http.Request) (*http.Response, error) {
	answer, err := c.Do(r)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode < 300 {
		return answer, nil
	}
	defer answer.Body.Close()
	why, _ := io.ReadAll(io.LimitReader(answer.Body, 200))
	if answer.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%v %w", r.URL.Host, errNot)
	}
	return nil, fmt.Errorf("%v: %s", r.URL.Host, bytes.TrimSpace(why))
}

// errNot is the answer of a member without a blob.
var errNot = errors.New("does not have it")

// arrive fetches the pieces of a blob whose sums are known, unless somebody else has begun.
func (f *Fetcher) arrive(ctx context.Context, id ID, all sums, sources []netip.AddrPort) error {
	ctx, interrupt := context.WithCancelCause(ctx)
	defer interrupt(nil)
	a := newArrival(all, f.store.disk)
	if isAside(ctx) {
		a.interrupt = interrupt
	}
	if !f.store.begin(id, a) {
		return f.Fetch(ctx, id, sources)
	}
	err := a.open(ctx, f.store, id)
	if err == nil {
		f.reuse(ctx, id, a, sources[0])
		err = f.pieces(ctx, id, a, sources)
	}
	if err != nil && context.Cause(ctx) == errNeeded {
		err = errNeeded
	}
	return f.store.finish(id, a, err)
}

// wish is a piece that is to be fetched, and from whom; not valid: from a source.
type wish struct {
	piece int
	from  netip.AddrPort
	// failed is set if a request to the address in from has already failed.
	failed bool
}

// pieces fetches what is missing, several runs at a time.
func (f *Fetcher) pieces(ctx context.Context, id ID, a *arrival, sources []netip.AddrPort) error {
	d := &download{Fetcher: f, id: id, sums: a.sums, add: a.add, givers: &givers{all: sources}, partial: &a.partial}
	runs := make(chan run)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var group sync.WaitGroup
	missing := a.lacks()
	for range min(workers, len(missing)) {
		group.Go(func() {
			buf := buffers.Get().(*[PieceSize]byte)
			defer buffers.Put(buf)
			for r := range runs {
				if err := d.fetchRun(ctx, r, buf[:]); err != nil {
					cancel(err)
				}
			}
		})
	}
	for len(missing) > 0 && ctx.Err() == nil {
		missing = d.planRuns(ctx, missing, runs)
	}
	close(runs)
	group.Wait()
	return context.Cause(ctx)
}

// plan asks the first source who gives some pieces.
func (f *Fetcher) plan(ctx context.Context, id ID, some []int, from *givers) []wish {
	wishes, words := make([]wish, len(some)), make([]string, len(some))
	for i, piece := range some {
		wishes[i].piece, words[i] = piece, strconv.Itoa(piece)
	}
	if isAside(ctx) {
		return wishes
	}
	ctx, cancel := context.WithTimeout(ctx, planLimit)
	defer cancel()
	source := from.now()[0]
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+source.String()+"/blobs/"+id.String()+"/from?of="+strings.Join(words, ","), nil)
	if err != nil {
		return wishes
	}
	r.Header.Set(fromHeader, f.self().String())
	answer, err := ask(f.calls, r)
	if err != nil {
		from.failed(source)
		return wishes
	}
	defer answer.Body.Close()
	lines := bufio.NewScanner(io.LimitReader(answer.Body, int64(len(some))*64))
	for i := 0; i < len(some) && lines.Scan(); i++ {
		wishes[i].from, _ = netip.ParseAddrPort(lines.Text())
	}
	return wishes
}

// givers are the sources of a blob, those last that have failed: a machine without power is
// waited for a few times, and not for each piece.
type givers struct {
	mu  sync.Mutex
	all []netip.AddrPort
}

func (g *givers) now() []netip.AddrPort {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.all
}

// update replaces the sources, unless there are none. Those that are known keep their order, and come first.
func (g *givers) update(sources []netip.AddrPort) {
	if len(sources) == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	unlisted := map[netip.AddrPort]bool{}
	for _, at := range sources {
		unlisted[at] = true
	}
	var all []netip.AddrPort
	for _, at := range slices.Concat(g.all, sources) {
		if unlisted[at] {
			delete(unlisted, at)
			all = append(all, at)
		}
	}
	g.all = all
}

func (g *givers) failed(one netip.AddrPort) {
	g.mu.Lock()
	defer g.mu.Unlock()
	others := slices.DeleteFunc(slices.Clone(g.all), func(at netip.AddrPort) bool { return at == one })
	g.all = append(others, one)
}

// piece fetches one from whom the plan names, or else from the first source that gives it.
func (d *download) piece(ctx context.Context, w wish, buf []byte) ([]byte, error) {
	var last error
	path, vain := "/blobs/"+d.id.String()+"/"+strconv.Itoa(w.piece), http.Header{}
	if w.from.IsValid() && !w.failed {
		b, err := d.pieceFrom(ctx, w.from, path, nil, w.piece, buf)
		if err == nil {
			return b, nil
		}
	}
	if w.from.IsValid() {
		vain.Set(vainHeader, w.from.String())
	}
	for _, source := range d.givers.now() {
		b, err := d.pieceFrom(ctx, source, path, vain, w.piece, buf)
		if err == nil {
			return b, nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		d.givers.failed(source)
		last = err
	}
	return nil, &Absent{ID: d.id, Last: last}
}

// pieceFrom gets a piece from one member.
func (d *download) pieceFrom(ctx context.Context, from netip.AddrPort, path string, head http.Header, piece int, buf []byte) ([]byte, error) {
	r, err := d.get(ctx, d.id, from, path, head)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	b, err := d.readPiece(r.Body, from, piece, buf)
	if err == nil {
		readEnd(r.Body)
	}
	return b, err
}

// readEnd reads a response body to EOF, so that its connection can be reused.
func readEnd(body io.Reader) { _, _ = io.Copy(io.Discard, io.LimitReader(body, 1)) }

// readPiece reads a piece from a member's answer, and checks it.
func (d *download) readPiece(body io.Reader, from netip.AddrPort, piece int, buf []byte) ([]byte, error) {
	b := buf[:d.sums.length(piece)]
	if d.partial != nil {
		counted := &countingReader{Reader: body, total: d.partial}
		defer counted.subtract()
		body = counted
	}
	if _, err := io.ReadFull(body, b); err != nil {
		return nil, err
	}
	if !d.sums.fits(piece, b) {
		return nil, fmt.Errorf("%v gave a wrong piece", from)
	}
	d.came.Add(int64(len(b)))
	d.count(d.id, len(b))
	return b, nil
}

// begin registers the arrival of a blob. It reports false if the blob is arriving already.
func (s *Store) begin(id ID, a *arrival) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.arriving[id] != nil {
		return false
	}
	s.arriving[id] = a
	return true
}

// finish ends the arrival of a blob. Without an error it is here now; else what has come is
// kept for the next try, unless it was abandoned.
func (s *Store) finish(id ID, a *arrival, err error) error {
	if err == nil {
		err = s.settle(id, a.sums, a.file)
	}
	s.mu.Lock()
	delete(s.arriving, id)
	if err != nil && a.isAbandoned && !a.isAwaited.Load() {
		_ = os.Remove(s.Path(id) + partOf) // or else it expires
	}
	s.mu.Unlock()
	close(a.done)
	if a.file != nil {
		a.file.Close() // it is synced, or not needed; who reads a piece right now looks again
	}
	return err
}

// known returns the sums of a blob that is here or is arriving. A blob that arrives aside does not count.
func (s *Store) known(id ID) (sums, error) {
	s.mu.Lock()
	a := s.arriving[id]
	s.mu.Unlock()
	if a != nil && !a.isAside() {
		return a.sums, nil
	}
	if _, err := os.Lstat(s.Path(id)); err != nil {
		return sums{}, err
	}
	return s.sumsOf(id)
}
