package transfer

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
)

var errDowngraded = errors.New("it no longer takes compressed data")

// A compressor is the client's side of Compress. It lies above the transport, so the rule for giving up sees the
// bytes as they arrive.
type compressor struct {
	*transport
	codec *codec
	// decodes has a bool for each host that has got an upload: whether its last answer said that it decodes them.
	decodes sync.Map
}

// RoundTrip implements http.RoundTripper.
func (c *compressor) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Accept-Encoding", encoding)
	send := c.transport.RoundTrip
	if isUpload(r) {
		send = c.upload
	}
	response, err := send(r)
	if err == nil && response.Header.Get("Content-Encoding") == encoding {
		response.ContentLength = decodedLength(response.Header)
		response.Body = &frameReader{from: response.Body, codec: c.codec, missing: response.ContentLength}
	}
	return response, err
}

// isUpload reports whether a request has a body that may be worth compressing.
func isUpload(r *http.Request) bool {
	if r.Method != http.MethodPut || r.Body == nil || r.Body == http.NoBody {
		return false
	}
	return r.ContentLength <= 0 || r.ContentLength >= minCompressed // with a body, 0 means that it is unknown
}

// upload sends a request, and encodes its body if the host can decode it.
func (c *compressor) upload(r *http.Request) (*http.Response, error) {
	isEncoded, err := c.canDecode(r)
	if err != nil {
		_ = r.Body.Close() // it was not read
		return nil, err
	}
	if isEncoded {
		r = c.encode(r)
	}
	response, err := c.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	c.learn(r, response)
	if isEncoded && !saysItDecodes(response) {
		// An older hb has replaced the peer. Its refusal is about the encoding, so the caller must not take it
		// for a verdict on the data.
		_ = response.Body.Close() // it was not read
		return nil, errDowngraded
	}
	return response, nil
}

// canDecode reports whether the host of a request decodes uploads. It asks a host that has not got one yet.
func (c *compressor) canDecode(r *http.Request) (bool, error) {
	if decodes, known := c.decodes.Load(r.URL.Host); known {
		return decodes.(bool), nil
	}
	question, err := http.NewRequestWithContext(r.Context(), http.MethodOptions, "http://"+r.URL.Host+"/", nil)
	if err != nil {
		return false, err
	}
	response, err := c.transport.RoundTrip(question)
	if err != nil {
		return false, err
	}
	_, _ = io.CopyN(io.Discard, response.Body, minCompressed) // so that the upload can use the same connection
	c.learn(r, response)
	return saysItDecodes(response), response.Body.Close()
}

func (c *compressor) learn(r *http.Request, response *http.Response) {
	c.decodes.Store(r.URL.Host, saysItDecodes(response))
}

func saysItDecodes(response *http.Response) bool {
	return response.Header.Get("Accept-Encoding") == encoding
}

// encode returns the request with an encoded body.
func (c *compressor) encode(plain *http.Request) *http.Request {
	current := new(atomic.Pointer[link])
	r := plain.WithContext(httptrace.WithClientTrace(plain.Context(), &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) { current.Store(info.Conn.(*linkConn).link) },
	}))
	r.Header.Set("Content-Encoding", encoding)
	r.ContentLength = -1
	r.Body = &encodedBody{ReadCloser: plain.Body, codec: c.codec, link: current}
	if plain.GetBody != nil {
		r.GetBody = func() (io.ReadCloser, error) {
			body, err := plain.GetBody()
			return &encodedBody{ReadCloser: body, codec: c.codec, link: current}, err
		}
	}
	return r
}

// An encodedBody encodes the body of an upload. It turns each read of the plain body into a frame at once,
// so it holds no data back.
type encodedBody struct {
	io.ReadCloser
	codec   *codec
	link    *atomic.Pointer[link] // is set before net/http reads the body
	pending bytes.Buffer
	err     error // of the plain body
}

// Read implements io.Reader.
func (b *encodedBody) Read(p []byte) (int, error) {
	if b.pending.Len() == 0 && b.err == nil {
		var n int
		n, b.err = b.ReadCloser.Read(p[:roomForData(len(p))])
		frames := frameWriter{to: &b.pending, codec: b.codec, link: b.link.Load()}
		if _, err := frames.Write(p[:n]); err != nil {
			return 0, err
		}
	}
	if b.pending.Len() == 0 {
		return 0, b.err
	}
	return b.pending.Read(p)
}

// roomForData returns how much data to read so that its frame fits into n bytes, if that is possible.
func roomForData(n int) int {
	if n <= headerSize {
		return n
	}
	return n - headerSize
}
