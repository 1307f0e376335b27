package schedule

import (
	"fmt"
	"slices"
	"strconv"

	"hb/commands/render"
	"hb/core/api"
)

// List prints all schedules; with toml, as a file for Apply.
func (c *Command) List(toml bool) error {
	list, err := ask(c, c.Client.Schedules)
	if err != nil {
		return err
	}
	if toml {
		return c.printExported(list.Schedules, false)
	}
	t := &render.Table{
		Header: []string{"NAME", "WHEN", "NEXT", "LAST", "FIRED", "SKIPPED", "TASK", "COMMAND"},
		Shrink: []string{"COMMAND"}, Drop: []string{"TASK", "SKIPPED", "FIRED"},
	}
	const ended = 4 // where people see how the last one ended; scripts know the columns without it
	people := c.Form == "table"
	if people {
		t.Header, t.Drop = slices.Insert(t.Header, ended, "ENDED"), append(t.Drop, "LAST", "COMMAND")
	}
	var records []any
	for i := range list.Schedules {
		sc := &list.Schedules[i]
		row := []string{
			sc.Name, whenOf(sc), nextOf(c, sc), c.ListTime(sc.Last), strconv.FormatUint(sc.Fired, 10), strconv.FormatUint(sc.Skipped, 10),
			render.Text(sc.Task), render.Command(sc.Spec.Name, sc.Spec.Argv, sc.Spec.Args),
		}
		if job := importedJob(sc.Spec.Argv); people && job != "" {
			row[len(row)-1] = job
		}
		if people {
			row = slices.Insert(row, ended, stateOf(sc))
		}
		t.Rows = append(t.Rows, row)
		records = append(records, sc)
	}
	return c.Print(list, records, t)
}

// whenOf says what makes a schedule due.
func whenOf(sc *api.Schedule) string {
	if sc.Event != nil {
		return "at " + *sc.Event
	}
	if sc.Zone != "UTC" {
		return render.Text(sc.Cron) + " " + sc.Zone
	}
	return render.Text(sc.Cron)
}

// endOf says how the last task of a schedule that has ended did.
func endOf(sc *api.Schedule) string {
	switch {
	case sc.Ended == nil:
		return ""
	case sc.Ended.Reason != "":
		return sc.Ended.Status + " (not reached)"
	case sc.Ended.Exit != 0:
		return fmt.Sprintf("%s (%d)", sc.Ended.Status, sc.Ended.Exit)
	}
	return sc.Ended.Status
}

func nextOf(c *Command, sc *api.Schedule) string {
	switch {
	case sc.Paused:
		return "paused"
	case len(sc.Next) == 0:
		return ""
	}
	return c.ListTime(&sc.Next[0])
}
