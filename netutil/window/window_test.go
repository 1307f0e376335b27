package window_test

import (
	"fmt"
	"testing"
	"time"

	"hb/netutil/window"
)

const ms = time.Millisecond

// A sender sends as much as its Window allows, from start until stop.
type sender struct {
	window.Window
	start, stop time.Duration
	clock       time.Duration // how far its wall clock is ahead
	// fixed, unless it is 0, replaces the Window: another program keeps so much in flight.
	fixed int

	lossy bool // it always sees losses, which the queue has not caused
	path  path // nil if it adds no delay

	packets []packet
	flight  int
	rtt     time.Duration
	got     int // bytes that have arrived while the link was measured
}

type packet struct {
	size        int
	sent, acked time.Duration
}

// A link is a router with an endless queue, in virtual time.
type link struct {
	mbit int
	rtt  time.Duration
}

func (l link) bytesIn(d time.Duration) int { return int(float64(l.mbit) * 125e3 * d.Seconds()) }

// run measures between two times. It returns the longest queue, and the used part of the link.
func (l link) run(from, to time.Duration, senders ...*sender) (queue time.Duration, used float64) {
	var free time.Duration // when the queue will be empty
	tcpLimit := l.bytesIn(l.rtt + 2*time.Second)
	for now := ms; now < to; now += 2 * ms {
		for _, s := range senders {
			acked := s.receive(now)
			if now >= from {
				s.got += acked
				used += float64(acked) / float64(l.bytesIn(to-from))
				queue = max(queue, free-now)
			}
			if now < s.start || s.stop > 0 && now > s.stop {
				continue
			}
			s.Observe(now, window.Observation{Acked: acked, Flight: s.flight, RTT: s.rtt, Lost: s.lossy, Wall: now + s.clock})
			for s.room() >= window.MinSize && s.flight < tcpLimit {
				n := min(s.room(), 16<<10)
				s.Sent(now, n)
				s.flight += n
				for ; n > 0; n -= window.MinSize {
					size := min(n, window.MinSize)
					free = max(free, now) + time.Duration(size)*8*time.Microsecond/time.Duration(l.mbit)
					s.packets = append(s.packets, packet{size, now, free + l.rtt + s.path.delay(free)})
				}
			}
		}
	}
	return queue, used
}

func (s *sender) room() int {
	if s.fixed > 0 {
		return s.fixed - s.flight
	}
	return s.Room()
}

// receive takes the acknowledgements that are due, and smooths the round trip as RFC 6298 does.
func (s *sender) receive(now time.Duration) (acked int) {
	for len(s.packets) > 0 && s.packets[0].acked <= now {
		p := s.packets[0]
		s.packets = s.packets[1:]
		acked += p.size
		if s.rtt == 0 {
			s.rtt = p.acked - p.sent
		}
		s.rtt += (p.acked - p.sent - s.rtt) / 8
	}
	s.flight -= acked
	return acked
}

func TestOneSenderFillsALinkAndNotItsQueue(t *testing.T) {
	for _, mbit := range []int{1, 10, 200} {
		for _, rtt := range []time.Duration{ms, 30 * ms, 80 * ms, 150 * ms, 300 * ms} {
			l := link{mbit, rtt}
			if queue, used := l.run(0, 40*time.Second, &sender{}); queue > 400*ms || used < 0.85 {
				t.Errorf("%d Mbit/s over %v: queue %v, %.2f used; want at most 400ms, and 0.85", mbit, rtt, queue, used)
			}
		}
	}
}

func TestSendersDoNotTakeEachOtherForRivals(t *testing.T) {
	for _, mbit := range []int{1, 5, 50} {
		for _, n := range []int{2, 4, 10} {
			for _, gap := range []time.Duration{0, 700 * ms, 3 * time.Second} {
				var senders []*sender
				for i := range n {
					senders = append(senders, &sender{start: time.Duration(i) * gap, clock: time.Duration(i%3) * 40 * ms})
				}
				name := fmt.Sprintf("%d senders, %v apart, at %d Mbit/s", n, gap, mbit)
				// A lease of an address survives one second.
				if queue, used := (link{mbit, 10 * ms}).run(0, 70*time.Second, senders...); queue > 700*ms || used < 0.85 {
					t.Errorf("%s: queue %v, %.2f used; want at most 700ms, and 0.85", name, queue, used)
				}
			}
		}
	}
}

func TestASenderGetsAQuarterBesideAnotherProgram(t *testing.T) {
	for _, mbit := range []int{2, 10, 50} {
		for _, queue := range []time.Duration{50 * ms, 100 * ms, 150 * ms, 250 * ms, 350 * ms, 600 * ms, 2000 * ms} {
			for _, otherStart := range []time.Duration{0, 6 * time.Second} {
				l := link{mbit, 5 * ms}
				own := &sender{start: 3 * time.Second}
				other := &sender{start: otherStart, fixed: l.bytesIn(queue)}
				l.run(6*time.Second, 90*time.Second, own, other)
				if share := float64(own.got) / float64(own.got+other.got); share < 0.25 {
					t.Errorf("%d Mbit/s, a queue of %v from %v on: share %.2f, want 0.25", mbit, queue, otherStart, share)
				}
			}
		}
	}
}

func TestTheQueueIsShortAgainAfterTheOtherProgram(t *testing.T) {
	l := link{5, 5 * ms}
	for stop := 10 * time.Second; stop < 40*time.Second; stop += 3 * time.Second {
		other := &sender{start: 2 * time.Second, stop: stop, fixed: l.bytesIn(time.Second)}
		senders := []*sender{other, {}, {start: time.Second, clock: 50 * ms}, {start: 7 * time.Second}}
		if queue, _ := l.run(stop+time.Minute, stop+90*time.Second, senders...); queue > 400*ms {
			t.Errorf("a minute after it has stopped at %v: queue %v, want at most 400ms", stop, queue)
		}
	}
}

func TestRandomLossDoesNotLiftTheLimit(t *testing.T) {
	senders := []*sender{{lossy: true}, {lossy: true}, {lossy: true}}
	if queue, _ := (link{5, 10 * ms}).run(0, 60*time.Second, senders...); queue > 700*ms {
		t.Errorf("queue %v, want at most 700ms", queue)
	}
}

func TestASatelliteLinkIsUsed(t *testing.T) {
	if _, used := (link{20, 600 * ms}).run(0, 90*time.Second, &sender{}); used < 0.8 {
		t.Errorf("%.2f of the link used, want 0.8", used)
	}
}

func TestOnlyDeliveredBytesChangeTheWindow(t *testing.T) {
	for name, c := range map[string]struct {
		after time.Duration
		acked bool
	}{
		"the reader has stalled": {ms, false},
		"the sender was paused":  {time.Second, true},
	} {
		var w window.Window
		w.Observe(0, window.Observation{})
		want := w.Room()
		w.Sent(0, want)
		var o window.Observation
		if c.acked {
			o.Acked = want
		}
		w.Observe(c.after, o)
		if got := w.Room(); got != want {
			t.Errorf("%s: room for %d bytes, want %d", name, got, want)
		}
	}
}

func TestAnIdleLinkIsMeasuredAnew(t *testing.T) {
	s := &sender{}
	link{200, ms}.run(0, time.Second, s)
	s.Observe(time.Minute, window.Observation{Acked: s.flight})
	if most := (link{mbit: 1}).bytesIn(100 * ms); s.Room() > most {
		t.Errorf("room for %d bytes, want at most %d", s.Room(), most)
	}
}
