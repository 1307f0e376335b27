package daemon

import (
	"net/netip"
	"sync"

	"hb/core/node"
)

// senderShare is how many datagrams of one sender may wait in front of those of others.
const senderShare = 8

// maxHeld is how many datagrams may wait beyond their senders' shares. One sender gets at most
// queueLength of these places, so its flood leaves room for the bursts of others.
const maxHeld = 2 * queueLength

// A datagramQueue is fair to its senders, so that a flood from one socket neither delays nor
// displaces the heartbeats of members. It keeps each sender's order, by which probes count losses.
type datagramQueue struct {
	// ready has the shares of all senders. A call of release must follow each receive.
	ready chan input

	mu       sync.Mutex
	senders  map[netip.AddrPort]senderQueue
	admitted int // of all senders; at most queueLength, so a send to ready never blocks
	held     int // of all senders; at most maxHeld
}

// A senderQueue is one sender's part of a datagramQueue.
type senderQueue struct {
	admitted int             // sent to ready, and not yet released
	held     []node.Datagram // beyond the share, oldest first
}

func newDatagramQueue() *datagramQueue {
	return &datagramQueue{
		ready:   make(chan input, queueLength),
		senders: map[netip.AddrPort]senderQueue{},
	}
}

// offer adds d to the queue, and reports whether there was room.
func (q *datagramQueue) offer(d node.Datagram) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.senders[d.From]
	switch {
	case s.admitted < senderShare && q.admitted < queueLength:
		s.admitted++
		q.admitted++
		q.ready <- input{ev: d}
	case s.admitted == senderShare && len(s.held) < queueLength && q.held < maxHeld:
		d.Arrived = 0 // its wait must not lengthen the timeouts for others
		s.held = append(s.held, d)
		q.held++
	default:
		return false
	}
	q.senders[d.From] = s
	return true
}

// release records that i was received from ready. It then admits the oldest held datagram of the
// same sender, if there is one.
func (q *datagramQueue) release(i input) {
	from := i.ev.(node.Datagram).From
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.senders[from]
	if len(s.held) > 0 {
		q.ready <- input{ev: s.held[0]}
		s.held[0] = node.Datagram{}
		s.held = s.held[1:]
		q.held--
	} else {
		s.admitted--
		q.admitted--
	}
	if s.admitted == 0 {
		delete(q.senders, from)
		return
	}
	q.senders[from] = s
}

// length returns how many datagrams wait.
func (q *datagramQueue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.admitted + q.held
}
