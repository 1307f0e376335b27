package transfer

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/netutil/nettest"
)

// logs returns n bytes that look like the log of a web server.
func logs(n int) []byte {
	random := rand.New(rand.NewPCG(1, 2))
	var b []byte
	for line := 0; len(b) < n; line++ {
		b = fmt.Appendf(b, "192.0.2.%d - - [10:%02d:%02d] \"GET /item/%d HTTP/1.1\" 200 %d \"-\" \"Mozilla/5.0 (X11; Linux x86_64)\"\n",
			random.IntN(250), line/6000%60, line/100%60, random.IntN(5000), random.IntN(9000))
	}
	return b[:n]
}

// noise returns n bytes that do not compress.
func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it cannot fail
	return b
}

// A peer is a server in memory, whose link has an unknown rate.
type peer struct {
	listener *nettest.MemoryListener
	carried  atomic.Int64 // bytes in both directions
	dials    atomic.Int64
	delay    time.Duration // for each KiB that the client sends
}

func newPeer(t *testing.T, compresses bool, h http.HandlerFunc) *peer {
	p := &peer{}
	p.start(t, compresses, h)
	return p
}

// start starts a server, to which further dials lead.
func (p *peer) start(t *testing.T, compresses bool, h http.HandlerFunc) {
	listener := nettest.ListenInMemory()
	server := &http.Server{Handler: h}
	if compresses {
		Compress(server)
	}
	go func() { _ = server.Serve(listener) }() // until Close
	t.Cleanup(func() { _ = server.Close() })
	p.listener = listener
}

func (p *peer) dial(context.Context, string) (net.Conn, error) {
	p.dials.Add(1)
	conn, err := p.listener.Dial()
	return &countedConn{conn, p}, err
}

// client returns a client of this package, or a plain one like that of hb 0.12.
func (p *peer) client(t *testing.T, compresses bool) *http.Client {
	client := NewClient(Network{Dial: p.dial}, 1)
	if !compresses {
		client.Transport = client.Transport.(*compressor).transport
	}
	t.Cleanup(client.CloseIdleConnections)
	return client
}

type countedConn struct {
	net.Conn
	peer *peer
}

func (c *countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.peer.carried.Add(int64(n))
	return n, err
}

func (c *countedConn) Write(b []byte) (written int, err error) {
	c.peer.carried.Add(int64(len(b)))
	for written < len(b) && err == nil {
		<-time.After(c.peer.delay)
		var n int
		n, err = c.Conn.Write(b[written:min(written+1<<10, len(b))])
		written += n
	}
	return written, err
}

func call(client *http.Client, method string, body io.Reader) ([]byte, error) {
	r, err := http.NewRequest(method, "http://peer/file", body)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(r)
	if err != nil {
		return nil, err
	}
	answer, err := io.ReadAll(response.Body)
	return answer, errors.Join(err, response.Body.Close())
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the caller sees what is missing
	_, _ = w.Write(body)
}

func TestBodiesArriveWholeAndShrinkBetweenNewPeers(t *testing.T) {
	for _, c := range []struct {
		name           string
		data           []byte
		client, server bool    // which of them compress
		least, most    float64 // bytes on the link for each byte of data
	}{
		{"logs", logs(1<<20 + 7), true, true, 0, 0.2},
		{"a short log", logs(20 << 10), true, true, 0, 0.25},
		{"noise", noise(1 << 20), true, true, 1, 1.002},
		{"noise, then logs", append(noise(1<<20), logs(1<<20)...), true, true, 0.5, 0.6},
		{"an older client", logs(1 << 20), false, true, 1, 1.002},
		{"an older server", logs(1 << 20), true, false, 1, 1.002},
	} {
		for _, body := range []io.Reader{bytes.NewReader(c.data), io.MultiReader(bytes.NewReader(c.data))} {
			synctest.Test(t, func(t *testing.T) {
				p := newPeer(t, c.server, echo)
				got, err := call(p.client(t, c.client), http.MethodPut, body)
				if err != nil || !bytes.Equal(got, c.data) {
					t.Fatalf("%s: got %d bytes and %v, want the %d that were sent", c.name, len(got), err, len(c.data))
				}
				ratio := float64(p.carried.Load()) / float64(2*len(c.data))
				if ratio < c.least || ratio > c.most {
					t.Errorf("%s: the link has carried %.3f of the data, want %v to %v", c.name, ratio, c.least, c.most)
				}
			})
		}
	}
}

func TestAnUploadIsRepeatableAfterThePeerWasDowngraded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := logs(1 << 20)
		p := newPeer(t, true, echo)
		client := p.client(t, true)
		for i, want := range []error{nil, errDowngraded, nil} {
			got, err := call(client, http.MethodPut, bytes.NewReader(data))
			if !errors.Is(err, want) || err == nil && !bytes.Equal(got, data) {
				t.Fatalf("upload %d: got %d bytes and %v, want %v", i, len(got), err, want)
			}
			client.CloseIdleConnections()
			p.start(t, false, echo)
		}
	})
}

func TestAResponseKeepsItsAnnouncedLength(t *testing.T) {
	data := logs(300 << 10)
	for announced, want := range map[int]error{len(data): nil, len(data) + 1: io.ErrUnexpectedEOF, len(data) - 1: errMalformed} {
		synctest.Test(t, func(t *testing.T) {
			p := newPeer(t, true, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Length", strconv.Itoa(announced))
				_, _ = w.Write(data)
			})
			got, err := call(p.client(t, true), http.MethodGet, nil)
			if !errors.Is(err, want) || len(got) > announced {
				t.Errorf("%d bytes announced: got %d and %v, want %v", announced, len(got), err, want)
			}
		})
	}
}

func TestReadingTheAnnouncedLengthFreesTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := logs(300 << 10)
		p := newPeer(t, true, func(w http.ResponseWriter, r *http.Request) {
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
			_ = http.NewResponseController(w).Flush() // the end of the body then comes later than its data
		})
		client := p.client(t, true)
		for range 3 {
			response, err := client.Get("http://peer/")
			if err != nil {
				t.Fatal(err)
			}
			_, err = io.ReadFull(response.Body, make([]byte, len(data)))
			if err := errors.Join(err, response.Body.Close()); err != nil {
				t.Fatal(err)
			}
		}
		if dials := p.dials.Load(); dials != 1 {
			t.Errorf("got %d connections, want 1", dials)
		}
	})
}

func TestFlushedDataArrivesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := logs(5 << 10)
		p := newPeer(t, true, func(w http.ResponseWriter, r *http.Request) {
			_, _ = w.Write(data)
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		})
		began := time.Now()
		got, err := call(p.client(t, true), http.MethodGet, nil)
		if !bytes.Equal(got, data) || !errors.Is(err, ErrStalled) {
			t.Errorf("got %d bytes and %v after %v, want %d bytes and then a stall", len(got), err, time.Since(began), len(data))
		}
	})
}

// A deadlineReader fails if one read takes longer than two seconds.
type deadlineReader struct {
	io.Reader
	control *http.ResponseController
}

func (r deadlineReader) Read(p []byte) (int, error) {
	if err := r.control.SetReadDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

func TestAWatchdogSeesProgressWithinAFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := append(noise(24<<10), make([]byte, 8<<10)...)
		p := newPeer(t, true, func(w http.ResponseWriter, r *http.Request) {
			n, err := io.Copy(io.Discard, WatchBody(r, func(body io.Reader) io.Reader {
				return deadlineReader{body, http.NewResponseController(w)}
			}))
			_, _ = fmt.Fprint(w, n, err)
		})
		p.delay = time.Second / 6 // the frame then takes four seconds
		got, err := call(p.client(t, true), http.MethodPut, bytes.NewReader(data))
		if want := fmt.Sprint(len(data), nil); string(got) != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	})
}

// compressedFrame returns a frame with that many zeros, which may be more than the format allows.
func compressedFrame(t testing.TB, zeros int) []byte {
	encoder, err := newCodec().encoder()
	if err != nil {
		t.Fatal(err)
	}
	return frameOf(encoder.EncodeAll(make([]byte, zeros), nil))
}

func frameOf(compressed []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, compressedFlag|uint32(len(compressed))), compressed...)
}

func TestAFrameCannotExpandBeyondItsLimit(t *testing.T) {
	const magic = "\x28\xb5\x2f\xfd"
	const repeat = "\x02\x00\x10x" // a block of 128 KiB of the letter x
	const last = "\x03\x00\x10x"
	for name, body := range map[string][]byte{
		"one byte too many":     compressedFrame(t, maxFrame+1),
		"64 MiB":                compressedFrame(t, 64<<20),
		"1 GiB without a size":  frameOf([]byte(magic + "\x00\x38" + string(bytes.Repeat([]byte(repeat), 8<<10)) + last)),
		"a window of 2 GiB":     frameOf([]byte(magic + "\x00\xa8" + last)),
		"many Zstandard frames": frameOf(bytes.Repeat(compressedFrame(t, maxFrame)[headerSize:], 1000)),
		"a long header":         {0x7f, 0xff, 0xff, 0xff},
		"an empty frame":        {0, 0, 0, 0},
	} {
		r := &frameReader{from: io.NopCloser(bytes.NewReader(body)), codec: newCodec(), missing: -1}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		n, err := io.Copy(io.Discard, r)
		runtime.ReadMemStats(&after)
		if n != 0 || !errors.Is(err, errMalformed) {
			t.Errorf("%s: got %d bytes and %v, want %v", name, n, err, errMalformed)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 4<<20 {
			t.Errorf("%s: got %d bytes allocated, want at most 4 MiB", name, allocated)
		}
	}
}

func FuzzFrames(f *testing.F) {
	f.Add(compressedFrame(f, maxFrame))
	f.Add(append([]byte{0, 0, 0, 2, 'h', 'b'}, compressedFrame(f, 10)...))
	f.Add(logs(2 * minCompressed))
	codec := newCodec()
	f.Fuzz(func(t *testing.T, data []byte) {
		n, _ := io.Copy(io.Discard, &frameReader{from: io.NopCloser(bytes.NewReader(data)), codec: codec, missing: -1})
		if most := int64(len(data)/(headerSize+1)) * maxFrame; n > most {
			t.Errorf("got %d bytes from %d, want at most %d", n, len(data), most)
		}
		var encoded bytes.Buffer
		if _, err := (&frameWriter{to: &encoded, codec: codec, link: newLink(nil)}).Write(data); err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(&frameReader{from: io.NopCloser(&encoded), codec: codec, missing: int64(len(data))})
		if err != nil || !bytes.Equal(got, data) {
			t.Errorf("got %q and %v, want %q", got, err, data)
		}
	})
}
