package control

import (
	"io"
	"net/http"
	"strconv"

	"hb/core"
	"hb/core/api"
	"hb/core/wire"
)

// Deltas is a Files that takes an upload as its difference from earlier ones of the same sender.
type Deltas interface {
	// Sent records who has sent a blob.
	Sent(sender string, b *wire.Blob)
	// Offer returns what an upload of that size may refer to.
	Offer(sender string, size int64) api.Offer
	// Patch returns the upload that a delta describes.
	Patch(sender string, bases []string, size int64, delta io.Reader) (io.ReadCloser, error)
}

// deltaPath takes bodies of any length.
const deltaPath = "/v1/files/delta"

// senderOf identifies whose uploads a request may refer to. Tasks that share a user are kept apart
// by their submitters.
func senderOf(r *http.Request) string {
	c := callerOf(r.Context())
	return c.Who + "\x00" + c.taskOf()
}

// deltas returns the backend, and the size of the upload that a request is about.
func (s server) deltas(r *http.Request) (Deltas, int64, error) {
	d, is := s.backend.(Deltas)
	if !is {
		return nil, 0, errKeepsNone
	}
	size, err := strconv.ParseUint(r.URL.Query().Get("size"), 10, 48)
	if err != nil {
		return nil, 0, core.Faultf(core.CodeUsage, "size must be the number of bytes of the whole upload")
	}
	return d, int64(size), nil
}

func (s server) offer(r *http.Request) (any, error) {
	d, size, err := s.deltas(r)
	if err != nil {
		return nil, err
	}
	return d.Offer(senderOf(r), size), nil
}

// keepDelta is keepFile for a body that is a delta.
func (s server) keepDelta(w http.ResponseWriter, r *http.Request) {
	d, size, err := s.deltas(r)
	if err != nil {
		refuse(w, err)
		return
	}
	body, err := d.Patch(senderOf(r), r.URL.Query()["base"], size, &patient{from: r.Body, control: http.NewResponseController(w)})
	if err != nil {
		refuse(w, err)
		return
	}
	defer func() { _ = body.Close() }() // it was only read
	s.keep(w, r, body, size)
}
