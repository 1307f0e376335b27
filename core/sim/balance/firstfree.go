package balance

import (
	"slices"
	"time"
)

// FirstFree returns how long a workload takes on sound members if each free slot gets the first
// line that is ready. It shares no code with the dispatcher. A retry is ready after the pause that
// the manual states, and the outage fails the same attempts as in o: to fail more lines is not to
// be faster.
func (m *Mix) FirstFree(o *Outcome) (end time.Duration) {
	free := make([]time.Duration, ScenarioMembers*m.Slots)
	for i := range m.Busy * m.Slots {
		free[i] = m.BusyFor
	}
	inOutage := make([][]bool, len(m.Lines))
	for _, a := range o.Attempts {
		inOutage[a.Line] = append(inOutage[a.Line], m.Outage.contains(a.Start))
	}
	ready := make([]time.Duration, len(m.Lines)) // Forever if it has ended, or is not submitted yet
	for i := range ready {
		ready[i] = time.Duration(i) * m.Every
		if m.Mode == Make && i >= m.Open {
			ready[i] = Forever
		}
	}
	sound := *m
	sound.Fault, sound.Outage = Healthy, Span{}
	attempts, saved := make([]int, len(m.Lines)), make([]time.Duration, len(m.Lines))
	submitted := m.Open
	for slices.Min(ready) != Forever {
		slot := slices.Index(free, slices.Min(free))
		start := max(free[slot], slices.Min(ready))
		line := slices.IndexFunc(ready, func(at time.Duration) bool { return at <= start })
		a := Attempt{Line: line, Start: start, Saved: saved[line]}
		took, result := sound.result(a)
		good := result.Good()
		if n := attempts[line]; n < len(inOutage[line]) && inOutage[line][n] {
			took, good = failTime, false
		} else {
			saved[line] = m.savedAfter(a, result)
		}
		attempts[line]++
		free[slot], ready[line], end = start+took, Forever, max(end, start+took)
		switch {
		case !good && attempts[line] <= m.Retries:
			ready[line] = start + took + min(time.Second<<min(attempts[line]-1, 10), time.Minute)
		case m.Mode == Make && submitted < len(m.Lines):
			ready[submitted] = start + took
			submitted++
			slices.Sort(unstarted(ready[:submitted], attempts)) // the earliest end submits the next line
		}
	}
	return end
}

// unstarted returns the tail of ready whose lines have had no attempt.
func unstarted(ready []time.Duration, attempts []int) []time.Duration {
	first := len(ready)
	for first > 0 && attempts[first-1] == 0 {
		first--
	}
	return ready[first:]
}
