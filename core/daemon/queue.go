package daemon

import (
	"net/netip"
	"sync"

	"hb/core/node"
)

// queueLength bounds what waits for the loop. A step takes microseconds, so a
// full queue means that the machine is overloaded: streams and clients then
// wait their turn, datagrams are dropped like on any overloaded network.
const queueLength = 1024

// senderShare is how many datagrams of one sender may wait in front of those of others.
const senderShare = 32

// input is one event on its way to the loop, with the client who asked it.
type input struct {
	ev     node.Event
	client *client
	done   func() // called when the loop has taken it; nil: nobody waits for that
}

// queue brings events from all goroutines to the loop.
type queue struct {
	in chan input
	// disk has what the disk has done. It overtakes what others want: behind a thousand
	// frames a leader's disk would seem to hang, and its log with it.
	disk chan node.Event
	// datagrams overtake frames and requests too. A leader whose acks and heartbeats waited
	// behind its work would be taken for dead whenever it has much to do.
	datagrams chan input
	// excess has the datagrams beyond their sender's share. They overtake nothing, so that
	// a flood from one socket neither delays nor displaces the heartbeats of members.
	excess chan input
	done   chan struct{} // closed when the loop takes no more

	mu      sync.Mutex
	waiting map[netip.AddrPort]int // the entries of datagrams, counted by sender
}

func newQueue() *queue {
	return &queue{
		in: make(chan input, queueLength), disk: make(chan node.Event, queueLength), datagrams: make(chan input, queueLength),
		excess:  make(chan input, queueLength),
		done:    make(chan struct{}),
		waiting: map[netip.AddrPort]int{},
	}
}

// written puts an event of the disk's.
func (q *queue) written(ev node.Event) bool {
	select {
	case q.disk <- ev:
		return true
	case <-q.done:
		return false
	}
}

// put waits for room; false when the loop has ended.
func (q *queue) put(i input) bool {
	select {
	case q.in <- i:
		return true
	case <-q.done:
		return false
	}
}

// tell puts an event.
func (q *queue) tell(ev node.Event) bool { return q.put(input{ev: ev}) }

// offer drops the event when there is no room, and says so.
func (q *queue) offer(ev node.Event) bool {
	d, is := ev.(node.Datagram)
	if !is {
		return trySend(q.in, ev)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting[d.From] >= senderShare {
		d.Arrived = 0 // its wait must not lengthen the timeouts for others
		return trySend(q.excess, d)
	}
	if !trySend(q.datagrams, ev) {
		return false
	}
	q.waiting[d.From]++
	return true
}

// release gives a sender its place back. It must follow each receive from q.datagrams.
func (q *queue) release(i input) {
	from := i.ev.(node.Datagram).From
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting[from]--
	if q.waiting[from] == 0 {
		delete(q.waiting, from)
	}
}

// trySend adds ev to a lane, and reports whether there was room.
func trySend(lane chan<- input, ev node.Event) bool {
	select {
	case lane <- input{ev: ev}:
		return true
	default:
		return false
	}
}

// refuse takes what still comes once the loop has ended, until over is closed:
// a client among it must not wait for an answer for ever.
func (q *queue) turnAway(over <-chan struct{}) {
	for {
		select {
		case <-q.disk:
		case i := <-q.in:
			if i.client != nil {
				i.client.end()
			}
		case <-over:
			return
		}
	}
}
