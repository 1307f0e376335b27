package blobs

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/textproto"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"hb/core/files/transfer"
)

const (
	// keepPatience is how long a member may take to keep a whole blob. It gives up itself if the pieces stall.
	keepPatience = 12 * time.Hour
	// haveHeader in a request asks for a status 102 every reportEvery. In each of those responses it
	// has the bytes that the member has of the blob.
	haveHeader  = "Hb-Have"
	reportEvery = 250 * time.Millisecond
)

type progressKey struct{}

// WithProgress returns a context with which Keep calls report several times a second. It passes the bytes
// that the member has, and whether this member is holding pieces back. Members before hb 0.13 report nothing.
func WithProgress(ctx context.Context, report func(bytes int64, yielding bool)) context.Context {
	return context.WithValue(ctx, progressKey{}, report)
}

// Keep has another member fetch a blob that is here, and returns when that has it on disk, so
// that it outlives a loss of power.
func (f *Fetcher) Keep(ctx context.Context, id ID, member netip.AddrPort) error {
	defer f.Meter(id)() // the copies of other clients may be queued behind this one
	header := http.Header{}
	if isAside(ctx) {
		header.Set(asideHeader, "1")
	}
	if report, ok := ctx.Value(progressKey{}).(func(int64, bool)); ok {
		header.Set(haveHeader, "report")
		aside := isAside(ctx)
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{Got1xxResponse: func(_ int, h textproto.MIMEHeader) error {
			bytes, err := strconv.ParseInt(h.Get(haveHeader), 10, 64)
			if err == nil {
				report(bytes, aside && f.traffic.hasHeldBack(2*reportEvery))
			}
			return nil
		}})
	}
	return f.request(ctx, http.MethodPost, member, id, "/keep", header)
}

// Send has another member fetch a blob that is here, which a task will soon need there.
func (f *Fetcher) Send(ctx context.Context, id ID, member netip.AddrPort) error {
	return f.request(ctx, http.MethodPost, member, id, "/fetch", http.Header{})
}

// Abandon has a member delete what it has got of a blob by a Keep that was cancelled.
func (f *Fetcher) Abandon(ctx context.Context, id ID, member netip.AddrPort) error {
	return f.request(ctx, http.MethodDelete, member, id, "/part", http.Header{})
}

// IsAt reports whether a member has a blob or is fetching it. A copy that it fetches aside does not count.
func (f *Fetcher) IsAt(ctx context.Context, id ID, member netip.AddrPort) (bool, error) {
	err := f.request(ctx, http.MethodHead, member, id, "", http.Header{})
	if errors.Is(err, errNot) {
		return false, nil
	}
	return err == nil, err
}

// request sends a request about a blob whose answer has no body.
func (f *Fetcher) request(ctx context.Context, method string, member netip.AddrPort, id ID, suffix string, header http.Header) error {
	ctx = transfer.WithOptions(ctx, transfer.Options{Patience: keepPatience})
	r, err := http.NewRequestWithContext(ctx, method, "http://"+member.String()+"/blobs/"+id.String()+suffix, nil)
	if err != nil {
		return err
	}
	r.Header = header
	r.Header.Set(fromHeader, f.self().String())
	answer, err := ask(f.calls, r)
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

// keep returns a handler that fetches a blob from the asker, and then calls last.
func (s *server) keep(last func(ID) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		id, err := ParseID(r.PathValue("id"))
		from, bad := netip.ParseAddrPort(r.Header.Get(fromHeader))
		if err != nil || bad != nil {
			http.Error(w, "expected an ID and an address", http.StatusBadRequest)
			return
		}
		stop := s.reportProgress(w, r, id)
		if !s.store.Intact(r.Context(), id) {
			err = s.fetchFor(r, id, from)
		}
		if err == nil {
			err = last(id)
		}
		stop()
		if err != nil {
			refuse(w, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

// fetchFor fetches a blob for a request, aside if that says so and no attempt needs the blob.
func (s *server) fetchFor(r *http.Request, id ID, from netip.AddrPort) error {
	if r.Header.Get(asideHeader) != "" {
		err := s.Fetch(Aside(r.Context()), id, []netip.AddrPort{from})
		if !errors.Is(err, errNeeded) {
			return err
		}
	}
	return s.Fetch(r.Context(), id, []netip.AddrPort{from})
}

// reportProgress answers a request that has haveHeader, until stop is called.
func (s *server) reportProgress(w http.ResponseWriter, r *http.Request, id ID) (stop func()) {
	if r.Header.Get(haveHeader) == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(r.Context())
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for {
			select {
			case <-time.After(reportEvery):
			case <-ctx.Done():
				return
			}
			w.Header().Set(haveHeader, strconv.FormatInt(s.store.bytesOf(id), 10))
			w.WriteHeader(http.StatusProcessing)
			w.Header().Del(haveHeader)
		}
	})
	return func() {
		cancel()
		reporter.Wait()
	}
}

// bytesOf returns about how many bytes are here of a blob, which may be arriving.
func (s *Store) bytesOf(id ID) int64 {
	s.mu.Lock()
	a := s.arriving[id]
	s.mu.Unlock()
	if a == nil {
		size, _ := s.Size(id) // 0 before it begins to arrive
		return size
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return int64(len(a.have)-a.missing)*PieceSize + a.partial.Load()
}

// A countingReader adds the bytes that it reads to a total.
type countingReader struct {
	io.Reader
	total *atomic.Int64
	own   int64
}

// Read implements io.Reader.
func (c *countingReader) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.own += int64(n)
	c.total.Add(int64(n))
	return n, err
}

// subtract takes the reader's bytes out of the total again.
func (c *countingReader) subtract() { c.total.Add(-c.own) }

func (s *server) abandon(w http.ResponseWriter, r *http.Request) {
	id, err := ParseID(r.PathValue("id"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.store.abandon(id)
	w.WriteHeader(http.StatusNoContent)
}

// abandon deletes what has come of a blob. If the blob is still arriving, finish does that.
func (s *Store) abandon(id ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.arriving[id]; a != nil {
		a.isAbandoned = true
		return
	}
	_ = os.Remove(s.Path(id) + partOf) // there may be none
}
