package sim

import (
	"math/rand/v2"
	"time"

	"hb/core"
)

// A huntStyle restricts one seed to a random subset of the possible faults (swarm testing, Groce et al. 2012).
// Some bugs need the same kind of fault several times in a row, which is far more likely with a small subset.
type huntStyle struct {
	kinds    []blowKind
	timeouts []time.Duration // around which the lengths of faults lie
	// maxSeries limits the faults of one series. The oracle demands the most after a single one.
	maxSeries int
	// relapse is the probability that a fault repeats the last, as in a crash loop or on a flapping link.
	relapse float64
	// busyVictims lets each fault begin and end in the middle of a burst of requests.
	busyVictims bool
	// spreading lets each short fault of a machine strike all others in turn.
	spreading bool
	// lasting lets one fault never heal, and repeating lets one come again and again for minutes.
	lasting, repeating bool
	// losing lets connections break with chosen frames in them (hunt_losses.go).
	losing bool
}

func drawStyle(luck *rand.Rand) huntStyle {
	const ms = time.Millisecond
	kinds := []blowKind{blowKill, blowKill, blowLinkCut, blowLinkCut} // the commonest faults count three times
	for kind := range blowKinds {
		kinds = append(kinds, kind)
	}
	timeouts := []time.Duration{
		20 * ms,                      // an upgrade in place
		100 * ms,                     // a restart
		700 * ms,                     // an election
		1300 * ms,                    // a leader's check of its quorum
		2000 * ms,                    // a read, a dial
		3000 * ms,                    // the lease of an address, with its grace
		4000 * ms,                    // a suspicion
		5000 * ms,                    // a proposal, a missing path
		core.Lease,                   // also a stalled stream
		core.Lease + core.LeaseGrace, // an expiry
		restartWait,                  // also a worker's search for the leader
	}
	repeating := luck.IntN(5) == 0
	return huntStyle{
		kinds:       someOf(luck, kinds, 1+luck.IntN(5)),
		timeouts:    someOf(luck, timeouts, oneOf(luck, []int{1, 2, 3, len(timeouts)})),
		maxSeries:   oneOf(luck, []int{1, 5, 5}),
		relapse:     oneOf(luck, []float64{0, 0.5}),
		busyVictims: luck.IntN(2) == 0,
		lasting:     luck.IntN(3) == 0 || repeating && luck.IntN(4) > 0,
		spreading:   luck.IntN(5) == 0,
		repeating:   repeating,
		losing:      luck.IntN(6) == 0,
	}
}

// someOf shuffles a list, and returns its first n elements.
func someOf[T any](luck *rand.Rand, list []T, n int) []T {
	luck.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list[:n]
}

// drawLength returns a time near one of hb's own timeouts.
func (s huntStyle) drawLength(luck *rand.Rand) time.Duration {
	return time.Duration(float64(oneOf(luck, s.timeouts)) * (0.8 + 0.45*luck.Float64()))
}
