package transfer

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// Patience is how long a peer that is up may make no progress, unless Options say otherwise.
const Patience = time.Minute

// Options adapt the rule to a request. Each field may be zero.
type Options struct {
	// Patience is shorter for a peer that reports its progress, and longer for one that works in silence.
	Patience time.Duration
	// IsDown replaces the client's function.
	IsDown func() bool
	// Progress is called for each status 102.
	Progress func()
}

type optionsKey struct{}

// WithOptions returns a context for requests to which o applies. It keeps an earlier IsDown unless o has one.
func WithOptions(ctx context.Context, o Options) context.Context {
	if earlier, ok := ctx.Value(optionsKey{}).(Options); ok && o.IsDown == nil {
		o.IsDown = earlier.IsDown
	}
	return context.WithValue(ctx, optionsKey{}, o)
}

// A Network reaches the hosts of URLs.
type Network struct {
	Dial func(ctx context.Context, host string) (net.Conn, error)
	// IsDown reports whether a host is known to be down. It may be nil.
	IsDown func(host string) bool
}

// NewClient returns a client that follows the rule and compresses, with at most so many connections to each host.
func NewClient(n Network, conns int) *http.Client {
	dial := func(ctx context.Context, _, host string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, Patience) // net/http lets a dial outlive its request
		defer cancel()
		if w, ok := ctx.Value(watchKey{}).(*watch); ok {
			w.leaveQueue()
		}
		conn, err := n.Dial(ctx, host)
		if err != nil {
			return nil, err
		}
		return &linkConn{Conn: conn, link: newLink(conn)}, nil
	}
	inner := &http.Transport{
		DialContext: dial, MaxConnsPerHost: conns, MaxIdleConnsPerHost: conns, IdleConnTimeout: 10 * time.Second,
		DisableCompression: true, MaxResponseHeaderBytes: 4 << 10, ExpectContinueTimeout: Patience,
	}
	return &http.Client{
		Transport:     &compressor{transport: &transport{Transport: inner, isDown: n.IsDown}, codec: newCodec()},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

type transport struct {
	*http.Transport
	isDown  func(host string) bool
	watches sync.Map // the *watch of each request under way is a key
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := t.newWatch(r)
	response, err := t.Transport.RoundTrip(r.WithContext(w.ctx))
	if err != nil {
		err = w.explain(err)
		w.stop()
		return nil, err
	}
	w.enter(paused)
	response.Body = &body{response.Body, w}
	return response, nil
}

// A body is watched while it is being read.
type body struct {
	io.ReadCloser
	watch *watch
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	b.watch.enter(waiting)
	n, err := b.ReadCloser.Read(p)
	b.watch.enter(paused)
	if err != nil && err != io.EOF {
		err = b.watch.explain(err)
	}
	return n, err
}

// Close implements io.Closer.
func (b *body) Close() error {
	defer b.watch.stop()
	return b.ReadCloser.Close()
}
