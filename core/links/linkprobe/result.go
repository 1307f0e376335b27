package linkprobe

import (
	"math"
	"time"

	"hb/core"
)

// The sizes of padded probes, in bytes of the IP packet.
const (
	// Large is the least MTU of IPv6. No other packet of hb is larger.
	Large = 1280
	// Full is the MTU of Ethernet.
	Full = 1500
)

// Result is what one measurement found.
type Result struct {
	Peer core.NodeID
	// Sent counts the small probes of the train, Answered those that were answered.
	Sent, Answered int
	// Best, Mean and Worst are round-trip times; negative if there was no round trip.
	Best, Mean, Worst time.Duration
	// Heard reports whether any datagram came directly from the peer meanwhile.
	Heard bool
	// Out is the direction to the peer, Back the other one.
	Out, Back Direction
}

// Direction is what became of the packets of one direction. The zero value means that
// it was not measured.
type Direction struct {
	// Sent counts the small packets whose fate is known, Received those that arrived.
	Sent, Received int
	// Passed is the largest of Large and Full that arrived, Dropped the smallest above
	// it that the link drops; 0 if there is none.
	Passed, Dropped int
}

// Add combines two measurements of the same direction.
func (d Direction) Add(other Direction) Direction {
	sum := Direction{Sent: d.Sent + other.Sent, Received: d.Received + other.Received, Passed: max(d.Passed, other.Passed)}
	for _, size := range []int{max(d.Dropped, other.Dropped), min(d.Dropped, other.Dropped)} {
		if size > sum.Passed {
			sum.Dropped = size
		}
	}
	return sum
}

// falseAlarm is the highest accepted chance that random loss looks like a size limit.
const falseAlarm = 0.001

// addSize records the fate of the packets of one size. The small ones must be counted first.
func (d *Direction) addSize(size, sent, received int) {
	loss := float64(d.Sent-d.Received+1) / float64(d.Sent+2) // Laplace's rule of succession
	switch {
	case received > 0:
		*d = d.Add(Direction{Passed: size})
	case math.Pow(loss, float64(sent)) < falseAlarm:
		*d = d.Add(Direction{Dropped: size})
	}
}
