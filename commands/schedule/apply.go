package schedule

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
)

// scheduleChanges is the shape hb.schedule-changes/1.
type scheduleChanges struct {
	Schema  string               `json:"schema"`
	Changes []api.ScheduleChange `json:"changes"`
}

// removed is the change of a schedule that a file no longer has.
const removed = "removed"

// Apply makes the cluster's schedules match the file at path, or the standard input for "-".
func (c *Command) Apply(path string, dryRun bool) error {
	file, err := c.ReadFile(path)
	if err != nil {
		return err
	}
	wanted, changes, err := file.compare(c)
	if err != nil {
		return err
	}
	there, err := ask(c, c.Client.Schedules)
	if err != nil {
		return err
	}
	for _, sc := range there.Schedules {
		if _, stays := wanted[sc.Name]; !stays && file.has(sc) {
			changes = append(changes, api.ScheduleChange{Schema: "hb.schedule-change/1", Change: removed, Schedule: sc})
		}
	}
	var all []*api.NewSchedule
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		all = append(all, wanted[name])
	}
	c.tellUnknown(all...)
	for _, change := range changes {
		if change.Change != removed {
			c.warnOfShortLimit(&change.Schedule)
		}
		c.warnOfNewOwner(&change)
	}
	if dryRun {
		if err := c.printChanges(changes, there.Schedules); err != nil || len(changes) == 0 {
			return err
		}
		return console.Exit(1)
	}
	for i, change := range changes {
		if err := carryOut(c, change, wanted); err != nil {
			return errors.Join(c.printChanges(changes[:i], nil), err)
		}
	}
	return c.printChanges(changes, nil)
}

// has reports whether a schedule belongs to the file.
func (f *File) has(sc api.Schedule) bool {
	return f.group != "" && render.Text(sc.Group) == f.group && !sc.Foreign
}

// compare reads all schedules of a file, and has the cluster say what each would change. All
// that is wrong is told before anything is changed.
func (f *File) compare(c *Command) (map[string]*api.NewSchedule, []api.ScheduleChange, error) {
	wanted := map[string]*api.NewSchedule{}
	var changes []api.ScheduleChange
	var faults []error
	for _, name := range slices.Sorted(maps.Keys(f.schedules)) {
		made, change, err := f.compareOne(c, name)
		var fault *core.Fault
		switch {
		case errors.As(err, &fault) && (fault.Code == core.CodeNoNode || fault.Code == core.CodeNoQuorum || fault.Code == core.CodeTimeout):
			return nil, nil, err // it is not the file's
		case err != nil:
			faults = append(faults, err)
			continue
		}
		if wanted[name] = made; change.Change != ledger.ScheduleSame {
			changes = append(changes, *change)
		}
	}
	return wanted, changes, c.tellAll(faults)
}

func (f *File) compareOne(c *Command, name string) (*api.NewSchedule, *api.ScheduleChange, error) {
	made, err := f.Define(name)
	if err != nil {
		return nil, nil, err
	}
	if err := c.upload(made); err != nil {
		return nil, nil, err
	}
	change, err := ask(c, func(ctx context.Context) (*api.ScheduleChange, error) {
		return c.Client.CheckSchedule(ctx, *made.NewSchedule)
	})
	var fault *core.Fault
	if errors.As(err, &fault) && fault.Code != core.CodeNoNode && fault.Code != core.CodeNoQuorum && fault.Code != core.CodeTimeout {
		told := f.fault("schedules."+name, strings.TrimPrefix(fault.Message, "schedule "+name+": "))
		if told.Code, told.Hint = max(fault.Code, core.CodeBadInput), fault.Hint; fault.Code == core.CodeUnheard {
			told.Hint = "hb tasks defined lists them; for a program write command = [\"" + made.Spec.Name + "\"] instead of task"
		}
		return nil, nil, told
	}
	return made.NewSchedule, change, err
}

// carryOut has the cluster take one change.
func carryOut(c *Command, change api.ScheduleChange, wanted map[string]*api.NewSchedule) error {
	name := change.Schedule.Name
	_, err := ask(c, func(ctx context.Context) (*api.Schedule, error) {
		if change.Change != removed {
			return c.Client.AddSchedule(ctx, *wanted[name])
		}
		err := c.Client.ChangeSchedule(ctx, name, "remove")
		var fault *core.Fault
		if errors.As(err, &fault) && fault.Code == core.CodeUnheard {
			err = nil // somebody else was faster
		}
		return nil, err
	})
	return err
}

// printChanges prints a line for each change, and for people below it, if the schedules of
// before are given, the keys that differ.
func (c *Command) printChanges(changes []api.ScheduleChange, before []api.Schedule) error {
	if c.IsJSON() {
		doc := scheduleChanges{Schema: "hb.schedule-changes/1", Changes: append([]api.ScheduleChange{}, changes...)}
		records := []any{}
		for _, change := range changes {
			records = append(records, change)
		}
		return c.Print(doc, records, nil)
	}
	for _, change := range changes {
		between := " "
		if c.Form == "plain" {
			between = "\t"
		}
		if _, err := fmt.Fprintln(c.Stdout, change.Change+between+change.Schedule.Name); err != nil {
			return err
		}
		was := slices.IndexFunc(before, func(sc api.Schedule) bool { return sc.Name == change.Schedule.Name })
		if was < 0 || change.Change != ledger.ScheduleReplaced || c.Form == "plain" {
			continue
		}
		old, now := settings(&before[was]), settings(&change.Schedule)
		for _, side := range []struct {
			sign        string
			here, there []string
		}{{"-", old, now}, {"+", now, old}} {
			for _, line := range side.here {
				if !slices.Contains(side.there, line) {
					_, _ = fmt.Fprintf(c.Stdout, "  %s %s\n", side.sign, render.Safe(line))
				}
			}
		}
	}
	return nil
}
