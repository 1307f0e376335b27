package window

import (
	"testing"
	"time"
)

// A new connection has bytes in flight that no Window has sent, such as those of its handshake. The last
// write before a pause must not seem to be among them.
func TestAPauseIsNoRoundTrip(t *testing.T) {
	const trip = 80 * time.Millisecond
	var w Window
	now := time.Second
	observe := func(acked, flight int) {
		w.Observe(now, Observation{Acked: acked, Flight: flight, RTT: trip, Wall: now})
	}
	observe(0, 0)
	w.Sent(now, 100)
	now += 10 * time.Second
	observe(100, 500)
	now += Precision
	observe(500, 0)
	for range 10 {
		n := w.Room()
		w.Sent(now, n)
		for range 3 {
			now += trip / 4
			observe(0, n)
		}
		now += trip / 4
		observe(n, 0)
	}
	if got := w.Size(); got < 1<<20 {
		t.Errorf("after ten round trips without a queue, the window has %d bytes; want it to have doubled in each", got)
	}
}
