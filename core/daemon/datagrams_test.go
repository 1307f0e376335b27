package daemon

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"

	"hb/core/node"
)

// datagramFrom returns a datagram from a port of one host.
func datagramFrom(port int) node.Datagram {
	from := netip.AddrPortFrom(netip.MustParseAddr("192.0.2.1"), uint16(port))
	return node.Datagram{From: from, Arrived: 1}
}

func TestAFloodNeitherDelaysNorDisplacesAnotherSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		junk := datagramFrom(1)
		heartbeat := datagramFrom(2)
		var senders []netip.AddrPort
		timed := 0
		m := newFake(func(ev node.Event) []node.Effect {
			if d, is := ev.(node.Datagram); is {
				senders = append(senders, d.From)
				if d.Arrived != 0 {
					timed++
				}
			}
			return nil
		})
		accepted := 0
		startLoopWith(t, m, func(l *loop) {
			for l.queue.offer(junk) {
				accepted++
			}
			if !l.queue.offer(heartbeat) {
				t.Error("the flood left no room for the heartbeat")
			}
		})
		synctest.Wait()
		if at := slices.Index(senders, heartbeat.From); at < 0 || at > together {
			t.Errorf("the heartbeat came at position %d, want it within one batch of %d", at, together)
		}
		if accepted < queueLength || len(senders) != accepted+1 {
			t.Errorf("the queue accepted %d datagrams of the flood, and the node got %d in all", accepted, len(senders))
		}
		if timed > together {
			t.Errorf("the wait of %d datagrams counts as overload, want at most %d", timed, together)
		}
	})
}

func TestTheQueueForgetsSendersOnceTheirDatagramsAreGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startLoopWith(t, newFake(nil), func(l *loop) {
			for port := range 2 * queueLength {
				l.queue.offer(datagramFrom(port))
				l.queue.offer(datagramFrom(0))
			}
		})
		synctest.Wait()
		if n := len(r.queue.datagrams.senders); n != 0 {
			t.Errorf("the empty queue remembers %d senders", n)
		}
	})
}

func TestABurstOfOneSenderKeepsItsOrder(t *testing.T) {
	q := newDatagramQueue()
	var sent, got []byte
	receive := func() {
		i := <-q.ready
		q.release(i)
		got = append(got, i.ev.(node.Datagram).Data...)
	}
	for n := range byte(250) {
		d := datagramFrom(1)
		d.Data = []byte{n}
		q.offer(d)
		sent = append(sent, n)
		if n%2 == 1 {
			receive()
		}
	}
	for q.length() > 0 {
		receive()
	}
	if !slices.Equal(got, sent) {
		t.Errorf("got %v, want %v", got, sent)
	}
}

func TestAFloodLeavesRoomForTheBurstOfAnotherSender(t *testing.T) {
	q := newDatagramQueue()
	for range 10 * queueLength {
		q.offer(datagramFrom(1))
	}
	for n := range 500 {
		if !q.offer(datagramFrom(2)) {
			t.Fatalf("the queue dropped datagram %d of the burst", n+1)
		}
	}
}
