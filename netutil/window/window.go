package window

import (
	"math"
	"time"
)

const (
	// MinSize is the smallest window: two segments, which a receiver acknowledges without delay.
	MinSize = 2440
	// firstSize is the window of a new transfer. It takes 40 ms at 1 Mbit/s.
	firstSize = 2 * MinSize
	// largeSize is a window of about a hundred segments.
	largeSize = 128 << 10
	// maxSize fills 5 Gbit/s over 100 ms.
	maxSize = 64 << 20
	// thinRate is the rate, in bytes a second, below which a few of the smallest windows make a long queue.
	thinRate = 600e3

	// Expiry is how long a Window remembers a link to which nothing is sent.
	Expiry = 2 * time.Second
	// Precision is the longest time between two calls of Observe that still measures a round trip.
	Precision = 25 * time.Millisecond

	// The goal for the round trip is a quarter above the baseline, within minGoal and maxGoal. With a
	// baseline above maxBase, a sender competes instead.
	minGoal = 120 * time.Millisecond
	maxBase = 500 * time.Millisecond
	maxGoal = maxBase + maxBase/4
	// Up to easyGoal, the goal leaves room for jitter that has not been measured yet.
	easyGoal = 200 * time.Millisecond
	// jitterGoal is how far jitter may raise the goal, unless the link is long.
	jitterGoal = 400 * time.Millisecond
	// slight is a queue that cannot be told from jitter.
	slight = 10 * time.Millisecond

	// A router that drops packets at a round trip below shallowTrip keeps its queue short by itself.
	// That is remembered for shallowFor.
	shallowTrip = 300 * time.Millisecond
	shallowFor  = 15 * time.Second

	// cycle is the time between two dips. A dip lasts half a round trip and clockError.
	cycle      = 2 * time.Second
	clockError = 150 * time.Millisecond
)

// A Window limits the bytes in flight to one machine. Its zero value is ready for Observe.
// It reads no clock: now is the time since any fixed moment.
type Window struct {
	size     int
	flight   int
	sent     int64   // all bytes so far
	acked    int64   // of them
	writes   []write // those in flight, oldest first
	ackedAt  time.Duration
	isWide   bool // the link carries more than thinRate
	observed time.Duration
	active   time.Duration // when something was last known to be in flight

	cycle   time.Duration // the Unix time at which the current one began
	dipSize int           // limits size during a dip; otherwise 0
	dipEnd  time.Duration
	shallow time.Duration // until when the router counts as such
	base    baseline
	jitter  jitter
	rival   rival
	proven  recentMax[int] // the largest size that a recent arrival has called for
	largest recentMax[int] // the largest size of the last few cycles
}

// A write records the state of a Window just after a call of Sent.
type write struct {
	at     time.Duration
	cycle  time.Duration
	sent   int64
	acked  int64
	flight int
}

// An Observation is the state of all connections to the machine.
type Observation struct {
	// Acked is how many bytes were acknowledged since the last observation.
	Acked int
	// Flight is how many are still on their way. Bytes for a reader that has stalled are in neither.
	Flight int
	// RTT is the smoothed round trip of packets. It lacks the time that data waits in this machine.
	RTT time.Duration
	// Lost says that some packets are being sent again.
	Lost bool
	// Wall is the Unix time.
	Wall time.Duration
}

// Size returns how many bytes may be in flight.
func (w *Window) Size() int {
	if w.dipSize > 0 {
		return min(w.size, w.dipSize)
	}
	return w.size
}

// Room returns how many bytes may be sent now.
func (w *Window) Room() int { return max(w.Size()-w.flight, 0) }

// Sent records that n bytes were sent.
func (w *Window) Sent(now time.Duration, n int) {
	w.sent += int64(n)
	w.flight += n
	w.active = now
	w.writes = append(w.writes, write{at: now, cycle: w.cycle, sent: w.sent, acked: w.acked, flight: w.flight})
}

// Observe adjusts the window. A sender that waits for room calls it at least every Precision.
// Calling it late never shrinks the window.
func (w *Window) Observe(now time.Duration, o Observation) {
	if o.Flight > 0 {
		w.active = now
	}
	if w.size == 0 || now-w.active > Expiry+2*w.rival.peak {
		*w = Window{size: firstSize, active: now, cycle: o.Wall.Truncate(cycle)}
	}
	if now-w.observed > Expiry {
		// The sender was idle, so it is unknown when its last writes arrived. The bytes that are in flight
		// now may belong to a new connection, and must not make those writes seem slow.
		w.writes = nil
	}
	w.noteAcked(now, o.Acked)
	if o.RTT >= shallowTrip || now >= w.shallow {
		w.shallow = 0
	}
	if o.Lost && o.RTT < shallowTrip {
		w.shallow = now + shallowFor
	}
	w.dip(now, o)
	w.flight = o.Flight
	if w.rival.competing && w.rival.isOver(o, w.jitter.spread()) {
		w.stopCompeting()
	}
	for len(w.writes) > 0 && w.writes[0].sent <= w.sent-int64(w.flight) {
		w.arrived(now, w.writes[0], o)
		w.writes = w.writes[1:]
	}
	if len(w.writes) > 0 {
		w.shrink(now, w.writes[0], o)
	}
	w.observed = now
}

// noteAcked counts acknowledged bytes. How closely they follow the last ones shows the least rate of the link.
func (w *Window) noteAcked(now time.Duration, n int) {
	if n == 0 {
		return
	}
	if w.acked > 0 && float64(n) > thinRate*(now-w.ackedAt).Seconds() {
		w.isWide = true
	}
	w.acked += int64(n)
	w.ackedAt = now
}

// shrink reduces the window if the oldest write in flight is late. A queue delays every write, so a tolerable
// delay counts only when no write has been faster for a second or two.
func (w *Window) shrink(now time.Duration, oldest write, o Observation) {
	age := now - oldest.at
	if age <= w.allowance(o.RTT) {
		return
	}
	size := w.sizeFor(oldest.flight, age, o.RTT)
	if oldest.flight > firstSize {
		tolerated := float64(oldest.flight) * float64(w.tolerable()) / float64(age)
		size = max(size, int(min(tolerated, float64(w.proven.value()))))
	}
	w.size = min(w.size, size)
}

// arrived learns from a write that is no longer in flight.
func (w *Window) arrived(now time.Duration, wr write, o Observation) {
	took := now - wr.at
	delivered := int(min(w.acked-wr.acked, int64(wr.flight)))
	if delivered == wr.flight {
		w.measured(now, wr, o)
	}
	size := w.sizeFor(delivered, w.jitter.discount(took), o.RTT)
	w.size = max(w.size, size)
	w.proven.add(o.Wall.Truncate(cycle/2), cycle/2, size)
	w.largest.add(now, 2*cycle, w.size)
}

// measured learns from the round trip of a write that has just arrived.
func (w *Window) measured(now time.Duration, wr write, o Observation) {
	took := max(now-wr.at, 1)
	if now-w.observed > Precision { // it has arrived at any time since then
		took = min(took, max(w.observed-wr.at, o.RTT, 1))
	}
	// A lost packet delays only the write, and the smoothed round trip may be out of date. A queue
	// shows in both.
	trip := min(took, o.RTT)
	if w.rival.competing {
		w.rival.peak = max(w.rival.peak, trip)
		return
	}
	before := max(w.base.trip, minGoal)
	w.base.add(wr.cycle, took)
	if w.base.trip > 2*before && w.largest.value() > largeSize/2 {
		// The path has become longer, so shrinking was in vain. A small window grows back by itself.
		w.size = max(w.size, w.largest.value())
	}
	w.jitter.add(now, took, wr.flight, isNearDip(o.Wall-took))
	isLong := w.base.confirmed && min(w.base.trip, trip) > maxBase
	if w.rival.note(now, wr, trip) || isLong {
		w.rival.compete(o.Wall)
		w.size = max(w.size, w.rival.formerSize, w.largest.value(), competingSize)
		w.dipSize = 0
	}
}

// sizeFor returns the size of the window if n bytes in flight took that long. The square root favors
// small windows, so that the senders on one link approach equal shares.
func (w *Window) sizeFor(n int, took, rtt time.Duration) int {
	factor := min(float64(w.allowance(rtt))/float64(max(took, 1)), 2)
	size := float64(n)*factor + 4*math.Sqrt(float64(n))
	return int(min(max(size, MinSize), maxSize))
}

// allowance returns the time in flight at which the window neither grows nor shrinks. While the link
// has no queue, that exceeds the goal, since TCP speeds up only if data waits for it in this machine.
func (w *Window) allowance(rtt time.Duration) time.Duration {
	switch {
	case w.rival.competing:
		return max(maxGoal, 2*rtt)
	case w.base.trip == 0:
		return maxGoal
	}
	goal := w.goal()
	if w.shallow != 0 {
		return max(goal, shallowTrip) + min(rtt, shallowTrip-rtt)
	}
	// The first round trip has none to compare with, and many senders may have begun together.
	if w.seesQueue(rtt) || w.acked <= firstSize {
		return goal
	}
	return goal + min(w.base.lowest, shallowTrip)
}

// goal returns the round trip that the window aims at.
func (w *Window) goal() time.Duration {
	steady := min(w.base.trip+w.base.trip/4, maxGoal)
	jittery := min(steady+w.jitter.spread(), w.tolerable())
	easy := min(w.base.lowest+minGoal, easyGoal)
	if w.isWide { // the window of a long link must double in each round trip, as TCP's does
		easy = max(easy, min(w.base.lowest*5/2, shallowTrip))
	}
	return max(steady, jittery, easy)
}

// tolerable returns the longest round trip that is accepted for the sake of jitter.
func (w *Window) tolerable() time.Duration {
	if w.isWide && w.base.lowest > shallowTrip {
		return maxGoal
	}
	return jitterGoal
}

// seesQueue reports whether a round trip shows a queue. The smoothed round trip follows a queue
// slowly if few packets are in flight, so a small window must heed the first sign.
func (w *Window) seesQueue(rtt time.Duration) bool {
	noise := slight
	if w.size > largeSize {
		noise = 4 * slight
	}
	return rtt > w.base.lowest+noise
}

// dip about halves the bytes in flight at the start of each cycle, unless the queue is too short to raise
// any sender's goal, or the burst after the dip would only be dropped.
func (w *Window) dip(now time.Duration, o Observation) {
	if now >= w.dipEnd {
		w.dipSize = 0
	}
	began := o.Wall.Truncate(cycle)
	if began == w.cycle {
		return
	}
	w.cycle = began
	matters := w.seesQueue(o.RTT) && o.RTT > minGoal*2/3 && w.shallow == 0
	if matters && !w.rival.competing {
		w.dipSize = max(w.flight/2, MinSize)
		if w.flight > largeSize { // on a long, fast link, half would leave it idle
			w.dipSize = w.flight / 5 * 3
		}
		w.dipEnd = now + min(o.RTT, maxGoal)/2 + clockError
	}
}

// isNearDip reports whether some Window may dip at a Unix time.
func isNearDip(wall time.Duration) bool { return (wall+clockError)%cycle < 3*clockError }

// stopCompeting lets the sender's own queue drain, to find out whether the other program is still there.
func (w *Window) stopCompeting() {
	w.rival = rival{formerSize: w.size}
	w.base = baseline{}
	w.jitter = jitter{}
	w.proven = recentMax[int]{}
	w.largest = recentMax[int]{}
	w.size = MinSize
	w.writes = nil // their arrival would restore the size
}
