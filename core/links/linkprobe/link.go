package linkprobe

import (
	"math/bits"
	"time"

	"hb/core"
	"hb/core/wire"
)

// The probes of a measurement have one bit each in a uint64: the train, the tries of
// four padded classes, and the queries add up to 64.
const (
	maxTrain   = 20 // shows a loss of 30 % in 99 of 100 measurements
	maxTries   = 7
	maxQueries = 16
	seqBits    = 6
	seqMask    = 1<<seqBits - 1
)

const (
	minInterval   = 25 * time.Millisecond
	linkInterval  = 2 * time.Millisecond // for each link that is measured at the same time
	trainTime     = 1500 * time.Millisecond
	queryInterval = 100 * time.Millisecond
)

// class is the purpose of a probe.
type class int

const (
	small class = iota
	largeOut
	fullOut
	largeBack
	fullBack
	query
	classes
)

// link is one measurement under way. Its sets have a bit for each probe, by number.
type link struct {
	job      *job
	peer     Peer
	nonce    uint64 // of probe 0
	began    core.Instant
	next     core.Instant
	interval time.Duration
	train    int  // how many small probes to send
	closing  bool // the peer's lists are final; only reordered answers may follow

	sentAt   []core.Instant
	sent     [classes]uint64
	received uint64 // by the peer, directly
	replied  uint64 // by the peer, directly
	answered uint64 // the peer's direct answer arrived
	reported uint64 // any answer arrived, also through a helper
	trips    []time.Duration
}

func count(set uint64) int { return bits.OnesCount64(set) }

// upTo returns the set of all probes up to the latest one in set.
func upTo(set uint64) uint64 { return 1<<bits.Len64(set) - 1 }

// due returns the probes to send now, and schedules the next ones. It returns none if
// the measurement is over.
func (l *link) due(now core.Instant) []class {
	round := count(l.sent[small])
	if round == l.train {
		l.next = now.Add(queryInterval)
		if l.closing || count(l.sent[query]) == maxQueries {
			return nil
		}
		return []class{query}
	}
	l.next = now.Add(l.interval)
	if round == l.train-1 {
		l.next = now.Add(queryInterval) // so that the first query overtakes no probe
	}
	var due []class
	if l.peer.Mode == Probes && (round == 0 || l.train-round < maxTries) {
		for c := largeOut; c <= fullBack; c++ {
			if !l.confirmed(c) {
				due = append(due, c)
			}
		}
	}
	return append(due, small) // last, so that its answer reports the others
}

// confirmed reports whether a packet of a padded class is known to have arrived.
func (l *link) confirmed(c class) bool {
	if c == largeOut || c == fullOut {
		return l.sent[c]&l.received != 0
	}
	return l.sent[c]&l.answered != 0
}

// answer records an answer to a probe.
func (l *link) answer(now core.Instant, seq int, p wire.LinkProbe) {
	if seq >= len(l.sentAt) {
		return
	}
	bit := uint64(1) << seq
	if l.peer.Mode != Probes {
		p.Received = bit
	}
	l.received, l.replied, l.reported = l.received|p.Received, l.replied|p.Replied, l.reported|bit
	if p.Origin != 0 {
		return
	}
	roundTrip, first := p.Received&bit != 0, l.answered&bit == 0
	l.answered |= bit
	if roundTrip && first && (l.sent[small]|l.sent[query])&bit != 0 {
		l.trips = append(l.trips, now.Sub(l.sentAt[seq]))
	}
	if roundTrip && l.sent[query]&bit != 0 && !l.closing {
		l.closing, l.next = true, now.Add(queryInterval)
	}
}

// complete reports whether there is nothing left to find out.
func (l *link) complete() bool {
	if count(l.sent[small]&l.answered) < l.train {
		return false
	}
	return l.peer.Mode != Probes || l.confirmed(fullOut) && l.confirmed(fullBack)
}

func (l *link) result() Result {
	r := Result{Peer: l.peer.ID, Sent: l.train, Answered: count(l.sent[small] & l.answered), Best: -1, Mean: -1, Worst: -1}
	if len(l.trips) > 0 {
		var sum time.Duration
		r.Best = l.trips[0]
		for _, d := range l.trips {
			r.Best, r.Worst, sum = min(r.Best, d), max(r.Worst, d), sum+d
		}
		r.Mean = sum / time.Duration(len(l.trips))
	}
	if l.peer.Mode != Probes {
		return r
	}
	known := upTo(l.reported) // the peer has not reported on later probes
	r.Out = l.direction(known, l.received, small, largeOut, fullOut)
	r.Back = l.direction(l.replied, l.answered, small, largeBack, fullBack)
	if r.Back.Sent == 0 { // the train did not arrive, but relayed queries were answered directly
		sent := l.replied
		if l.answered != 0 {
			sent &= upTo(l.answered) // later answers may be on their way
		}
		r.Back = l.direction(sent, l.answered, query, largeBack, fullBack)
	}
	return r
}

// direction counts, of the packets that were sent in one direction, those that arrived.
func (l *link) direction(sent, arrived uint64, plain, large, full class) Direction {
	arrived &= sent
	d := Direction{Sent: count(l.sent[plain] & sent), Received: count(l.sent[plain] & arrived)}
	d.addSize(Large, count(l.sent[large]&sent), count(l.sent[large]&arrived))
	d.addSize(Full, count(l.sent[full]&sent), count(l.sent[full]&arrived))
	return d
}
