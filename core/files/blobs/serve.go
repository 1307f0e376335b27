package blobs

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// fromHeader has the address at which the asker gives pieces himself.
	fromHeader = "Hb-From"
	// vainHeader names the member to whom the asker was sent on in vain.
	vainHeader = "Hb-In-Vain"
	// crowdFor is how long it is remembered who has got what.
	crowdFor = 5 * time.Minute
	// meterStep is how many bytes a Meter counts at a time. They take a second at 256 kbit/s.
	meterStep = 32 << 10
)

// server answers other members. What it may be asked:
//
//	GET  /blobs/ID              the sums of its pieces
//	GET  /blobs/ID/from?of=N,N  who gives the asker each of these pieces: a line for each,
//	                            with an address, or empty: this member itself
//	GET  /blobs/ID/N            a piece
//	GET  /blobs/ID/N?count=K    up to K pieces from there on
//	GET  /blobs/ID/index        the hash and length of each of its chunks
//	GET  /blobs/ID/N/parts?of=FROM-TO,FROM-TO  these bytes of a piece
//	POST /blobs/ID/fetch        fetch it from the asker; the answer comes when it is there
//	POST /blobs/ID/keep         the same; the answer comes when it outlives a loss of power
//	DELETE /blobs/ID/part       delete what has come of it, unless an attempt waits for it
type server struct {
	*Fetcher
	mu     sync.Mutex
	crowds map[ID]*gathering
	slots  sendSlots
}

// gathering is a crowd, and when somebody asked last.
type gathering struct {
	*crowd
	last time.Time
}

// Handler answers other members.
func (f *Fetcher) Handler() http.Handler {
	s := &server{Fetcher: f, crowds: map[ID]*gathering{}}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /blobs/{id}", s.sums)
	mux.HandleFunc("GET /blobs/{id}/from", s.from)
	mux.HandleFunc("GET /blobs/{id}/{piece}", s.piece)
	mux.HandleFunc("GET /blobs/{id}/index", s.index)
	mux.HandleFunc("GET /blobs/{id}/{piece}/parts", s.parts)
	mux.HandleFunc("POST /blobs/{id}/fetch", s.keep(func(ID) error { return nil }))
	mux.HandleFunc("POST /blobs/{id}/keep", s.keep(f.store.Last))
	mux.HandleFunc("DELETE /blobs/{id}/part", s.abandon)
	return mux
}

func (s *server) sums(w http.ResponseWriter, r *http.Request) {
	id, err := ParseID(r.PathValue("id"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	all, err := s.store.known(id)
	if err != nil {
		refuse(w, err)
		return
	}
	w.Write(all.encode()) // whoever went away does not want it
}

func refuse(w http.ResponseWriter, err error) {
	status := http.StatusInternalServerError
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, errDamaged), errors.Is(err, errSums):
		status = http.StatusNotFound
	case errors.Is(err, errNotYet):
		status = http.StatusServiceUnavailable
	}
	http.Error(w, err.Error(), status)
}

var buffers = sync.Pool{New: func() any { return new([PieceSize]byte) }}

func (s *server) piece(w http.ResponseWriter, r *http.Request) {
	id, err := ParseID(r.PathValue("id"))
	piece, bad := strconv.Atoi(r.PathValue("piece"))
	if err != nil || bad != nil {
		http.Error(w, "expected a piece: /blobs/ID/N", http.StatusBadRequest)
		return
	}
	if failed, err := netip.ParseAddrPort(r.Header.Get(vainHeader)); err == nil {
		s.mu.Lock()
		if g := s.crowds[id]; g != nil {
			g.silent(failed)
		}
		s.mu.Unlock()
	}
	buf := buffers.Get().(*[PieceSize]byte)
	defer buffers.Put(buf)
	b, err := s.store.piece(id, piece, buf[:], r.Context().Done())
	if err != nil {
		refuse(w, err)
		return
	}
	count, _ := strconv.Atoi(r.URL.Query().Get("count")) // without one, a single piece is wanted
	if count <= 1 {
		w.Header()["Content-Length"] = []string{strconv.Itoa(len(b))}
	}
	for sent := 1; s.send(w, r, id, b) == nil && sent < min(count, maxRun); sent++ {
		b, err = s.store.piece(id, piece+sent, buf[:], r.Context().Done())
		if err != nil {
			return // the peer asks for this piece alone, and then gets the error
		}
	}
}

// send writes a piece as soon as one of the server's slots is free. For a member that fetches aside,
// it yields to all other pieces instead.
func (s *server) send(w http.ResponseWriter, r *http.Request, id ID, piece []byte) (err error) {
	s.given.Add(int64(len(piece)))
	step := PieceSize
	if isMetered := s.count(id, 0); isMetered {
		step = meterStep
	}
	write := func(before func()) {
		for part := range slices.Chunk(piece, step) {
			before()
			if _, err = w.Write(part); err != nil {
				return
			}
			s.count(id, len(part))
		}
	}
	if r.Header.Get(asideHeader) != "" {
		ctx, cancel := context.WithTimeout(r.Context(), maxYield)
		defer cancel()
		write(func() { s.yield(ctx, id) })
		return err
	}
	defer s.traffic.begin()()
	s.slots.run(r.Context(), func() { write(func() {}) })
	return err
}

// from says who is to give some pieces.
func (s *server) from(w http.ResponseWriter, r *http.Request) {
	id, err := ParseID(r.PathValue("id"))
	from, bad := netip.ParseAddrPort(r.Header.Get(fromHeader))
	if err != nil || bad != nil {
		http.Error(w, "expected an ID and an address", http.StatusBadRequest)
		return
	}
	all, err := s.store.known(id)
	if err != nil {
		refuse(w, err)
		return
	}
	var answer strings.Builder
	s.mu.Lock()
	defer s.mu.Unlock()
	crowd := s.crowd(id, pieces(all.size))
	for word := range strings.SplitSeq(r.URL.Query().Get("of"), ",") {
		if piece, err := strconv.Atoi(word); err == nil && piece >= 0 && piece < pieces(all.size) {
			if to, ok := crowd.ask(piece, from); ok {
				answer.WriteString(to.String())
			}
		}
		answer.WriteByte('\n')
	}
	io.WriteString(w, answer.String())
}

// crowd is that of a blob. The caller has the lock.
func (s *server) crowd(id ID, pieces int) *crowd {
	now := time.Now()
	for id, g := range s.crowds { // each on its own
		if now.Sub(g.last) > crowdFor {
			delete(s.crowds, id)
		}
	}
	g := s.crowds[id]
	if g == nil {
		g = &gathering{crowd: newCrowd(pieces)}
		s.crowds[id] = g
	}
	g.last = now
	return g.crowd
}
