package fsm

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"hb/core"
	"hb/core/wire"
)

const (
	// maxFailureBytes limits the text of a failure.
	maxFailureBytes = 1024
	// stoppedFor is how long a replica that has stopped is reported, unless it comes back.
	stoppedFor = 24 * time.Hour
)

// report records a failure. One without a text says that the sender's replica runs again.
func (m *machine) report(x Context, f *wire.ReplicaFailure) *core.Fault {
	switch record := (&wire.ReplicaFailure{Text: f.Text, By: x.By, Nanos: x.Wall}); {
	case len(f.Text) > maxFailureBytes || strings.ContainsFunc(f.Text, unicode.IsControl):
		return core.Faultf(core.CodeBadInput, "the text of a failure must be one line of at most %d bytes", maxFailureBytes)
	case f.Text != "" && f.Stopped:
		m.ReplicaFailure = record
	case f.Text != "":
		m.CheckpointFailure = record
	case m.ReplicaFailure.GetBy() == x.By:
		m.ReplicaFailure = nil
	}
	return nil
}

// A Status is a Summary and what is wrong with its machine.
type Status struct {
	Summary
	CheckpointFailed bool // since the last one was stored
	ReplicaStopped   bool
	Warning          string // all that needs attention, in words; empty if nothing does
}

// near reports whether a size deserves a warning.
func near(size, limit int) bool { return size >= limit/4*3 }

// Statuses describes the machines of some names, or all, at a time in Unix nanoseconds.
func (s *Set) Statuses(now int64, names ...string) (list []Status) {
	if len(names) == 0 {
		names = s.Names()
	}
	commands, checkpoints := 0, 0
	for _, m := range s.list {
		commands, checkpoints = commands+m.bytes, checkpoints+m.reserved()
	}
	for _, name := range names {
		m, st := s.find(name), Status{Summary: s.Summary(name)}
		var warnings []string
		warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
		check := func(what string, size, limit int) {
			if near(size, limit) {
				warn("%s %.1f of %d MiB", what, float64(size)/(1<<20), limit>>20)
			}
		}
		if f := m.CheckpointFailure; f != nil {
			st.CheckpointFailed = true
			warn("a checkpoint by %s failed at %s: %s", f.By, core.Stamp(f.Nanos), f.Text)
		}
		if f := m.ReplicaFailure; f != nil && time.Duration(now-f.Nanos).Abs() < stoppedFor {
			st.ReplicaStopped = true
			warn("the replica of %s stopped at %s: %s", f.By, core.Stamp(f.Nanos), f.Text)
		}
		check("its checkpoint takes", st.CheckpointBytes, MaxCheckpointBytes)
		check("its commands since the last checkpoint take", m.bytes, MaxCommandsBytes)
		// Shared limits are reported for those that take at least the average.
		if m.reserved() >= checkpoints/max(1, len(s.list)) {
			check("the checkpoints of all state machines take", checkpoints, MaxCheckpointsBytes)
		}
		if m.bytes >= commands/max(1, len(s.list)) {
			check("the commands of all state machines take", commands, MaxAllCommandsBytes)
		}
		st.Warning = strings.Join(warnings, "; ")
		list = append(list, st)
	}
	return list
}
