package stream

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// writeStep is the size of one write, which fills one TLS record.
const writeStep = 16 << 10

// frameWriters holds the buffers of writeFrames, which would otherwise allocate as much as it sends.
var frameWriters = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, writeStep) }}

// outbound is a dialled connection, or the lack of one.
type outbound struct {
	tcp      net.Conn // a TCP connection, or a tunnel
	watch    *stallWatch
	conn     net.Conn      // the same, or the TLS on it
	peer     PeerKey       // who answered
	renewAt  time.Time     // from when on a fresh stream takes its place; zero: never
	sent     int64         // bytes
	received *countingConn // answers
	ended    chan error    // closed connections are seen by reading them
	recent   Recent        // of a side stream
	dialState
}

// open connects with d, and shakes hands.
func (p *Pool) open(ctx context.Context, s *outbound, to netip.AddrPort, d *dialer) error {
	tcp, err := p.connect(ctx, to, d)
	if err != nil {
		return err
	}
	if p.dialled != nil {
		p.dialled(to)
	}
	if p.stalled != nil {
		s.watch = &stallWatch{tcp: socketOf(tcp), stalled: func() { p.stalled(to) }}
		s.watch.arm() // for the handshake
	}
	conn := tcp
	answered, who := false, peer{}
	if p.guard != nil {
		sealed, is, err := p.handshake(ctx, tcp)
		if err != nil {
			_ = tcp.Close()
			return err
		}
		conn, who, answered = sealed, is, p.guard.isAnswered(sealed)
		s.peer, s.renewAt = who.key, p.guard.renewalTime(who)
	}
	ended, heard := make(chan error, 1), &countingConn{Conn: conn}
	s.tcp, s.conn, s.sent, s.received, s.ended = tcp, conn, 0, heard, ended
	go func() {
		var err error
		if answered {
			err = p.readAnswers(tcp, heard, who)
		} else { // the other side never sends: whatever ends this read ends the stream
			_, err = io.ReadFull(conn, make([]byte, 1))
		}
		rejected := heard.bytes.Load() == 0 && !errors.Is(err, net.ErrClosed)
		if rejected && p.guard != nil && p.main == nil {
			p.guard.rejections.Add(1)
		}
		ended <- err
	}()
	return nil
}

// connect opens a connection to an address, through the pool's relay if it has one.
func (p *Pool) connect(ctx context.Context, to netip.AddrPort, d *dialer) (net.Conn, error) {
	if p.via.IsValid() {
		return p.guard.tunnel(ctx, p.via, to, forStream)
	}
	if p.main != nil {
		return p.connectAside(ctx, to, d)
	}
	tcp, err := d.dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return p.guard.checkCallee(tcp)
}

// countingConn counts the bytes that are read of a connection.
type countingConn struct {
	net.Conn
	bytes atomic.Int64
}

// Read reads from the connection.
func (t *countingConn) Read(into []byte) (int, error) {
	n, err := t.Conn.Read(into)
	t.bytes.Add(int64(n))
	return n, err
}

// handshake puts TLS on a connection, and lets Guard.Bar find it.
func (p *Pool) handshake(ctx context.Context, tcp net.Conn) (*tls.Conn, peer, error) {
	if direct, ok := tcp.(*net.TCPConn); ok {
		// A peer that loses power during the handshake sends no reset. Without keep-alives, frames to the
		// restarted peer would wait for dialledLimit.
		_ = direct.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second})
		defer func() { _ = direct.SetKeepAlive(false) }() // both fail only on a broken connection
	}
	protocols := []string{p.guard.protocol}
	if p.readAnswers != nil && p.guard.Answers != "" {
		protocols = []string{p.guard.Answers, p.guard.protocol}
	}
	s, who, err := p.guard.dial(ctx, tcp, protocols...)
	if err == nil && p.maxAddrs == 0 {
		err = p.guard.addDialled(who.id, tcp)
	}
	if err != nil {
		// The peer's process exists, so this must not count as a refusal.
		return nil, peer{}, &handshakeError{err}
	}
	return s, who, nil
}

// handshakeError does not unwrap, so that a failed handshake is not mistaken for a dead process.
type handshakeError struct{ why error }

func (h *handshakeError) Error() string { return "no handshake: " + h.why.Error() }

// pollEnded reports whether and how the stream has ended.
func (s *outbound) pollEnded() (broke bool, how error) {
	select {
	case how = <-s.ended:
		return true, how
	default:
		return false, nil
	}
}

// framesForPeer returns the frames that may go to the peer that has answered.
func (s *outbound) framesForPeer(batch []queuedFrame) (frames [][]byte) {
	for _, b := range batch {
		if b.key == (PeerKey{}) || b.key == s.peer {
			frames = append(frames, b.frame)
		}
	}
	return frames
}

// framesOf are the frames of a batch.
func framesOf(batch []queuedFrame) (frames [][]byte) {
	for _, b := range batch {
		frames = append(frames, b.frame)
	}
	return frames
}

// write writes a batch of frames. It fails if that stalls for the time limit.
func (s *outbound) write(batch [][]byte, limit time.Duration) error {
	s.sent += sizeOf(batch)
	return writeFrames(stepWriter{s.conn, func() error {
		s.watch.arm()
		return s.tcp.SetWriteDeadline(time.Now().Add(limit))
	}}, batch)
}

// A stepWriter calls renew before each writeStep bytes. If renew extends the deadline, a stalled write times
// out, but a long write on a slow link does not.
type stepWriter struct {
	to    io.Writer
	renew func() error
}

// Write implements io.Writer.
func (w stepWriter) Write(b []byte) (written int, err error) {
	for step := range slices.Chunk(b, writeStep) {
		if err := w.renew(); err != nil {
			return written, err
		}
		n, err := w.to.Write(step)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// sizeOf is how many bytes frames take on a stream.
func sizeOf(frames [][]byte) (size int64) {
	for _, frame := range frames {
		size += int64(frameHeader + len(frame))
	}
	return size
}

// writeFrames puts frames together to as few writes as can be.
func writeFrames(conn io.Writer, batch [][]byte) error {
	w := frameWriters.Get().(*bufio.Writer)
	w.Reset(conn)
	defer func() {
		w.Reset(nil)
		frameWriters.Put(w)
	}()
	for _, frame := range batch {
		var head [frameHeader]byte
		binary.BigEndian.PutUint32(head[:], uint32(len(frame)))
		_, _ = w.Write(head[:])
		_, _ = w.Write(frame)
	}
	return w.Flush() // an error stays with it
}

// close ends the stream without TLS's close_notify, which could block. Frames have lengths, so
// truncation is detected anyway.
func (s *outbound) close(g *Guard) {
	if s.tcp != nil {
		g.removeDialled(s.tcp)
		_ = s.tcp.Close()
	}
	*s = outbound{dialState: s.dialState}
}

// isRefusal reports whether the other side has refused or ended a stream, or its host has done so
// for a process that died, perhaps while it wrote a frame.
func isRefusal(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, unix.ECONNREFUSED) ||
		errors.Is(err, unix.ECONNRESET) || errors.Is(err, unix.EPIPE)
}
