package ledger

import (
	"fmt"
	"slices"
	"strings"

	"hb/core"
	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

// This file checks that the definition and the record of a schedule are valid.

// judgeSchedule returns the refusal of an invalid definition, or nil. The proposer checks the cron
// line, because members may know different time zones.
func (s *State) judgeSchedule(sc *wire.Schedule) *wire.Verdict {
	if err := checkDefinition(sc); err != nil {
		return refuse(core.CodeBadInput, "schedule %q: %v", sc.Name, err)
	}
	if strings.Contains(sc.Event, ":") && s.features < core.FeaturesDownDetails {
		return refuse(core.CodeBusy, "schedule %q: not every member's hb can select events by their details yet", sc.Name)
	}
	if (sc.Event == Drained || sc.Event == Resumed) && s.features < core.FeaturesDrainEvents {
		return refuse(core.CodeBusy, "schedule %q: not every member's hb supports --event %s yet", sc.Name, sc.Event)
	}
	if sc.WithinNanos != 0 && s.features < core.FeaturesWithin {
		return refuse(core.CodeBusy, "schedule %q: not every member's hb supports --within yet", sc.Name)
	}
	if watchesState(sc) && s.features < core.FeaturesJobState {
		return refuse(core.CodeBusy, "schedule %q: not every member's hb knows of overdue and recovered schedules yet", sc.Name)
	}
	if WaitsForFailing(sc) && s.features < core.FeaturesIncidents {
		return refuse(core.CodeBusy, "schedule %q: not every member's hb supports --event failing yet", sc.Name)
	}
	if sc.JitterNanos != 0 && s.features < core.FeaturesDelays {
		return refuse(core.CodeBusy, "schedule %q: not every member's hb supports --jitter yet", sc.Name)
	}
	one := [len(core.TaskID{})]byte{1}
	v := s.judgeSpec(&wire.Submit{Task: one[:], Spec: sc.Spec})
	if f := CheckSize(sc.Spec, SmallSpec); f != nil {
		if f.Hint != "" { // a script does not shorten an option
			f = f.WithHint("put the command into a script, and schedule that with --script")
		}
		v = wire.VerdictOf(f)
	}
	if v != nil {
		v.Message = fmt.Sprintf("schedule %q: %s", sc.Name, v.Message)
		return v
	}
	return nil
}

// Limits of a schedule, in bytes.
const (
	maxScheduleName = 100  // of its name, and of its group's name
	maxCronLine     = 1000 // of its cron line and time zone together
)

// MaxOrigin bounds the origin of a schedule, in bytes. It holds any host name.
const MaxOrigin = 255

func checkDefinition(sc *wire.Schedule) error {
	switch {
	case sc.Name == "" || len(sc.Name) > maxScheduleName:
		return fmt.Errorf("its name must have 1 to %d bytes", maxScheduleName)
	case (sc.Cron == "") == (sc.Event == ""):
		return fmt.Errorf("it needs either a cron line or an event")
	case len(sc.Cron)+len(sc.Zone) > maxCronLine:
		return fmt.Errorf("its cron line is too long (%d bytes; limit %d)", len(sc.Cron)+len(sc.Zone), maxCronLine)
	case sc.Event != "" && checkEvent(sc.Event) != nil:
		return checkEvent(sc.Event)
	case sc.Overlap != OverlapSkip && sc.Overlap != OverlapQueue && sc.Overlap != OverlapAllow:
		return fmt.Errorf("overlap %q: there is skip, queue and allow", sc.Overlap)
	case sc.CatchUp != CatchUpSkip && sc.CatchUp != CatchUpOnce && sc.CatchUp != CatchUpAll:
		return fmt.Errorf("catch-up %q: there is skip, once and all", sc.CatchUp)
	case sc.WithinNanos < 0, sc.WithinNanos > 0 && (sc.Event != "" || sc.CatchUp == CatchUpSkip):
		return fmt.Errorf("it is made good within %d ns, and never", sc.WithinNanos)
	case sc.OverdueAfterNanos < 0:
		return fmt.Errorf("the time after which it is overdue is negative")
	case sc.JitterNanos < 0 || sc.JitterNanos > int64(MaxDelay):
		return fmt.Errorf("--jitter must be between 0 and %s", core.FormatDuration(MaxDelay))
	case sc.Spec == nil:
		return fmt.Errorf("it says nothing to run")
	case sc.Spec.Key != "":
		return fmt.Errorf("a task with a key is made once, a schedule makes many")
	case sc.Spec.Exec:
		return fmt.Errorf("exec is not for schedules")
	case sc.Spec.GetTurns().GetUndrained():
		return fmt.Errorf("a check is not for schedules")
	case Waits(sc.Spec) || len(sc.Spec.GetFrom())+len(sc.Spec.GetFollows()) > 0 || sc.Spec.GetRetry() != nil:
		return fmt.Errorf("its tasks begin when it says: they wait for no others, and for no time")
	}
	return nil
}

func checkSchedule(sc *wire.Schedule) error {
	if err := checkDefinition(sc); err != nil {
		return fmt.Errorf("schedule %q: %w", sc.GetName(), err)
	}
	if len(sc.Group) > maxScheduleName {
		return fmt.Errorf("schedule %q is of a group with a name of %d bytes", sc.Name, len(sc.Group))
	}
	if slices.ContainsFunc(sc.Owed, func(alert *wire.OwedAlert) bool { return alert.Cause == nil }) {
		return fmt.Errorf("schedule %q owes an alert without a cause", sc.Name)
	}
	if err := jobstate.Check(sc.State); err != nil {
		return fmt.Errorf("schedule %q: %w", sc.Name, err)
	}
	if sc.Order == 0 || len(sc.Task) != 0 && len(sc.Task) != len(core.TaskID{}) {
		return fmt.Errorf("schedule %q has the place %d and the last task %x", sc.Name, sc.Order, sc.Task)
	}
	return nil
}
