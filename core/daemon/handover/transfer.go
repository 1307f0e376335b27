package handover

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/transfer"
	"hb/core/linux"
)

// A delivery is one upload of an archive to a member.
//
// The sender cannot judge progress by its writes, which buffers on the way absorb. So the receiver
// sends a 102 response every progressEvery in which it has got on, and the sender gives up when
// those stay out.
type delivery struct {
	to       taskfiles.Peer
	path     string // of the URL, with its query
	body     io.Reader
	size     func() int64  // of the body, or 0 if it is unknown; called only for a long one
	silence  time.Duration // for how long the receiver may say nothing
	progress func()        // is called for each sign of progress, unless it is nil
}

// A refusal is the answer of a member that has not taken an archive.
type refusal struct {
	status   int
	text     string
	unneeded bool // nobody needs the results
}

// Error returns the member's reason.
func (r *refusal) Error() string { return r.text }

// isFinal reports whether it is useless to ask the member again for the same hand-over.
func isFinal(err error) bool {
	r, refused := errors.AsType[*refusal](err)
	return refused && r.status != http.StatusServiceUnavailable
}

func isUnneeded(err error) bool {
	r, refused := errors.AsType[*refusal](err)
	return refused && r.unneeded
}

// sizeHeader announces the size of an archive. Unlike Content-Length it is not binding, because the
// files of an original may change before they are packed.
const sizeHeader = "Hb-Archive-Size"

// shortArchive is the size below which an archive is sent from memory, together with its request.
const shortArchive = 64 << 10

// readShort returns a reader with the same bytes as r. If there are fewer than shortArchive, it has
// read them all, and net/http can tell their number.
func readShort(r io.Reader) (same io.Reader, short bool, err error) {
	head, err := io.ReadAll(io.LimitReader(r, shortArchive))
	if len(head) < shortArchive {
		return bytes.NewReader(head), true, err
	}
	return io.MultiReader(bytes.NewReader(head), r), false, err
}

// upload carries out a delivery, and returns the text of the answer.
func (s *Service) upload(ctx context.Context, t delivery) (string, error) {
	body, short, err := readShort(t.body)
	if err != nil {
		return "", err
	}
	header := http.Header{}
	if !short {
		// The body stays here until the member has seen that it has room for it.
		header.Set("Expect", "100-continue")
		header.Set(sizeHeader, strconv.FormatInt(t.size(), 10))
	}
	answer, err := s.files.Call(ctx, t.to, taskfiles.Request{
		Method: http.MethodPut, Path: t.path, Header: header, Body: body,
		Options: transfer.Options{Patience: t.silence, Progress: t.progress},
	})
	if err != nil {
		return "", causeOf(ctx, err)
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	said, err := io.ReadAll(io.LimitReader(answer.Body, 500))
	text := strings.TrimSpace(string(said))
	if answer.StatusCode != http.StatusOK {
		return "", &refusal{answer.StatusCode, text, answer.Header.Get(service.UnneededHeader) != ""}
	}
	return text, err
}

// causeOf returns why a request has failed, without its URL.
func causeOf(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if inner := errors.Unwrap(err); inner != nil {
		err = inner
	}
	return linux.Errno(err)
}
