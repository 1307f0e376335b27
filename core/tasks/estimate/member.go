package estimate

import (
	"math"
	"time"

	"hb/core"
)

const (
	maxStrength = 16   // how far a member's reported speed may be from the median member's
	maxSlowdown = 64   // of its processor, as it reports that
	minShare    = 0.05 // keeps saturated machines comparable
	maxLearned  = 8
	halfLife    = time.Hour // of the learned factor's logarithm
)

// A Member is what is known of one machine's speed.
type Member struct {
	model   *Model
	load    core.Load
	learned float64 // how many times longer its runs take than its reports explain
	decayed core.Instant
	// shifted is when its processor last became twice or half as fast. Runs from before say nothing.
	shifted core.Instant
}

// NewMember adds a member of average speed.
func (m *Model) NewMember(now core.Instant) *Member {
	member := &Member{model: m, learned: 1, decayed: now, shifted: math.MinInt64}
	m.members = append(m.members, member)
	member.learn(0)
	return member
}

// Report takes a load report.
func (m *Member) Report(now core.Instant, load core.Load) {
	if r := slowdown(load) / slowdown(m.load); r >= 2 || r <= 0.5 {
		m.shifted = now
	}
	changed := load.Strength != m.load.Strength
	m.learn(math.Log(m.learned) * (math.Exp2(-float64(now.Sub(m.decayed))/float64(halfLife)) - 1))
	m.load, m.decayed = load, now
	if !changed {
		return
	}
	var all []float64
	for _, o := range m.model.members {
		if o.load.Strength > 0 {
			all = append(all, float64(o.load.Strength))
		}
	}
	m.model.strength = quantile(all, 0.5)
}

// learn adds step to the logarithm of the learned factor.
func (m *Member) learn(step float64) {
	before := m.learned
	m.learned = clamp(before*math.Exp(step), maxLearned)
	m.model.sumLogs += math.Log(m.learned / before)
	m.model.average = math.Exp(m.model.sumLogs / float64(len(m.model.members)))
}

// factor returns the learned factor relative to the average member's.
func (m *Member) factor() float64 { return m.learned / m.model.average }

// processor returns how many times slower than the median one the member says its processor is.
func (m *Member) processor() float64 {
	if m.load.Strength == 0 {
		return slowdown(m.load)
	}
	return slowdown(m.load) * clamp(m.model.strength/float64(m.load.Strength), maxStrength)
}

func slowdown(load core.Load) float64 { return min(maxSlowdown, max(1, float64(load.Slowdown)/1000)) }

// Slowness returns how many times longer than on an average member a task computes here, if no
// other program runs.
func (m *Member) Slowness() float64 { return m.factor() * m.processor() }

// Share returns the part of the machine that other programs leave.
func (m *Member) Share() float64 { return max(minShare, 1-float64(m.load.BusyPermille)/1000) }

// clamp limits a factor to the range from 1/most to most.
func clamp(factor, most float64) float64 { return min(most, max(1/most, factor)) }
