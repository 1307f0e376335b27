package membership_test

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/membership"
	"hb/core/membership/detect"
	"hb/core/membership/member"
)

// A scenario lets something happen to a cluster, and returns what that has cost: seconds, or
// false accusations.
type scenario struct {
	members int
	play    func(*lab) float64
}

// cost returns the mean cost of a scenario over several seeds, without some rules.
func (s scenario) cost(t *testing.T, without detect.Extras) float64 {
	const seeds = 16
	sum := 0.0
	for seed := range uint64(seeds) {
		l := newLab(t, seed)
		l.without, l.silent = without, true
		var rows membership.Rows
		for range s.members {
			rows.Rows = append(rows.Rows, member.ToWire(l.now, l.add(tag).m.Table().Self()))
		}
		for _, n := range l.nodes {
			l.step(n, rows)
		}
		l.run(10*time.Second + time.Duration(l.rand.Int64N(int64(2*time.Second))))
		sum += s.play(l)
	}
	return sum / seeds
}

// secondsUntil returns how long a condition takes to hold, and at most a minute.
func (l *lab) secondsUntil(holds func() bool) float64 {
	end := l.now.Add(time.Minute)
	return l.until(2*time.Minute, "the end of a minute", func() bool { return holds() || l.now >= end }).Seconds()
}

// crash kills members, and returns the seconds until all call them dead.
func (l *lab) crash(victims ...*station) float64 {
	for _, s := range victims {
		l.kill(s)
	}
	return l.secondsUntil(func() bool { return l.agree(core.Dead, victims...) })
}

// verdicts counts how often any member has given one of some members a status.
func (l *lab) verdicts(status core.Status, about []*station) (count float64) {
	for _, s := range about {
		count += float64(len(l.everCalled(status, s, 0)))
	}
	return count
}

// impair makes a member lose shares of what it receives and sends, and lets d pass.
func (l *lab) impair(s *station, in, out float64, d time.Duration) {
	l.cutFor(d, func(from, to *station) bool {
		return to == s && l.rand.Float64() < in || from == s && l.rand.Float64() < out
	})
}

func (l *lab) cutFor(d time.Duration, cut func(from, to *station) bool) {
	before := l.cut
	l.cut = cut
	l.run(d)
	l.cut = before
}

func (l *lab) allAlive() bool { return l.agree(core.Alive, l.nodes...) }

// scenarios returns the scenarios by name.
func scenarios() map[string]scenario {
	return map[string]scenario{
		"rack fails": {24, func(l *lab) float64 { return l.crash(l.nodes[:8]...) }},
		"half fail":  {24, func(l *lab) float64 { return l.crash(l.nodes[:12]...) }},
		"kill": {5, func(l *lab) float64 {
			l.silent = false
			return l.crash(l.nodes[0])
		}},
		"crash after isolation": {3, func(l *lab) float64 {
			l.impair(l.nodes[0], 1, 1, 20*time.Second)
			l.secondsUntil(l.allAlive)
			return l.crash(l.nodes[1])
		}},
		"suspicions after outages": {5, func(l *lab) float64 {
			for range 8 {
				l.impair(l.nodes[0], 1, 1, time.Duration(2000+l.rand.IntN(6000))*time.Millisecond)
				l.run(3 * time.Second)
			}
			return l.verdicts(core.Suspect, l.nodes[1:])
		}},
		"suspicions under loss": {8, func(l *lab) float64 {
			l.loss = 0.4
			l.run(time.Minute)
			return l.verdicts(core.Suspect, l.nodes)
		}},
		"deaths under loss": {8, func(l *lab) float64 {
			l.loss = 0.8
			l.run(time.Minute)
			return l.verdicts(core.Dead, l.nodes)
		}},
		"suspicions by a half-deaf member": {6, func(l *lab) float64 {
			l.impair(l.nodes[0], 0.8, 0, 2*time.Minute)
			return l.verdicts(core.Suspect, l.nodes[1:])
		}},
		"deaths by a mute member": {6, func(l *lab) float64 {
			l.impair(l.nodes[0], 0.5, 0.95, 2*time.Minute)
			return l.verdicts(core.Dead, l.nodes[1:])
		}},
		"suspicions after pauses": {5, func(l *lab) float64 {
			l.delay = 100 * time.Millisecond
			for range 30 {
				l.pause(l.nodes[0], 1200*time.Millisecond)
				l.run(time.Duration(3000+l.rand.IntN(1000)) * time.Millisecond)
			}
			return l.verdicts(core.Suspect, l.nodes[1:])
		}},
		"deaths of a half-deaf member": {16, func(l *lab) float64 {
			l.impair(l.nodes[0], 0.92, 0, 30*time.Second)
			return l.verdicts(core.Dead, l.nodes[:1])
		}},
		"deaths of a member that is briefly deaf": {3, func(l *lab) float64 {
			l.impair(l.nodes[0], 1, 0, 6*time.Second)
			return l.verdicts(core.Dead, l.nodes[:1])
		}},
		"partition heals": {12, func(l *lab) float64 {
			l.cutFor(time.Minute, func(from, to *station) bool { return from.id%2 != to.id%2 })
			return l.secondsUntil(l.allAlive)
		}},
		"missed death": {40, func(l *lab) float64 {
			l.kill(l.nodes[1])
			l.impair(l.nodes[0], 1, 1, 20*time.Second)
			return l.crash(l.nodes[1])
		}},
		"lossy member is known": {16, func(l *lab) float64 {
			lossy := l.nodes[1]
			l.cut = func(from, to *station) bool {
				return slices.Contains([]*station{from, to}, lossy) && l.rand.Float64() < 0.75
			}
			return l.secondsUntil(func() bool { return l.steadiness(lossy) == membership.Unsteady })
		}},
	}
}
