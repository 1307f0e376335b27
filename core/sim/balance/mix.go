package balance

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// A Mix is a generated workload on three members. It combines bad lines, a faulty member, an outage
// and earlier work. It knows why each attempt fails, and judges the dispatcher by that.
type Mix struct {
	Seed    uint64
	Slots   int           // of each member
	Unit    time.Duration // the typical length of a line
	Lines   []Line
	Pattern string        // of the bad lines: none, one, adjacent, scattered or all
	Every   time.Duration // between the runs of a recurring job; 0 for a list
	Retries int
	Fault   Fault // of the last member; with Hangs, a task fails after Unit
	Faulty  Span  // when tasks that start there meet the fault
	Outage  Span  // when tasks fail at once on all members
	Busy    int   // how many members, from the first, are full of other work
	BusyFor time.Duration
}

// A Line is a task of a Mix. A bad one fails on every member.
type Line struct {
	Takes time.Duration
	Bad   bool
}

// A Span is a period, counted from the submit.
type Span struct{ From, Until time.Duration }

func (s Span) contains(t time.Duration) bool { return s.From <= t && t < s.Until }

const (
	// Forever is the end of a fault that is not repaired.
	Forever = time.Duration(math.MaxInt64)
	// failTime is how long a task takes that fails at once.
	failTime = 5 * time.Millisecond
	// promisedWait is what hb-limits(7) gives as the longest pause, and as the wait for another member.
	promisedWait = 10 * time.Minute
)

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func scaled(d time.Duration, by float64) time.Duration { return time.Duration(float64(d) * by) }

// NewMix returns the workload of a seed.
func NewMix(seed uint64) *Mix {
	r := rand.New(rand.NewPCG(seed, 0x313))
	m := &Mix{
		Seed: seed, Slots: oneOf(r, 1, 2, 8), Unit: scaled(10*time.Millisecond, math.Pow(360_000, r.Float64())),
		Pattern: oneOf(r, "none", "one", "adjacent", "scattered", "all"), Retries: oneOf(r, 0, 0, 0, 1),
		Fault: oneOf(r, Healthy, Healthy, Healthy, Healthy, TurnsSlow, Missing, Fails, Hangs), Busy: oneOf(r, 0, 0, 1, 2),
	}
	rounds := 3 + r.IntN(18)
	if m.Unit < time.Second {
		rounds *= oneOf(r, 1, 10)
	}
	lines, length := rounds*ScenarioMembers*m.Slots, time.Duration(rounds)*m.Unit
	if r.IntN(5) == 0 {
		lines, m.Every = 30+r.IntN(90), max(time.Second, 2*SlowBy*m.Unit)
		length = time.Duration(lines) * m.Every
	}
	m.drawLines(r, lines)
	m.BusyFor, m.Faulty.Until = scaled(length, r.Float64()), Forever
	switch at := scaled(length, r.Float64()); r.IntN(3) {
	case 0:
		m.Faulty.From = at
	case 1:
		m.Faulty.Until = at
	}
	from := scaled(length, r.Float64())
	if r.IntN(5) == 0 {
		m.Outage = Span{from, from + scaled(length, r.Float64()/4)}
	}
	return m
}

func (m *Mix) drawLines(r *rand.Rand, n int) {
	spread, share, early := oneOf(r, 0.02, 0.2, 0.7), oneOf(r, 0.02, 0.1, 0.3, 0.5), r.IntN(3) > 0
	block := 2 + r.IntN(min(20, n/2))
	first := oneOf(r, 0, r.IntN(n-block), n-block)
	for i := range n {
		l := Line{Takes: scaled(m.Unit, math.Exp(spread*r.NormFloat64()))}
		l.Bad = map[string]bool{"one": i == first, "adjacent": i >= first && i < first+block, "scattered": r.Float64() < share, "all": true}[m.Pattern]
		if l.Bad && early {
			l.Takes = scaled(failTime, 1+r.Float64())
		}
		m.Lines = append(m.Lines, l)
	}
}

// String describes the workload.
func (m *Mix) String() string {
	text := fmt.Sprintf("seed %d: %d lines of %.3gs, 3×%d slots, bad: %s", m.Seed, len(m.Lines), m.Unit.Seconds(), m.Slots, m.Pattern)
	add := func(is bool, what string) {
		if is {
			text += ", " + what
		}
	}
	add(m.Every > 0, "recurring")
	add(m.Retries > 0, "a retry")
	add(m.Busy > 0, fmt.Sprint(m.Busy, " busy"))
	add(m.Outage.Until > 0, "an outage")
	add(m.Fault != Healthy, "one "+map[Fault]string{TurnsSlow: "is slow", Missing: "lacks the program", Fails: "fails", Hangs: "hangs"}[m.Fault])
	add(m.Fault != Healthy && m.Faulty.Until != Forever, "repaired")
	return text
}

// Broken reports whether the last member fails good lines at some time.
func (m *Mix) Broken() bool { return m.Fault >= Missing }

// An Attempt says when and where a line was started.
type Attempt struct {
	Line, Member int
	Start        time.Duration
}

func (m *Mix) faultOf(a Attempt) Fault {
	if a.Member == ScenarioMembers-1 && m.Faulty.contains(a.Start) {
		return m.Fault
	}
	return Healthy
}

// result returns how long an attempt takes, and how it ends.
func (m *Mix) result(a Attempt) (time.Duration, *wire.Result) {
	line := m.Lines[a.Line]
	switch fault := m.faultOf(a); {
	case fault == Missing:
		return time.Millisecond, &wire.Result{Exit: int32(core.CodeNotFound), Error: "job: command not found", Unstarted: true}
	case fault == Fails || m.Outage.contains(a.Start):
		line = Line{failTime, true}
	case fault == Hangs:
		return m.Unit, &wire.Result{Exit: 143, Signal: 15, TimedOut: true}
	case fault == TurnsSlow:
		line.Takes *= SlowBy
	}
	if line.Bad {
		return line.Takes, &wire.Result{Exit: 1}
	}
	return line.Takes, &wire.Result{}
}

// An Outcome is what a scheduler made of a Mix.
type Outcome struct {
	Took     time.Duration
	Attempts []Attempt             // in the order of their starts
	Warned   [ScenarioMembers]bool // a warning has blamed the member at some time
}

// FirstFree returns how long the attempts of an outcome take if each, in the order of the lines, gets
// the first free slot. The outage fails the same attempts: to fail more lines is not to be faster.
func (m *Mix) FirstFree(o *Outcome) (end time.Duration) {
	free := make([]time.Duration, ScenarioMembers*m.Slots)
	for i := range m.Busy * m.Slots {
		free[i] = m.BusyFor
	}
	steady, ended := *m, map[int]time.Duration{}
	steady.Outage = Span{}
	for _, a := range slices.SortedStableFunc(slices.Values(o.Attempts), func(a, b Attempt) int { return a.Line - b.Line }) {
		slot := slices.Index(free, slices.Min(free))
		if before, retry := ended[a.Line]; retry {
			slot = slices.Index(free, before)
		}
		start := max(free[slot], time.Duration(a.Line)*m.Every)
		took, _ := steady.result(Attempt{a.Line, slot / m.Slots, start})
		if m.Outage.contains(a.Start) {
			took = failTime
		}
		free[slot], ended[a.Line], end = start+took, start+took, max(end, start+took)
	}
	return end
}

// TimeLimit returns how long sound members may take.
func (m *Mix) TimeLimit(o *Outcome) time.Duration { return m.FirstFree(o)*11/10 + 30*time.Second }

// Lost returns how many good lines have failed only because of their member, and how many may.
func (m *Mix) Lost(o *Outcome) (lost, limit int) {
	first, last := map[int]Attempt{}, map[int]Attempt{}
	for _, a := range o.Attempts {
		if _, ok := first[a.Line]; !ok {
			first[a.Line] = a
		}
		last[a.Line] = a
	}
	limit = m.Slots + 2 + int(math.Log2(max(1, o.Took.Seconds()))) + int(o.Took/promisedWait)
	waited := 0
	for i, line := range m.Lines {
		a, ran := last[i]
		if !line.Bad && (!ran || m.faultOf(a) >= Missing && !m.Outage.contains(a.Start)) {
			lost++
			if a.Start-first[i].Start >= promisedWait {
				waited++
			}
		}
	}
	if m.Fault == Missing && waited == 0 {
		limit = 0
	}
	return lost, limit
}

// SlowRuns returns how many runs in a row a recurring job has stayed on a member that is slow,
// while the others were idle.
func (m *Mix) SlowRuns(o *Outcome) (most int) {
	inRow := 0
	for _, a := range o.Attempts {
		_, r := m.result(a)
		if m.faultOf(a) != TurnsSlow || m.Every == 0 || m.Busy == 2 && a.Start < m.BusyFor {
			inRow = 0
		} else if r.Good() {
			inRow++
		}
		most = max(most, inRow)
	}
	return most
}

// Misblamed reports whether a warning has blamed a sound member.
func (m *Mix) Misblamed(o *Outcome) bool {
	return o.Warned[0] || o.Warned[1] || o.Warned[2] && !m.Broken()
}
