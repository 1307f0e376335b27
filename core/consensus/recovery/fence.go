package recovery

import (
	"fmt"
	"time"

	"hb/core"
)

const (
	// firstJump is how many entries the first new epoch of a cluster skips at least.
	// Released versions skip exactly as many, and their fences must not come again.
	firstJump = 1 << 32
	// laterJump is the same for later epochs. It is smaller, so that fences stay below
	// 2⁵³, where a float64 holds them exactly.
	laterJump = 1 << 20
	// perEntry is the time for which one more entry is skipped.
	perEntry = time.Millisecond
	// mostElapsed keeps a clock that is far ahead from using up the indexes.
	mostElapsed = 30 * 365 * 24 * time.Hour
)

// beginIndex returns the index at which the epoch after the given one begins. The old log
// ends at the index last, and was last written at the Unix time written. The result grows with
// the time since then, so a later restore begins above everything that an earlier one can have
// reached.
func beginIndex(epoch core.Epoch, written int64, last uint64, now time.Time) uint64 {
	elapsed := now.Sub(time.Unix(0, written))
	switch {
	case written == 0 || elapsed < 0:
		return last + firstJump
	case epoch == 0:
		last += firstJump
	default:
		last += laterJump
	}
	return last + uint64(min(elapsed, mostElapsed)/perEntry)
}

// fenceWarnings returns what people must know about the fences of an epoch that
// begins at index after a log that was last written at the Unix time written.
func fenceWarnings(written int64, index uint64, now time.Time) (words []string) {
	if now.UnixNano() < written {
		words = append(words, fmt.Sprintf("Clock: this machine's clock shows %s, but the last entry was written at %s. If this clock is wrong, set it first: "+
			"with a wrong clock, fencing tokens may repeat.", core.Stamp(now.UnixNano()), core.Stamp(written)))
	}
	if core.NewFence(index, 0) >= 1<<53 {
		words = append(words, "Fencing tokens: from now on they are above 2^53. Programs must compare them as 64-bit integers, not as floating-point numbers.")
	}
	return words
}
