package resources

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// rounds is how many the benchmark has, a millisecond in all. It runs again and again
	// while there are tasks.
	rounds = 2
	// referenceRound is what a round takes on a core of strength 1000: a server's of
	// the early 2020s.
	referenceRound = 400 * time.Microsecond
	// slowFrom is the factor above the best round at which the machine counts as slow. Caches and
	// neighbours explain less.
	slowFrom = 1.5
)

// strength is how fast a core of this machine is.
type strength struct {
	round time.Duration // the best ever
	file  string        // remembers it
}

// loadStrength returns the strength stored in dir, or else measures and stores it.
func loadStrength(dir string) strength {
	s := strength{file: filepath.Join(dir, "strength")}
	var nanos int64
	if text, err := os.ReadFile(s.file); err == nil {
		if n, _ := fmt.Sscanf(string(text), "%d", &nanos); n == 1 && nanos > 0 && nanos < int64(time.Second) {
			s.round = time.Duration(nanos)
			return s
		}
	}
	best, _ := benchmark(rounds)
	s.learn(best)
	return s
}

// learn remembers a round that was clearly faster than any before: the machine may have been
// busy, or its clock low, when it was first measured.
func (s *strength) learn(round time.Duration) {
	if s.round > 0 && round > s.round-s.round/32 {
		return
	}
	s.round = round
	// Without the file the next start measures again.
	_ = os.WriteFile(s.file, fmt.Appendf(nil, "%d nanoseconds a round of the benchmark\n", round.Nanoseconds()), 0o600)
}

// permille is the strength in thousandths of an ordinary core.
func (s strength) permille() uint16 { return ratio(referenceRound, s.round) }

// slowdown is how many times slower than at its best the machine is now, in
// thousandths; what others use of it does not count.
func (s *strength) slowdown() uint16 {
	if first, _ := benchmark(1); first > s.round-s.round/32 && first < time.Duration(slowFrom*float64(s.round)) {
		return 1000 // only a surprise needs more rounds
	}
	now, slowest := benchmark(rounds)
	s.learn(slowest) // a single fast one may be a mistake of the clock
	if now < time.Duration(slowFrom*float64(s.round)) {
		return 1000
	}
	return ratio(now, s.round)
}

func ratio(a, b time.Duration) uint16 {
	if b <= 0 {
		return 0
	}
	return uint16(min(math.MaxUint16, max(1, 1000*float64(a)/float64(b))))
}

// benchmark is the processor time of the fastest and of the slowest of some rounds.
func benchmark(rounds int) (best, worst time.Duration) {
	runtime.LockOSThread() // the clock is the thread's
	defer runtime.UnlockOSThread()
	for n := range rounds {
		from := threadTime()
		burn()
		took := max(1, threadTime()-from)
		if n == 0 || took < best {
			best = took
		}
		worst = max(worst, took)
	}
	return best, worst
}

func threadTime() time.Duration {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// burn is a round: arithmetic and reads from a table that fits a first-level cache.
func burn() uint64 {
	var table [1 << 10]uint64
	x := uint64(0x9e3779b97f4a7c15)
	for range 1 << 17 {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		table[x&(1<<10-1)] += x
		x += table[(x>>20)&(1<<10-1)]
	}
	return x
}
