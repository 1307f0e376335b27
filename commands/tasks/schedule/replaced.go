package schedule

import (
	"cmp"
	"slices"
	"strings"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
)

// hb 0.12 and earlier named an imported job after an assignment at the start of its line, which may
// hold a password. A new import refers to such a name by its checksum, as in replaces = ["*-5f0c1e"].
// This file replaces those schedules without repeating their names.

// successorOf returns the schedule of the file that replaces the one with a name, or "".
func (f *File) successorOf(name string) string {
	return cmp.Or(f.successors[name], f.successors[withoutProgram(name)])
}

// conceals reports whether the name of a removed schedule may hold an assignment. Its checksum need not be
// in the file, because the file's group also loses the schedule of a line that has changed.
func (f *File) conceals(name string) bool {
	program := importedProgram(name)
	if program == "" || !f.replacesByChecksum("") {
		return false
	}
	for other := range f.schedules { // the answer is the same in any order
		if importedProgram(other) == program {
			return false
		}
	}
	return true
}

// replacesByChecksum reports whether a schedule of the file refers to another by a checksum. If
// name is empty, any schedule counts.
func (f *File) replacesByChecksum(name string) bool {
	for former, successor := range f.successors { // the answer is the same in any order
		if strings.HasPrefix(former, "*") && (name == "" || name == successor) {
			return true
		}
	}
	return false
}

// removal returns the entries of api.ScheduleBatch.Remove that remove a schedule.
func (f *File) removal(name string) []string {
	if f.conceals(name) {
		return []string{name, withoutProgram(name)}
	}
	return []string{name}
}

// concealed returns a copy of changes for the output, in which removed schedules have the names that events show.
func (f *File) concealed(changes []api.ScheduleChange) []api.ScheduleChange {
	changes = slices.Clone(changes)
	for i, change := range changes {
		if name := change.Schedule.Name; change.Change == removed && f.conceals(name) {
			changes[i].Schedule.Name = withoutProgram(name)
		}
	}
	return changes
}

// warnOfConcealed warns if a change cannot keep an old name out of the events, or if the schedule with
// that name seems to stay. It stays if its line was changed before the import.
func (c *Command) warnOfConcealed(f *File, change *api.ScheduleChange, staying []api.Schedule, status *api.Status) {
	sc := &change.Schedule
	if change.Change == removed && f.conceals(sc.Name) && status.Features.Cluster < int(core.FeaturesConcealedNames) {
		c.Warn("hb events will show the whole name of "+withoutProgram(sc.Name)+", because a member runs an older hb", "if that name holds a password, change the password")
	}
	if change.Change != ledger.ScheduleAdded || !f.replacesByChecksum(sc.Name) {
		return
	}
	for _, old := range staying {
		isAlike := render.Text(old.Cron) == render.Text(sc.Cron) && old.Spec.On == sc.Spec.On
		if isAlike && !old.Foreign && strings.Contains(importedProgram(old.Name), "-") && !duplicates(change, &old) {
			c.Warn(sc.Name+" has the same times as "+withoutProgram(old.Name)+" of an earlier import, so a job may run twice",
				"if it is the same job, remove the old one; hb schedule list shows its whole name")
		}
	}
}
