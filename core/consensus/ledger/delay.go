package ledger

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file sets Task.NotBeforeNanos, for --jitter and --retry-delay. The dispatcher obeys it. An
// element of --all outlasts a restart or a drain of its member during such a delay: only the
// member's state at the end of the delay counts.

// MaxDelay is the longest jitter, and the longest delay of a retry.
const MaxDelay = 30 * 24 * time.Hour

// leaderSkew is how far a new leader's clock may be behind the old one's without having been set back.
const leaderSkew = 10 * time.Second

// judgeRetryDelay is the part of judgeSpec about --retry-delay.
func (s *State) judgeRetryDelay(spec *wire.Spec) *wire.Verdict {
	switch {
	case spec.RetryDelayNanos == 0:
		return nil
	case s.features < core.FeaturesDelays:
		return refuse(core.CodeBusy, "not every member's hb supports --retry-delay yet")
	case spec.RetryDelayNanos < 0 || spec.RetryDelayNanos > int64(MaxDelay):
		return refuse(core.CodeBadInput, "--retry-delay must be between 0 and %s", core.FormatDuration(MaxDelay))
	}
	return nil
}

// jitter returns when a task of a schedule may start, or 0 if the schedule has no jitter. The
// delay follows from the ID, so it differs for each run and each machine of --all.
func (s *State) jitter(sc *wire.Schedule, id []byte) int64 {
	if sc.GetJitterNanos() <= 0 {
		return 0
	}
	sum := sha256.Sum256(id)
	delay := binary.BigEndian.Uint64(sum[:]) % uint64(sc.JitterNanos)
	return plus(s.wall, int64(delay)+1)
}

// elementJitter returns when an element may start. Those of an array start with their task.
func (s *State) elementJitter(parent, element *wire.Task) int64 {
	if parent.NotBeforeNanos == 0 || element.Target == 0 {
		return parent.NotBeforeNanos
	}
	sc, _ := s.Schedule(parent.Schedule)
	return s.jitter(sc, element.Id)
}

// delayRetry starts the delay of a task that a command has queued again after a failure, or cancels
// a stale retry.
func (s *State) delayRetry(o *Outcome) {
	t := o.Task
	if o.Command.GetFinish() == nil || t.GetStatus() != Queued || t.NotBeforeNanos != 0 || !s.recordsRetryDelay(t) {
		return
	}
	if len(t.Attempts) == 0 || t.Attempts[len(t.Attempts)-1].Outcome != Ended || IsCheck(t) {
		return
	}
	t = revise(t)
	t.NotBeforeNanos = plus(s.wall, DelayLength(t))
	e := s.lookup(o.Command.GetFinish().Task)
	s.replace(o, e, t)
	Runs{s}.cancelIfStale(o, e)
}

// recordsRetryDelay reports whether the delay of a task's retry is in its record. The default delay is
// there only for the runs of a schedule, which a pause must hold.
func (s *State) recordsRetryDelay(t *wire.Task) bool {
	if t.Spec.GetRetryDelayNanos() != 0 {
		return true
	}
	return Runs{s}.enabled() && t.Failures > 0 && t.Spec.Retries > 0 && s.tasks.taskOf(t).task.GetSchedule() != ""
}

// DefaultRetryDelay returns the pause after a number of failures. It doubles from a second to a minute.
func DefaultRetryDelay(failures uint32) time.Duration {
	return min(time.Minute, time.Second<<min(failures, 10)/2)
}

// hasDelay reports whether a queued task is an element for one member, with a delay that may be over.
func hasDelay(t *wire.Task) bool { return t.NotBeforeNanos != 0 && t.Target != 0 && !inTurns(t) }

// inDelay reports whether t is such an element, and its delay is not over, or a pause holds it.
// The wait for a restart counts as a delay, too.
func (s *State) inDelay(t *wire.Task) bool {
	if s.wall < (Outages{s}).restartEnd(t) {
		return true
	}
	return hasDelay(t) && (s.delayEnd(t) > s.wall || Runs{s}.IsHeld(t))
}

// DelayLength returns how long a task's jitter or retry delay is in all.
func DelayLength(t *wire.Task) int64 {
	if len(t.Attempts) == 0 {
		return t.NotBeforeNanos - t.SubmittedNanos
	}
	return cmp.Or(t.Spec.RetryDelayNanos, int64(DefaultRetryDelay(t.Failures)))
}

// delayEnd returns when a task's delay ends. If the log's clock has been set back to before the
// start of the delay, it ended long ago. The task would otherwise wait for as long as the clock was ahead.
func (s *State) delayEnd(t *wire.Task) int64 {
	const longAgo = 1 // 0 would mean that there is no delay
	began := t.NotBeforeNanos - DelayLength(t)
	if s.wall < began-int64(leaderSkew) {
		return longAgo
	}
	return t.NotBeforeNanos
}

// absence returns why an element would give up its member now: Down, Drained, or "".
func (s *State) absence(t *wire.Task) string {
	m := s.directory.Find(core.NodeID(t.Target))
	switch {
	case m.GetState() != directory.Up:
		return directory.Down
	case skips(s.features, m, t):
		return Drained
	}
	return ""
}

// nextAbsence returns when the first delay ends of an element whose member is absent, or 0.
func (s *State) nextAbsence() (nanos int64) {
	for e := range s.tasks.delayed.each() {
		if (Runs{s}).IsHeld(e.task) {
			continue
		}
		end := max(s.delayEnd(e.task), Outages{s}.restartEnd(e.task))
		if (nanos == 0 || end < nanos) && s.absence(e.task) != "" {
			nanos = end
		}
	}
	return nanos
}

// endAbsent ends the elements whose delay is over, and whose member is still absent.
func (s *State) endAbsent(o *Outcome) {
	for _, e := range slices.Clone(s.tasks.delayed.entries()) {
		if e.status() != Queued || s.inDelay(e.task) { // an earlier end may have ended it
			continue
		}
		switch why := s.absence(e.task); {
		case why == "":
		case e.task.Spec.SkipDown:
			skipElement(s, o, e, revise(e.task), why)
		default:
			s.unreached(o, e, revise(e.task), why)
		}
	}
}
