package detect

import (
	"time"

	"hb/core"
)

// A PauseWatch notices that the detector's own process has stood still, because it was stopped,
// suspended or starved. The sign is a step that comes much later than the detector wanted it.
type PauseWatch struct {
	period time.Duration
	off    bool
	due    core.Instant
}

// NewPauseWatch returns a watch that expects no step yet.
func NewPauseWatch(o Options) PauseWatch {
	return PauseWatch{period: o.Period, off: o.Without.Has(PauseGate), due: core.Never}
}

// Expect records when the detector wants its next step. A deadline that has already passed, as
// after isolation, counts as now, so that it does not look like a pause.
func (w *PauseWatch) Expect(now, due core.Instant) { w.due = max(due, now) }

// Due returns when the next step is expected.
func (w *PauseWatch) Due() core.Instant { return w.due }

// Pause returns by how much the detector must postpone its deadlines before a step, or 0 if the
// step is on time. The result exceeds the pause by a tenth of a period, in which the detector
// reads the packets that have piled up. Slack is what overload adds to the detector's period.
//
// A quarter of a period counts as a pause. A process that stops again and again for half a period
// reads some accusations in between, and misses their refutations.
func (w *PauseWatch) Pause(now core.Instant, slack time.Duration) time.Duration {
	if w.off || w.due == core.Never || now.Sub(w.due) <= (w.period+slack)/4 {
		return 0
	}
	return now.Sub(w.due) + w.period/10
}
