package balance

import (
	"fmt"
	"math"
	"math/rand/v2"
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
	Pattern string // of the bad lines: see Patterns
	Mode    Mode
	Every   time.Duration // between the submits of a Loop or a Recurring job
	Open    int           // how many tasks Make keeps submitted
	Retries int
	Fault   Fault // of the last member; with Hangs, a task fails after Unit
	Faulty  Span  // when tasks that start there meet the fault
	Outage  Span  // when tasks fail at once on all members
	Busy    int   // how many members, from the first, are full of other work
	BusyFor time.Duration
}

// A Mode is how the lines of a Mix are submitted.
type Mode string

// The modes. All but List submit single tasks.
const (
	List      Mode = "list"
	Loop      Mode = "loop"      // by a shell loop, as fast as it can
	Make      Mode = "make"      // by make -j: the next one when one has ended
	Recurring Mode = "recurring" // with time between them
)

// checkpoints is the pattern without bad lines in which each attempt has the time limit Unit, and
// the next one goes on from there.
const checkpoints = "checkpoints"

// Patterns returns the patterns of bad lines.
func Patterns() []string {
	return []string{"none", "one", "a block", "a long block", "a tenth", "a third", "half", "95 %", "all", checkpoints}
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
)

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func scaled(d time.Duration, by float64) time.Duration { return time.Duration(float64(d) * by) }

// NewMix returns the workload of a seed, with one of the patterns.
func NewMix(seed uint64, patterns []string) *Mix {
	r := rand.New(rand.NewPCG(seed, 0x313))
	m := &Mix{
		Seed: seed, Slots: oneOf(r, 1, 1, 2, 2, 8), Unit: scaled(50*time.Millisecond, math.Pow(72_000, r.Float64())),
		Pattern: oneOf(r, patterns...), Mode: oneOf(r, List, List, List, Loop, Make, Recurring), Retries: oneOf(r, 0, 0, 0, 1),
		Fault: oneOf(r, TurnsSlow, Missing, Fails, Hangs), Busy: oneOf(r, 0, 0, 0, 1, 2),
	}
	rounds := 3 + r.IntN(18)
	if m.Unit < time.Second {
		rounds *= oneOf(r, 1, 5)
	}
	lines, length := rounds*ScenarioMembers*m.Slots, time.Duration(rounds)*m.Unit
	if m.Pattern == "95 %" {
		lines = min(5*lines, 1000)
	}
	switch m.Mode {
	case Loop:
		m.Every = 20 * time.Millisecond
	case Make:
		m.Open = ScenarioMembers * m.Slots * oneOf(r, 1, 2) // there are at least three times the slots
	case Recurring:
		lines, m.Every = 30+r.IntN(90), max(time.Second, 2*m.Unit)
		length = time.Duration(lines) * m.Every
	}
	m.drawLines(r, lines)
	m.BusyFor, m.Faulty.Until = scaled(length, r.Float64()), Forever
	switch at := scaled(length, r.Float64()); r.IntN(3) {
	case 0:
		m.Faulty.From = at / 2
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
	spread, early := oneOf(r, 0.02, 0.2, 0.7, 2), r.IntN(4) > 0 || m.Pattern == "95 %"
	share := map[string]float64{"a tenth": 0.1, "a third": 1.0 / 3, "half": 0.5, "95 %": 0.95, "all": 1}[m.Pattern]
	block := 0
	switch m.Pattern {
	case "one":
		block = 1
	case "a block":
		block = 2 + r.IntN(min(20, n/2))
	case "a long block":
		block = n/4 + r.IntN(n/4+1)
	case checkpoints:
		m.Retries = 50
	}
	first := oneOf(r, 0, r.IntN(n-block), n-block)
	for i := range n {
		takes := scaled(m.Unit, math.Exp(spread*r.NormFloat64()))
		l := Line{Takes: min(max(takes, 50*time.Millisecond), 2*time.Hour), Bad: r.Float64() < share || i >= first && i < first+block}
		if m.Pattern == checkpoints {
			l.Takes = scaled(m.Unit, 0.5+6*r.Float64())
		}
		if l.Bad && early {
			l.Takes = scaled(failTime, 1+r.Float64())
		}
		m.Lines = append(m.Lines, l)
	}
}

// Checkpoints reports whether the lines need several attempts, each up to a time limit.
func (m *Mix) Checkpoints() bool { return m.Pattern == checkpoints }

// String describes the workload.
func (m *Mix) String() string {
	text := fmt.Sprintf("seed %d: %d lines of %.3gs, 3×%d slots, bad: %s", m.Seed, len(m.Lines), m.Unit.Seconds(), m.Slots, m.Pattern)
	add := func(is bool, what string) {
		if is {
			text += ", " + what
		}
	}
	add(m.Mode != List, string(m.Mode))
	add(m.Retries == 1, "a retry")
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
	Saved        time.Duration // how much of the line earlier attempts have done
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
	left := line.Takes - a.Saved
	if m.Checkpoints() && left > m.Unit {
		return m.Unit, &wire.Result{Exit: 1, TimedOut: true}
	}
	return max(left, failTime), &wire.Result{}
}

// savedAfter returns how much of its line is done after an attempt with the given result.
func (m *Mix) savedAfter(a Attempt, r *wire.Result) time.Duration {
	if r.TimedOut && r.Signal == 0 {
		return a.Saved + m.Unit
	}
	return a.Saved
}

// An Outcome is what a scheduler made of a Mix.
type Outcome struct {
	Took     time.Duration
	Attempts []Attempt             // in the order of their starts
	Warned   [ScenarioMembers]bool // a warning has blamed the member at some time
}

// TimeLimit returns how long sound members may take.
func (m *Mix) TimeLimit(o *Outcome) time.Duration { return m.FirstFree(o)*11/10 + 30*time.Second }

// Lost returns how many good lines have failed only because of their member, and how many good
// lines there are.
func (m *Mix) Lost(o *Outcome) (lost, good int) {
	last := map[int]Attempt{}
	for _, a := range o.Attempts {
		last[a.Line] = a
	}
	for i, line := range m.Lines {
		if line.Bad {
			continue
		}
		good++
		if a, ran := last[i]; !ran || m.faultOf(a) >= Missing && !m.Outage.contains(a.Start) {
			lost++
		}
	}
	return lost, good
}

// SlowRuns returns how many runs in a row a recurring job has stayed on a member that is slow,
// while the others were idle.
func (m *Mix) SlowRuns(o *Outcome) (most int) {
	inRow := 0
	for _, a := range o.Attempts {
		_, r := m.result(a)
		if m.faultOf(a) != TurnsSlow || m.Mode != Recurring || m.Busy == 2 && a.Start < m.BusyFor {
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
