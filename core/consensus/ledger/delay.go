package ledger

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"hb/core"
	"hb/core/wire"
)

// This file sets Task.NotBeforeNanos, for --jitter and --retry-delay. The dispatcher obeys it.

// MaxDelay is the longest jitter, and the longest delay of a retry.
const MaxDelay = 30 * 24 * time.Hour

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

// delayRetry starts the delay of a task that a command has queued again after a failure.
func (s *State) delayRetry(o *Outcome) {
	t := o.Task
	if o.Command.GetFinish() == nil || t.GetSpec().GetRetryDelayNanos() == 0 || t.Status != Queued || t.NotBeforeNanos != 0 {
		return
	}
	if len(t.Attempts) == 0 || t.Attempts[len(t.Attempts)-1].Outcome != Ended || StepName(t) == "check" {
		return
	}
	t = revise(t)
	t.NotBeforeNanos = plus(s.wall, t.Spec.RetryDelayNanos)
	s.replace(o, s.lookup(o.Command.GetFinish().Task), t)
}
