package stream

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"hb/netutil/nettest"
)

// pacedPair returns both ends of a connection whose writes p limits.
func pacedPair(t *testing.T, p *pacer) (writer *pacedConn, reader net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { abort(conn) })
	reader, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { abort(reader) })
	_ = reader.SetReadDeadline(time.Now().Add(time.Minute))
	return p.wrap(conn).(*pacedConn), reader
}

// writeUntilStalled begins a write, and returns when the peer takes no more of it.
func writeUntilStalled(t *testing.T, c *pacedConn, data []byte) <-chan error {
	t.Helper()
	done := make(chan error, 1)
	go func() {
		_, err := c.Write(data)
		done <- err
	}()
	nettest.Eventually(t, "the reader's buffer is full", func() bool {
		info, err := tcpInfo(c.raw)
		return err == nil && info.Unacked == 0 && info.Notsent_bytes > 0
	})
	return done
}

func TestAStalledReaderHoldsUpNoOther(t *testing.T) {
	var p pacer
	data := make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	wantData := func(r io.Reader) {
		got := make([]byte, len(data))
		if n, err := io.ReadFull(r, got); err != nil || !bytes.Equal(got, data) {
			t.Errorf("read %d bytes, %v; want the %d that were written", n, err, len(data))
		}
	}
	stalled, late := pacedPair(t, &p)
	writeUntilStalled(t, stalled, data)
	var others sync.WaitGroup
	for range 3 {
		w, r := pacedPair(t, &p)
		go func() { _, _ = w.Write(data) }() // the reader notices an error
		others.Go(func() { wantData(r) })
	}
	others.Wait()
	wantData(late)
}

func TestAWriteThatWaitsEndsWithItsConnection(t *testing.T) {
	var p pacer
	data := make([]byte, 16<<20)
	w, _ := pacedPair(t, &p)
	done := writeUntilStalled(t, w, data)
	disableWrites(w.tcp)
	if err := <-done; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after its deadline: %v, want a timeout", err)
	}

	w, _ = pacedPair(t, &p)
	done = writeUntilStalled(t, w, data)
	abort(w.tcp)
	if err := <-done; !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v, want %v", err, net.ErrClosed)
	}

	w, r := pacedPair(t, &p)
	done = writeUntilStalled(t, w, data)
	abort(r)
	if err := <-done; !isRefusal(err) {
		t.Errorf("after a reset: %v, want a refusal", err)
	}
}

func TestATunnelIsNotPacedTwice(t *testing.T) {
	var p pacer
	carrier, _ := pacedPair(t, &p)
	tunnel := &tunnelConn{carrier}
	if got := p.wrap(tunnel); got != net.Conn(tunnel) {
		t.Errorf("got a %T, want the tunnel itself", got)
	}
}
