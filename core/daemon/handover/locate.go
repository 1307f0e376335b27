package handover

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strconv"
	"strings"
	"time"

	"hb/core"
	"hb/core/daemon/handover/archive"
	"hb/core/daemon/taskfiles"
	"hb/core/files/transfer"
)

// tailSize is how much of the end of an archive a reader gets first. That is the index, and all of
// a small archive.
const tailSize = 64 << 10

// serveRange answers with the range of a copy that the request asks for.
func (s *Service) serveRange(w http.ResponseWriter, r *http.Request) {
	fence, ok := fenceOf(w, r)
	if !ok {
		return
	}
	stored, err := s.store.open(fence)
	if err != nil {
		status := http.StatusInternalServerError
		if isMissing(err) {
			status = http.StatusNotFound
		}
		http.Error(w, err.Error(), status)
		return
	}
	defer stored.close()
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Time{}, stored.reader()) // damage cuts the body short
}

// isMissing reports whether an error says that a member has no usable copy, and will not have one later.
func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, archive.ErrDamaged) || errors.Is(err, archive.ErrMalformed)
}

// A source reads the archive of an attempt from whichever member has a copy. When that one fails, it
// goes on with the next. It is not safe for concurrent use.
type source struct {
	*Service
	ctx   context.Context
	fence core.Fence

	holder  *taskfiles.Peer  // nil for this member
	untried []taskfiles.Peer // the likeliest first
	listed  bool             // untried has been filled
	down    int              // how many members could not be listed there
	doubt   error            // why a member that may have a copy could not be asked

	size  int64
	tail  []byte // the last bytes of the archive; with its checksum, they tell it from another
	index *archive.Index

	tailTime time.Duration // how long the holder took to send the tail
}

// locate finds a copy of an attempt's results, and reads its index.
func (s *Service) locate(ctx context.Context, fence core.Fence) (*source, error) {
	src := &source{Service: s, ctx: ctx, fence: fence}
	if err := src.readTail(); err != nil {
		if err := src.nextHolder(err); err != nil {
			return nil, err
		}
	}
	var err error
	src.index, err = archive.ReadIndex(src, src.size)
	return src, err
}

// nextHolder goes on to the next member with a copy, after the current one has failed with cause.
func (s *source) nextHolder(cause error) error {
	for {
		if !isMissing(cause) {
			s.doubt = cmp.Or(s.doubt, cause)
		}
		if !s.listed {
			roster, err := s.currentRoster(s.ctx)
			if err != nil {
				return err
			}
			s.untried, s.listed, s.down = taskfiles.Rank(uint64(s.fence), roster.Others), true, roster.Down
		}
		if len(s.untried) == 0 || s.ctx.Err() != nil {
			return s.noCopy()
		}
		s.holder, s.untried = &s.untried[0], s.untried[1:]
		cause = s.readTail()
		if cause == nil {
			return nil
		}
	}
}

// noCopy returns the error for a search that has found no copy.
func (s *source) noCopy() error {
	switch {
	case s.doubt != nil:
		return core.Faultf(core.CodeBusy, "no copy of the results can be read now: %v", s.doubt).WithHint("try again, or on another member")
	case s.down > 0:
		return core.Faultf(core.CodeBusy, "no member that is up has a copy of the results").WithHint("try again when all members are up")
	}
	return taskfiles.ErrGone
}

// readTail reads the end of the current holder's copy. Copies of two uploads may differ, so it must
// equal that of the earlier holders.
func (s *source) readTail() error {
	began := time.Now()
	body, size, err := s.openRange(-tailSize, tailSize)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // it was only read
	tail := make([]byte, min(size, tailSize))
	if _, err := io.ReadFull(body, tail); err != nil {
		return err
	}
	if s.tail != nil && (size != s.size || !bytes.Equal(tail, s.tail)) {
		return fs.ErrNotExist
	}
	s.size, s.tail = size, tail
	s.tailTime = time.Since(began)
	return nil
}

// openRange opens n bytes of the current holder's copy, and returns the size of all of it. A negative
// offset means its last n bytes, or all if it has fewer.
func (s *source) openRange(offset, n int64) (body io.ReadCloser, size int64, err error) {
	if s.holder != nil {
		body, size, err = s.requestRange(offset, n)
		if err != nil && !isMissing(err) {
			err = fmt.Errorf("%s: %w", s.holder.Name(), err)
		}
		return body, size, err
	}
	stored, err := s.store.open(s.fence)
	if err != nil {
		return nil, 0, err
	}
	if offset < 0 {
		offset = max(0, stored.size()-n)
	}
	return &readCloser{io.NewSectionReader(stored, offset, n), stored.close}, stored.size(), nil
}

// requestRange is openRange for another member.
func (s *source) requestRange(offset, n int64) (body io.ReadCloser, size int64, err error) {
	wanted := fmt.Sprintf("bytes=%d-%d", offset, offset+n-1)
	if offset < 0 {
		wanted = fmt.Sprintf("bytes=-%d", n)
	}
	answer, err := s.files.Call(s.ctx, *s.holder, taskfiles.Request{
		Path: fmt.Sprintf("/copies/%v", s.fence), Header: http.Header{"Range": {wanted}},
		Options: transfer.Options{Patience: s.limits.silence},
	})
	if err != nil {
		return nil, 0, causeOf(s.ctx, err)
	}
	size, err = sizeOf(answer)
	if err != nil {
		_ = answer.Body.Close() // it was only read
		return nil, 0, err
	}
	return answer.Body, size, nil
}

// sizeOf returns the size of the copy of which an answer has a range.
func sizeOf(answer *http.Response) (int64, error) {
	if answer.StatusCode == http.StatusNotFound {
		return 0, fs.ErrNotExist
	}
	_, total, _ := strings.Cut(answer.Header.Get("Content-Range"), "/")
	size, err := strconv.ParseInt(total, 10, 64)
	if answer.StatusCode != http.StatusPartialContent || err != nil || size <= 0 {
		return 0, fmt.Errorf("it answers %s", answer.Status)
	}
	return size, nil
}

// A readCloser calls a function when it is closed.
type readCloser struct {
	io.Reader
	close func()
}

// Close implements io.Closer.
func (r *readCloser) Close() error {
	r.close()
	return nil
}

// ReadAt implements io.ReaderAt, for ranges within the archive.
func (s *source) ReadAt(b []byte, offset int64) (int, error) {
	r := s.open(archive.Extent{Offset: offset, Size: int64(len(b))})
	defer func() { _ = r.Close() }() // it was only read
	return io.ReadFull(r, b)
}

// open returns a reader of a range of the archive.
func (s *source) open(e archive.Extent) io.ReadCloser {
	if skip := e.Offset - (s.size - int64(len(s.tail))); skip >= 0 {
		return io.NopCloser(io.NewSectionReader(bytes.NewReader(s.tail), skip, e.Size))
	}
	return &extentReader{source: s, rest: e}
}

// An extentReader reads a range of an archive, from several holders if need be.
type extentReader struct {
	source *source
	rest   archive.Extent
	body   io.ReadCloser // nil until a holder is asked
}

// Read implements io.Reader.
func (r *extentReader) Read(b []byte) (int, error) {
	for r.rest.Size > 0 && len(b) > 0 {
		n, err := r.readHolder(b[:min(int64(len(b)), r.rest.Size)])
		if n > 0 {
			r.rest = archive.Extent{Offset: r.rest.Offset + int64(n), Size: r.rest.Size - int64(n)}
			return n, nil // an error comes again
		}
		if err == nil {
			continue
		}
		_ = r.Close()
		if err := r.source.nextHolder(err); err != nil {
			return 0, err
		}
	}
	if r.rest.Size == 0 {
		return 0, io.EOF
	}
	return 0, nil
}

func (r *extentReader) readHolder(b []byte) (n int, err error) {
	if r.body == nil {
		r.body, _, err = r.source.openRange(r.rest.Offset, r.rest.Size)
		if err != nil {
			return 0, err
		}
	}
	return r.body.Read(b)
}

// Close implements io.Closer.
func (r *extentReader) Close() error {
	if r.body == nil {
		return nil
	}
	body := r.body
	r.body = nil
	return body.Close()
}
