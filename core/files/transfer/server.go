package transfer

import (
	"context"
	"io"
	"net"
	"net/http"
	"strconv"
)

// lengthHeader replaces Content-Length in an encoded response. It is the length after decoding.
const lengthHeader = "Hb-Decoded-Length"

type linkKey struct{}

// Compress makes a server encode its responses for the clients of this package, and decode their uploads.
// It wraps the server's Handler and ConnContext, which must be set before.
func Compress(s *http.Server) {
	connContext := s.ConnContext
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		if connContext != nil {
			ctx = connContext(ctx, conn)
		}
		return context.WithValue(ctx, linkKey{}, newLink(conn))
	}
	s.Handler = &handler{next: s.Handler, codec: newCodec()}
}

type handler struct {
	next  http.Handler
	codec *codec
}

// ServeHTTP implements http.Handler.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.Method {
	case http.MethodOptions:
		w.Header().Set("Accept-Encoding", encoding)
		return
	case http.MethodPut:
		w.Header().Set("Accept-Encoding", encoding)
	}
	if r.Header.Get("Content-Encoding") == encoding {
		r = r.Clone(r.Context()) // net/http looks at the body of its own request when the response begins
		r.Body = &frameReader{from: r.Body, codec: h.codec, missing: -1}
		r.ContentLength = -1
	}
	if r.Header.Get("Accept-Encoding") == encoding {
		link := r.Context().Value(linkKey{}).(*link)
		w = &response{ResponseWriter: w, frames: frameWriter{to: w, codec: h.codec, link: link}}
	}
	h.next.ServeHTTP(w, r)
}

// WatchBody returns the body of a request, with watch put around the reader of its bytes from the network. A
// watchdog belongs there, because a slow link may take long for a whole frame. It must be called before the
// body is read.
func WatchBody(r *http.Request, watch func(io.Reader) io.Reader) io.Reader {
	frames, isEncoded := r.Body.(*frameReader)
	if !isEncoded {
		return watch(r.Body)
	}
	frames.from = io.NopCloser(watch(frames.from))
	return frames
}

// A response encodes its body if its status is a success.
type response struct {
	http.ResponseWriter
	frames    frameWriter
	hasBegun  bool
	isEncoded bool
}

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	if status >= http.StatusOK && !w.hasBegun {
		w.hasBegun = true
		w.isEncoded = status == http.StatusOK || status == http.StatusPartialContent
		if w.isEncoded {
			markEncoded(w.Header())
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

func markEncoded(header http.Header) {
	header.Set("Content-Encoding", encoding)
	if length := header.Get("Content-Length"); length != "" {
		header.Set(lengthHeader, length)
		header.Del("Content-Length")
	}
}

// decodedLength returns the length that markEncoded has recorded, or -1.
func decodedLength(header http.Header) int64 {
	length, err := strconv.ParseUint(header.Get(lengthHeader), 10, 63)
	if err != nil {
		return -1
	}
	return int64(length)
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	if !w.hasBegun {
		w.WriteHeader(http.StatusOK)
	}
	if !w.isEncoded {
		return w.ResponseWriter.Write(p)
	}
	return w.frames.Write(p)
}

// FlushError is what http.ResponseController calls for Flush.
func (w *response) FlushError() error {
	if !w.hasBegun {
		w.WriteHeader(http.StatusOK)
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap lets http.ResponseController set deadlines.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }
