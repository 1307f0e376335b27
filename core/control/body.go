package control

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"

	"hb/core"
	"hb/core/api"
)

// hasWholeBody reports whether a request has a body that is read before its handler runs.
// Uploads are read by their handlers.
func hasWholeBody(r *http.Request) bool {
	return r.ContentLength != 0 && r.URL.Path != filesPath && r.URL.Path != deltaPath
}

// withDeadlines returns a handler that gives each request bodyLimit for its body. It belongs
// in front of the mux, because net/http also waits for the body of a request that is redirected.
func withDeadlines(inner http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.SetWriteDeadline(time.Time{}) // that of the answer before, on the same connection
		if hasWholeBody(r) {
			_ = control.SetReadDeadline(time.Now().Add(bodyLimit)) // without one it is only not hurried
		}
		inner.ServeHTTP(w, r)
	})
}

// whole returns a handler that reads the body of a request, of maxBody at most, before it calls inner.
func whole(inner http.Handler) http.Handler {
	inner = withCopyReports(inner)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hasWholeBody(r) {
			body, err := readBody(w, r)
			if err != nil { // the deadline stays, since net/http reads the rest of the body
				if !errors.As(err, new(*http.MaxBytesError)) {
					err = core.Faultf(core.CodeUsage, "the connection broke before the request was complete: %v", err)
				}
				refuse(w, err)
				return
			}
			_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // what follows may be a stream that is followed for days
			r.Body = &bufferedBody{*bytes.NewBuffer(body)}
		}
		inner.ServeHTTP(w, r)
	})
}

// readBody reads the body of a request from its connection.
func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	limit := int64(maxBody)
	if r.URL.Path == batchPath {
		limit = api.MaxScheduleBatch
	}
	if r.ContentLength < 0 || r.ContentLength > limit {
		return io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	}
	body := make([]byte, r.ContentLength)
	_, err := io.ReadFull(r.Body, body)
	return body, err
}

// A bufferedBody is the body of a request that whole has read.
type bufferedBody struct{ bytes.Buffer }

func (*bufferedBody) Close() error { return nil }

// takeBody is io.ReadAll of a request's body, but does not copy what is in memory already.
func takeBody(r *http.Request) ([]byte, error) {
	if b, ok := r.Body.(*bufferedBody); ok {
		return b.Next(b.Len()), nil
	}
	return io.ReadAll(r.Body)
}
