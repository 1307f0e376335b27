package inputs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"net/url"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/daemon/taskfiles"
	"hb/core/files/transfer"
)

// Each part of a response has one of these headers.
const (
	graftHeader   = "Hb-Graft"   // the part is a bundle, and the value its bundle.Graft in the form of a query
	failureHeader = "Hb-Failure" // the part is a taskfiles.InputError in JSON
)

// writeLimit is how long a worker may take no bytes.
const writeLimit = 2 * time.Minute

// request gets the inputs of a worker's attempt from the first member that answers.
func (s *Service) request(ctx context.Context, a taskfiles.Attempt, unpack unpacker) error {
	roster, err := s.o.Files.Roster(ctx)
	if err != nil {
		return passing(err)
	}
	q := taskfiles.Request{Path: "/inputs?task=" + a.Task.String(), Options: transfer.Options{Patience: taskfiles.DiskPatience}}
	err = errors.New("no member is up")
	for _, member := range taskfiles.Rank(uint64(a.Fence), roster.Others) {
		var answer *http.Response
		answer, err = s.o.Files.Call(ctx, member, q)
		if err != nil {
			continue
		}
		if answer.StatusCode == http.StatusOK {
			defer func() { _ = answer.Body.Close() }() // it was only read
			return readParts(answer, unpack)
		}
		_ = answer.Body.Close() // it was not read
		err = fmt.Errorf("%s answers %s", member.Name(), answer.Status)
	}
	return passing(err)
}

// readParts unpacks the bundles of a response.
func readParts(answer *http.Response, unpack unpacker) error {
	_, params, err := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	if err != nil {
		return passing(err)
	}
	parts := multipart.NewReader(answer.Body, params["boundary"])
	for {
		part, err := parts.NextRawPart()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return passing(err)
		}
		if part.Header.Get(failureHeader) != "" {
			failure := &taskfiles.InputError{}
			if err := json.NewDecoder(part).Decode(failure); err != nil {
				return passing(err)
			}
			return failure
		}
		v, err := url.ParseQuery(part.Header.Get(graftHeader))
		if err != nil {
			return passing(err)
		}
		graft := bundle.Graft{Source: v.Get("source"), Path: v.Get("path"), Folder: v.Get("folder")}
		graft.Filter = bundle.Filter{Pattern: v.Get("match"), Exclude: v["exclude"]}
		if err := unpack(graft, sourceReader{part, graft}); err != nil {
			return err
		}
	}
}

// serve sends a worker the inputs of the task that the query names.
func (s *Service) serve(w http.ResponseWriter, r *http.Request) {
	id, err := core.ParseTaskID(r.URL.Query().Get("task"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	t, err := s.taker(r.Context(), id)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	parts := multipart.NewWriter(deadlineWriter{w})
	w.Header().Set("Content-Type", "multipart/mixed; boundary="+parts.Boundary())
	isCut := false
	err = s.gather(r.Context(), t, r.URL.Query().Get("pool"), func(g bundle.Graft, body io.Reader) error {
		if isCut {
			return errCut
		}
		v := url.Values{"source": {g.Source}, "path": {g.Path}, "folder": {g.Folder}, "match": {g.Filter.Pattern}, "exclude": g.Filter.Exclude}
		part, err := parts.CreatePart(textproto.MIMEHeader{graftHeader: {v.Encode()}})
		if err == nil {
			_, err = io.Copy(part, body)
		}
		isCut = err != nil
		return err
	})
	if failure, ok := errors.AsType[*taskfiles.InputError](err); ok && !isCut {
		err = writeFailure(parts, failure)
	}
	if err != nil || parts.Close() != nil {
		panic(http.ErrAbortHandler) // after a boundary, a bundle that was cut off would pass for a damaged one
	}
}

var errCut = errors.New("an earlier part was cut off")

func writeFailure(parts *multipart.Writer, failure *taskfiles.InputError) error {
	part, err := parts.CreatePart(textproto.MIMEHeader{failureHeader: {"1"}})
	if err != nil {
		return err
	}
	return json.NewEncoder(part).Encode(failure)
}

// A deadlineWriter limits the time of each write, and not that of the whole response.
type deadlineWriter struct{ w http.ResponseWriter }

// Write implements io.Writer.
func (d deadlineWriter) Write(b []byte) (int, error) {
	_ = http.NewResponseController(d.w).SetWriteDeadline(time.Now().Add(writeLimit)) // a connection that has ended needs none
	return d.w.Write(b)
}
