package control

import (
	"time"

	"hb/core/linkprobe"
)

// LargePacket is the size in bytes of the largest IP packet that members need to exchange.
const LargePacket = linkprobe.Large

// Pings counts UDP round trips. The times are null if there was none.
type Pings struct {
	Sent     int      `json:"sent"`
	Answered int      `json:"answered"`
	Best     *float64 `json:"best_seconds"`
	Worst    *float64 `json:"worst_seconds"`
}

// Direction is what became of the UDP packets in one direction of a link.
type Direction struct {
	// Sent counts the small packets whose fate is known, Received those that arrived.
	Sent     int `json:"sent"`
	Received int `json:"received"`
	// Passed is the larger of the sizes 1280 and 1500 that arrived; null: neither did.
	Passed *int `json:"passed_bytes"`
	// Dropped is the smaller of these sizes that the link drops; null: neither, or unknown.
	Dropped *int `json:"dropped_bytes"`
}

// Add returns the sum of two measurements, either of which may be nil.
func (p *Pings) Add(other *Pings) *Pings {
	if p == nil {
		return other
	}
	if other == nil {
		return p
	}
	sum := &Pings{Sent: p.Sent + other.Sent, Answered: p.Answered + other.Answered, Best: p.Best, Worst: p.Worst}
	if sum.Best == nil || other.Best != nil && *other.Best < *sum.Best {
		sum.Best = other.Best
	}
	if sum.Worst == nil || other.Worst != nil && *other.Worst > *sum.Worst {
		sum.Worst = other.Worst
	}
	return sum
}

// Lossy reports whether round trips work, but too many fail. p may be nil.
func (p *Pings) Lossy() bool { return p != nil && lossy(p.Sent, p.Answered) }

// Add returns the sum of two measurements, either of which may be nil.
func (d *Direction) Add(other *Direction) *Direction {
	return directionOf(d.counts().Add(other.counts()))
}

// Lossy reports whether packets arrive, but too many are lost. d may be nil.
func (d *Direction) Lossy() bool { return d != nil && lossy(d.Sent, d.Received) }

// Cut reports whether packets were sent and none arrived. d may be nil.
func (d *Direction) Cut() bool { return d != nil && d.Sent > 0 && d.Received == 0 }

// DropsLarge reports whether small packets arrive and those of LargePacket bytes do not.
// d may be nil.
func (d *Direction) DropsLarge() bool {
	return d != nil && d.Received > 0 && d.counts().Dropped == LargePacket
}

// lossy is true from a loss of 5 %. A single lost packet says too little.
func lossy(sent, arrived int) bool {
	lost := sent - arrived
	return arrived > 0 && lost >= 2 && lost*20 >= sent
}

func (d *Direction) counts() (c linkprobe.Direction) {
	if d == nil {
		return c
	}
	c.Sent, c.Received = d.Sent, d.Received
	if d.Passed != nil {
		c.Passed = *d.Passed
	}
	if d.Dropped != nil {
		c.Dropped = *d.Dropped
	}
	return c
}

func directionOf(d linkprobe.Direction) *Direction {
	return known(Direction{
		Sent: d.Sent, Received: d.Received, Passed: known(d.Passed, d.Passed > 0), Dropped: known(d.Dropped, d.Dropped > 0),
	}, d.Sent > 0)
}

func pingsOf(sent, answered int, best, worst time.Duration, timed bool) *Pings {
	return known(Pings{Sent: sent, Answered: answered, Best: known(best.Seconds(), timed), Worst: known(worst.Seconds(), timed)}, sent > 0)
}

const tooOld = "its hb is older than 0.3"

func unmeasured(mode linkprobe.Mode) *string {
	switch mode {
	case linkprobe.Pings:
		return text(tooOld)
	case linkprobe.Echoes:
		return text("it is not probed as another member")
	}
	return nil
}
