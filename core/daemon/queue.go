package daemon

import "hb/core/node"

// queueLength bounds what waits for the loop. A step takes microseconds, so a
// full queue means that the machine is overloaded: streams and clients then
// wait their turn, datagrams are dropped like on any overloaded network.
const queueLength = 1024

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
	datagrams *datagramQueue
	done      chan struct{} // closed when the loop takes no more
}

func newQueue() *queue {
	return &queue{
		in: make(chan input, queueLength), disk: make(chan node.Event, queueLength), datagrams: newDatagramQueue(),
		done: make(chan struct{}),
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
	if d, is := ev.(node.Datagram); is {
		return q.datagrams.offer(d)
	}
	select {
	case q.in <- input{ev: ev}:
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
