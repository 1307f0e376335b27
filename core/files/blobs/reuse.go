package blobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hb/core/delta"
)

const (
	// minReuse is the size from which a blob is compared with those that are here.
	minReuse = delta.MinSize
	// maxRelatives is how many blobs it is compared with, those nearest in size first. Together
	// they are at most relativeFactor times as big.
	maxRelatives   = 8
	relativeFactor = 4
	// A comparison reads the whole blob, so it must be able to save one minSaving-th of it.
	minSaving = 8
)

// span is a part of a piece, and where its bytes are found.
type span struct {
	at, length int      // in the piece
	file       *os.File // of a blob that is here; nil: they have to be fetched
	offset     int64    // in file
}

// largeBlob describes a blob of at least minReuse bytes that is here.
type largeBlob struct {
	size    int64
	since   time.Time
	senders []string // the users who have sent it to this process
}

// noteLarge records a blob that is here, if it is worth reusing. The caller holds the lock.
func (s *Store) noteLarge(id ID, size int64, since time.Time) {
	if _, known := s.large[id]; !known && size >= minReuse {
		s.large[id] = largeBlob{size: size, since: since}
	}
}

// relatives returns the blobs that most likely share files with one of that size. Unless sender
// is empty, they are among those that this user has sent.
func (s *Store) relatives(size int64, sender string) (ids []ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var newest ID // of the sender's: the likeliest base, whatever its size
	for id, blob := range s.large {
		if slices.Contains(blob.senders, sender) && blob.since.After(s.large[newest].since) {
			newest = id
		}
	}
	distance := func(id ID) int64 {
		if id == newest {
			return -1
		}
		return max(s.large[id].size-size, size-s.large[id].size)
	}
	budget := relativeFactor * size
	for _, id := range slices.SortedFunc(maps.Keys(s.large), func(a, b ID) int {
		return cmp.Or(cmp.Compare(distance(a), distance(b)), s.large[b].since.Compare(s.large[a].since))
	}) {
		if s.large[id].size <= budget && len(ids) < maxRelatives && (sender == "" || slices.Contains(s.large[id].senders, sender)) {
			ids, budget = append(ids, id), budget-s.large[id].size
		}
	}
	if total := relativeFactor*size - budget; total < size/minSaving {
		return nil
	}
	return ids
}

// reuse adds to an arrival the pieces of which parts are here in other blobs, and fetches only the
// rest of them. Whatever it cannot do is left to the ordinary transfer: the source may run an hb
// that has no indexes.
func (f *Fetcher) reuse(ctx context.Context, id ID, a *arrival, source netip.AddrPort) {
	if a.sums.size < minReuse {
		return
	}
	relatives := f.store.relatives(a.sums.size, "")
	if len(relatives) == 0 {
		return
	}
	wanted, err := f.chunksFrom(ctx, id, a.sums.size, source)
	if err != nil {
		return
	}
	here := make(map[delta.Chunk]span, len(wanted))
	for _, c := range wanted {
		here[c] = span{}
	}
	for _, relative := range relatives {
		file, err := os.Open(f.store.Path(relative))
		if err != nil {
			continue
		}
		defer func() { _ = file.Close() }() // it was only read
		chunks, _ := f.store.indexes.of(relative, file)
		offset := int64(0)
		for _, c := range chunks {
			if s, needed := here[c]; needed && s.file == nil {
				here[c] = span{file: file, offset: offset}
			}
			offset += int64(c.Length)
		}
	}
	f.assembleAll(ctx, id, a, source, spansOf(wanted, here, pieces(a.sums.size)))
}

// spansOf returns the spans that each piece consists of.
func spansOf(chunks []delta.Chunk, here map[delta.Chunk]span, pieces int) [][]span {
	all := make([][]span, pieces)
	piece, at := 0, 0
	for _, c := range chunks {
		s := here[c]
		for rest := int(c.Length); rest > 0; {
			s.at, s.length = at, min(rest, PieceSize-at)
			if n := len(all[piece]) - 1; n >= 0 && all[piece][n].file == s.file && (s.file == nil || all[piece][n].offset+int64(all[piece][n].length) == s.offset) {
				all[piece][n].length += s.length
			} else {
				all[piece] = append(all[piece], s)
			}
			rest, s.offset, at = rest-s.length, s.offset+int64(s.length), at+s.length
			if at == PieceSize {
				piece, at = piece+1, 0
			}
		}
	}
	return all
}

func (f *Fetcher) assembleAll(ctx context.Context, id ID, a *arrival, source netip.AddrPort, spans [][]span) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var group sync.WaitGroup
	slots := make(chan struct{}, fromOne)
	for _, piece := range a.lacks() {
		found := 0
		for _, s := range spans[piece] {
			if s.file != nil {
				found += s.length
			}
		}
		if found < delta.LargeFile || ctx.Err() != nil { // whole pieces can come from many members
			continue
		}
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			if f.assemble(ctx, id, a, source, piece, spans[piece]) != nil {
				cancel()
			}
		})
	}
	group.Wait()
}

// assemble puts a piece together, and adds it if it has the right sum.
func (f *Fetcher) assemble(ctx context.Context, id ID, a *arrival, source netip.AddrPort, piece int, spans []span) error {
	buf := buffers.Get().(*[PieceSize]byte)
	defer buffers.Put(buf)
	var words []string
	for _, s := range spans {
		if s.file == nil {
			words = append(words, fmt.Sprint(s.at, "-", s.at+s.length))
		} else if _, err := s.file.ReadAt(buf[s.at:][:s.length], s.offset); err != nil {
			return err
		}
	}
	if len(words) > 0 {
		r, err := f.get(ctx, id, source, fmt.Sprintf("/blobs/%v/%d/parts?of=%s", id, piece, strings.Join(words, ",")), nil)
		if err != nil {
			return err
		}
		defer func() { _ = r.Body.Close() }()
		for _, s := range spans {
			if s.file != nil {
				continue
			}
			if _, err := io.ReadFull(r.Body, buf[s.at:][:s.length]); err != nil {
				return err
			}
			f.came.Add(int64(s.length))
		}
	}
	if b := buf[:a.sums.length(piece)]; a.sums.fits(piece, b) {
		return a.add(piece, b)
	}
	return nil
}

// chunksFrom asks a member for the index of a blob.
func (f *Fetcher) chunksFrom(ctx context.Context, id ID, size int64, from netip.AddrPort) ([]delta.Chunk, error) {
	r, err := f.get(ctx, id, from, "/blobs/"+id.String()+"/index", nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(r.Body, delta.MaxChunks*delta.ChunkRecord))
	if err != nil {
		return nil, err
	}
	f.came.Add(int64(len(b)))
	return decodeIndex(b, size)
}

// decodeIndex reads the index of a blob of that size.
func decodeIndex(b []byte, size int64) ([]delta.Chunk, error) {
	chunks, err := delta.DecodeChunks(b)
	for _, c := range chunks {
		size -= int64(c.Length)
	}
	if err == nil && size != 0 {
		return nil, errors.New("the index does not fit the file")
	}
	return chunks, err
}

// index answers with the chunks of a blob that is here.
func (s *server) index(w http.ResponseWriter, r *http.Request) {
	id, err := ParseID(r.PathValue("id"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	file, err := os.Open(s.store.Path(id))
	if err != nil {
		refuse(w, err)
		return
	}
	defer func() { _ = file.Close() }() // it was only read
	chunks, err := s.store.indexes.of(id, file)
	if err != nil {
		refuse(w, err)
		return
	}
	n, _ := w.Write(delta.EncodeChunks(chunks)) // the asker notices a failure
	s.given.Add(int64(n))
}

// parts answers with parts of a piece, one after the other.
func (s *server) parts(w http.ResponseWriter, r *http.Request) {
	id, err := ParseID(r.PathValue("id"))
	piece, bad := strconv.Atoi(r.PathValue("piece"))
	if err != nil || bad != nil {
		http.Error(w, "expected a piece: /blobs/ID/N/parts", http.StatusBadRequest)
		return
	}
	buf := buffers.Get().(*[PieceSize]byte)
	defer buffers.Put(buf)
	b, err := s.store.piece(id, piece, buf[:], r.Context().Done())
	if err != nil {
		refuse(w, err)
		return
	}
	kept, next := 0, 0
	for word := range strings.SplitSeq(r.URL.Query().Get("of"), ",") {
		var from, to int
		if _, err := fmt.Sscanf(word, "%d-%d", &from, &to); err != nil || from < next || to < from || to > len(b) {
			http.Error(w, "expected ascending ranges within the piece: FROM-TO,...", http.StatusBadRequest)
			return
		}
		kept, next = kept+copy(b[kept:], b[from:to]), to
	}
	w.Header()["Content-Length"] = []string{strconv.Itoa(kept)}
	n, _ := w.Write(b[:kept]) // the asker notices a failure
	s.count(id, n)
	s.given.Add(int64(n))
}
