package ledger

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/wire"
)

// JudgeChanges returns why a ChangeSchedules command would be refused now, or nil.
func JudgeChanges(s *State, c *wire.Command) *wire.Verdict {
	_, _, v := tryChanges(s, &Outcome{Command: c})
	return v
}

// changeSchedules carries out a ChangeSchedules command. Each change is recorded as if it had
// been a command of its own.
func changeSchedules(s *State, o *Outcome) {
	schedules, steps, v := tryChanges(s, o)
	o.Verdict = v
	if v != nil {
		return
	}
	s.schedules = schedules
	for i := range steps {
		s.note(&steps[i])
		o.Events = append(o.Events, steps[i].Events...)
	}
}

// tryChanges returns the schedules that a ChangeSchedules command would leave, and the outcome of
// each step, or the first refusal. It leaves s as it is.
func tryChanges(s *State, o *Outcome) ([]*wire.Schedule, []Outcome, *wire.Verdict) {
	before := s.schedules
	s.schedules = slices.Clone(before)
	defer func() { s.schedules = before }()

	var steps []Outcome
	step := func(c *wire.Command) *wire.Verdict {
		c.Proposer, c.User, c.Admin, c.OwnersOnly = o.Command.Proposer, o.Command.User, o.Command.Admin, o.Command.OwnersOnly
		one := Outcome{Fence: o.Fence, By: o.By, Command: c}
		if set := c.GetSetSchedule(); set != nil {
			s.setSchedule(&one, set)
		} else {
			removeSchedule(s, &one)
		}
		steps = append(steps, one)
		return one.Verdict
	}
	changes := o.Command.GetChangeSchedules()
	for _, name := range changes.GetDrop() {
		if _, known := s.Schedule(name); !known {
			continue
		}
		if v := step(&wire.Command{Body: &wire.Command_DropSchedule{DropSchedule: &wire.DropSchedule{Name: name}}}); v != nil {
			return nil, nil, v
		}
		if s.features >= core.FeaturesConcealedNames {
			renameRemoval(&steps[len(steps)-1], ShownName(changes, name))
		}
	}
	total := len(s.schedules)
	for _, set := range changes.GetSet() {
		if _, known := s.Schedule(set.GetSchedule().GetName()); !known {
			total++
		}
	}
	for _, set := range changes.GetSet() {
		if v := step(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: set}}); v != nil {
			if what, _ := s.Changes(set); what == ScheduleAdded {
				v = wire.VerdictOf(TooManySchedules(total))
			}
			return nil, nil, v
		}
	}
	return s.schedules, steps, nil
}

// minShownBytes is how much of a name the audit trail always shows: the hyphen and checksum of an imported job.
const minShownBytes = 7

// ShownName returns what events and the audit trail call a schedule that changes remove. If the list of
// removals also has an entry that is a star followed by the end of the name, that entry stands for the name.
func ShownName(changes *wire.ChangeSchedules, name string) string {
	for _, entry := range changes.GetDrop() {
		end, isPattern := strings.CutPrefix(entry, "*")
		if isPattern && len(end) >= minShownBytes && strings.HasSuffix(name, end) {
			return entry
		}
	}
	return name
}

// renameRemoval makes the outcome of a DropSchedule call its schedule by another name.
func renameRemoval(o *Outcome, shown string) {
	drop := o.Command.GetDropSchedule()
	for i := range o.Events {
		if o.Events[i].Subject == drop.Name {
			o.Events[i].Subject = shown
		}
	}
	drop.Name = shown
}

// TooManySchedules returns the refusal of changes that would leave total schedules.
func TooManySchedules(total int) *core.Fault {
	return core.Faultf(core.CodeBusy, "this would make %d schedules, and the limit is %d; nothing was changed", total, MaxSchedules)
}
