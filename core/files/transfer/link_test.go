package transfer

import (
	"context"
	"io"
	"net"
	"net/http"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil/nettest"
	"hb/netutil/stream"
)

func TestOnlyALinkThatIsSlowerThanTheCompressorGetsCompressedData(t *testing.T) {
	const frames = 2000
	for name, c := range map[string]struct {
		// rate returns the reading before a frame. wasPlain says how the last one was sent.
		rate        func(frame int, wasPlain bool) float64
		least, most int // of the frames that are compressed
	}{
		"unknown":    {func(int, bool) float64 { return 0 }, frames, frames},
		"100 Mbit/s": {func(int, bool) float64 { return 12e6 }, frames, frames},
		"1 Gbit/s":   {func(int, bool) float64 { return 118e6 }, frames - 5, frames},
		"loopback":   {func(int, bool) float64 { return 3e9 }, 0, 0},
		"10 Gbit/s, which small frames do not fill": {func(_ int, wasPlain bool) float64 {
			return choose(wasPlain, 1e9, 150e6)
		}, 0, 0},
		"a shaper that lets bursts pass": {func(_ int, wasPlain bool) float64 {
			return choose(wasPlain, 12e6, 3e9)
		}, frames - 5, frames},
		"a busy machine": {func(frame int, _ bool) float64 {
			return choose(frame%10 == 9, 10e6, 3e9)
		}, 0, 0},
		"a link that becomes slow": {func(frame int, _ bool) float64 {
			return choose(frame < frames/2, 3e9, 12e6)
		}, frames/2 - 10, frames / 2},
	} {
		var rate float64
		l := &link{rate: func() float64 { return rate }}
		compressed := 0
		wasPlain := false
		for frame := range frames {
			rate = c.rate(frame, wasPlain)
			wasPlain = !l.shouldCompress(maxFrame)
			if !wasPlain {
				compressed++
			}
		}
		if compressed < c.least || compressed > c.most {
			t.Errorf("%s: got %d compressed frames, want %d to %d", name, compressed, c.least, c.most)
		}
	}
}

func choose(condition bool, yes, no float64) float64 {
	if condition {
		return yes
	}
	return no
}

// BenchmarkDownload fetches pieces over loopback, without TLS. It compares a plain server with one that compresses,
// on a link that it sees to be fast and on one whose rate it cannot read.
func BenchmarkDownload(b *testing.B) {
	const piece = 256 << 10
	for _, data := range []struct {
		name  string
		bytes []byte
	}{{"logs", logs(piece)}, {"noise", noise(piece)}} {
		for _, mode := range []string{"plain", "fast", "unknown"} {
			b.Run(data.name+"/"+mode, func(b *testing.B) {
				client := serveOnLoopback(b, mode, data.bytes)
				buf := make([]byte, piece)
				b.SetBytes(piece)
				began := processorTime(b)
				for b.Loop() {
					download(b, client, buf)
				}
				b.ReportMetric(float64((processorTime(b)-began).Nanoseconds())/float64(b.N), "cpu-ns/op")
			})
		}
	}
}

func download(b *testing.B, client *http.Client, buf []byte) {
	response, err := client.Get("http://peer/")
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	if _, err := io.ReadFull(response.Body, buf); err != nil {
		b.Fatal(err)
	}
}

func serveOnLoopback(b *testing.B, mode string, data []byte) *http.Client {
	listener, err := stream.Listen(nettest.Loopback(0))
	if err != nil {
		b.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", strconv.Itoa(len(data)))
		_, _ = w.Write(data) // the client notices a failure
	})}
	if mode != "plain" {
		Compress(server)
	}
	if mode == "unknown" {
		server.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, linkKey{}, newLink(nil))
		}
	}
	go func() { _ = server.Serve(listener) }() // until Close
	b.Cleanup(func() { _ = server.Close() })
	return NewClient(Network{Dial: func(ctx context.Context, _ string) (net.Conn, error) {
		return stream.Dial(ctx, listener.Addr().String())
	}}, 1)
}

func processorTime(b *testing.B) time.Duration {
	var usage unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
