package stream

import (
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil"
	"hb/netutil/backlog"
)

// OnBacklog sets a function that QueueOnce calls, about twice a second, while frames with an ID
// wait in a queue that advances. It must not block, and is set before the first Send.
func (p *Pool) OnBacklog(slow func(to netip.AddrPort)) { p.slow = slow }

// QueueOnce is like Queue, but drops the frame if one with the same id still waits, in this process or
// in the kernel. An id of 0 is like no other.
func (p *Pool) QueueOnce(to netip.AddrPort, key PeerKey, id uint64, frame []byte) {
	p.mu.Lock()
	o := p.outgoingTo(to)
	if o == nil {
		p.mu.Unlock()
		return
	}
	waits, slow := o.backlog.Offer(time.Now(), id, len(frame), func() backlog.Sample { return p.sample(o, key) })
	if !waits {
		p.queueLocked(to, queuedFrame{key: key, frame: frame, once: id})
	}
	p.mu.Unlock()
	if slow && p.slow != nil {
		p.slow(to)
	}
}

// tracks reports whether a frame of QueueOnce may still wait for a peer.
func (p *Pool) tracks(to netip.AddrPort, id uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	o := p.peers[to]
	return o != nil && o.backlog.Has(id)
}

// backlog returns how many bytes for a peer wait in this process, or unacknowledged in the kernel.
func (p *Pool) backlog(to netip.AddrPort, key PeerKey) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sample(p.peers[to], key).Waiting
}

// sample returns the state of the queue to a peer; o may be nil. The caller holds p.mu.
func (p *Pool) sample(o *outgoing, key PeerKey) (s backlog.Sample) {
	if o != nil && o.open.Load() {
		s = sampleSocket(o.socket.Load())
	} else if b := p.guard.latestReverse(key, time.Now().Add(-idleLimit)); b != nil && p.main == nil {
		s = sampleSocket(socketOf(b.tcp))
		s.Waiting += int(b.waiting.Load())
	}
	if o != nil {
		s.Waiting += o.bytes + o.writing
	}
	return s
}

// Sample returns the state of the kernel's queue for the connection.
func (g Guest) Sample() backlog.Sample { return sampleSocket(socketOf(g.Conn)) }

// sampleSocket returns the state of a socket's send queue. That of a nil or closed socket is empty.
func sampleSocket(tcp *net.TCPConn) backlog.Sample {
	s := backlog.Sample{Waiting: unacknowledged(tcp)}
	if tcp == nil {
		return s
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return s
	}
	if info, err := tcpInfo(raw); err == nil {
		s.Acknowledged = info.Bytes_acked
	}
	return s
}

// unacknowledged returns the length of a socket's send queue, or 0 if the socket is nil or closed.
func unacknowledged(tcp *net.TCPConn) (bytes int) {
	if tcp == nil {
		return 0
	}
	raw, err := tcp.SyscallConn()
	if err == nil {
		err = netutil.Control(raw, func(fd int) (err error) {
			bytes, err = unix.IoctlGetInt(fd, unix.SIOCOUTQ)
			return err
		})
	}
	if err != nil {
		return 0
	}
	return bytes
}
