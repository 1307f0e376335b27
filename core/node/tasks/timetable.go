package tasks

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/timetable"
	"hb/core/wire"
)

// Led starts firing schedules.
func (p *Part) Led() { p.stepTimetable(timetable.Led{}) }

// Deposed stops firing schedules.
func (p *Part) Deposed() { p.stepTimetable(timetable.Deposed{}) }

// SetClock sets the clock by which schedules fire.
func (p *Part) SetClock(c timetable.Clock) { p.stepTimetable(c) }

// EntryApplied updates the timetable if an entry may have changed what is due.
func (p *Part) EntryApplied(outcomes []ledger.Outcome) {
	due, _ := p.view.Ledger().NextDue()
	changed := due != p.nextDue
	p.nextDue = due
	for i := range outcomes {
		changed = changed || startsClock(&outcomes[i]) || isScheduleCommand(outcomes[i].Command)
	}
	if changed {
		p.stepTimetable(timetable.Changed{})
	}
}

// startsClock reports whether a schedule may become overdue, or an outage or a failed part may have to be watched, after a command.
func startsClock(o *ledger.Outcome) bool {
	machinesChanged := len(o.Members) > 0 || o.Command.GetSetHealth() != nil
	needsWatch := machinesChanged || ledger.MayHaveFailedPart(o.Task) || slices.ContainsFunc(o.Also, ledger.MayHaveFailedPart)
	return o.InTime || needsWatch || o.Command.GetRaiseFeatures() != nil
}

// isScheduleCommand reports whether c sets, drops, pauses or fires a schedule.
func isScheduleCommand(c *wire.Command) bool {
	return c.GetSetSchedule() != nil || c.GetDropSchedule() != nil || c.GetPauseSchedule() != nil || c.GetFire() != nil ||
		c.GetChangeSchedules() != nil
}

// Advance fires the schedules that are due, and releases the tasks whose start time has come.
func (p *Part) Advance() {
	if p.timetable.ZonesAreStale(p.view.Now()) {
		p.stepTimetable(timetable.ReloadZones{})
	}
	if p.view.Now() >= p.timetable.Next() {
		p.stepTimetable(timetable.Tick{})
	}
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant { return p.timetable.Next() }

func (p *Part) stepTimetable(ev timetable.Event) { p.stepper.Do(p.view.Now(), ev) }

// performTimetable performs one effect of the timetable.
func (p *Part) performTimetable(f timetable.Effect) {
	if f.Note != "" {
		p.out.Log(true, f.Note)
	}
	if f.Propose != nil && p.view.Leading() {
		p.commit.Decide(f.Propose, nil)
	}
}
