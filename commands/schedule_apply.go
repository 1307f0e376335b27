package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger"
)

func scheduleApplyCommand() *cli.Command {
	return &cli.Command{
		Name:      "apply",
		Usage:     "make the cluster's schedules match a file",
		ArgsUsage: "FILE",
		Description: `Adds the schedules of FILE (-: stdin), replaces those that differ, and prints
each change:

    hb schedule apply --dry-run schedules.toml
    hb schedule apply schedules.toml

If FILE has an error, hb changes nothing and exits 65. The keys of a schedule
are the flags of hb schedule add; without tz, the times of a schedule are UTC.
command is a list of words, or a line for /bin/sh, in which with each the shell
gets {} as data, never as code:

    group = "nightly"

    [schedules.backup]
    cron = "30 2 * * *"
    tz = "Europe/Berlin"
    command = ["/usr/local/bin/backup", "--all"]
    where = ["disk=big"]
    time-limit = "4h"
    within = "6h"

    [schedules.report]
    cron = "@hourly"
    command = "df -h / | logger -t disks"

Instead of command, use task = "NAME" or script = "FILE", with args = ["ARG"].
stdin = "TEXT" is the task's standard input. Paths of files are relative to
FILE. Like git, hb copies their contents and whether they are executable, but no
other permissions and no times.

Schedules that are no longer in the file stay in the cluster, unless the file
has a group: then hb removes those of the same group that the file no longer
has. It refuses a file without any schedule. A schedule belongs to at most one
group. With owners_only = true in hb.toml, the schedules of other users are never
removed. A schedule that you replace becomes yours; hb warns if it was
another user's. Paused schedules stay paused.

--dry-run prints what would change, changes nothing, and exits 1 if there are
differences. hb schedule list --toml prints the current schedules as such a
file.`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "dry-run", Usage: "change nothing, print the differences, and exit 1 if there are any"},
		},
		Action: plainWords(1, runScheduleApply),
	}
}

// scheduleChanges is the shape hb.schedule-changes/1.
type scheduleChanges struct {
	Schema  string               `json:"schema"`
	Changes []api.ScheduleChange `json:"changes"`
}

// removed is the change of a schedule that a file no longer has.
const removed = "removed"

func runScheduleApply(c *call) error {
	if len(c.words) == 0 {
		return usage("hb schedule apply needs a file").WithHint("hb schedule list --toml prints what there is as one")
	}
	file, err := readScheduleFile(c, c.words[0])
	if err != nil {
		return err
	}
	cl, err := c.client()
	if err != nil {
		return err
	}
	wanted, changes, err := file.compare(c, cl)
	if err != nil {
		return err
	}
	there, err := asked(c, cl.Schedules)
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
	c.tellUnknown(cl, all...)
	for _, change := range changes {
		c.warnOfNewOwner(&change)
	}
	if c.Bool("dry-run") {
		if err := c.printChanges(changes, there.Schedules); err != nil || len(changes) == 0 {
			return err
		}
		return exit(1)
	}
	for i, change := range changes {
		if err := carryOut(c, cl, change, wanted); err != nil {
			return errors.Join(c.printChanges(changes[:i], nil), err)
		}
	}
	return c.printChanges(changes, nil)
}

// has reports whether a schedule belongs to the file.
func (f *scheduleFile) has(sc api.Schedule) bool {
	return f.group != "" && orEmpty(sc.Group) == f.group && !sc.Foreign
}

// asked asks the node once, for as long as an answer may take.
func asked[T any](c *call, ask func(context.Context) (T, error)) (T, error) {
	ctx, done, err := c.answerContext()
	if err != nil {
		var none T
		return none, err
	}
	defer done()
	return ask(ctx)
}

// compare reads all schedules of a file, and has the cluster say what each would change. All
// that is wrong is told before anything is changed.
func (f *scheduleFile) compare(c *call, cl *client.Client) (map[string]*api.NewSchedule, []api.ScheduleChange, error) {
	wanted := map[string]*api.NewSchedule{}
	var changes []api.ScheduleChange
	var faults []error
	for _, name := range slices.Sorted(maps.Keys(f.schedules)) {
		made, change, err := f.compareOne(c, cl, name)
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

func (f *scheduleFile) compareOne(c *call, cl *client.Client, name string) (*api.NewSchedule, *api.ScheduleChange, error) {
	made, err := f.define(name)
	if err != nil {
		return nil, nil, err
	}
	if err := made.upload(c, cl); err != nil {
		return nil, nil, err
	}
	change, err := asked(c, func(ctx context.Context) (*api.ScheduleChange, error) {
		return cl.CheckSchedule(ctx, *made.NewSchedule)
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
func carryOut(c *call, cl *client.Client, change api.ScheduleChange, wanted map[string]*api.NewSchedule) error {
	name := change.Schedule.Name
	_, err := asked(c, func(ctx context.Context) (*api.Schedule, error) {
		if change.Change != removed {
			return cl.AddSchedule(ctx, *wanted[name])
		}
		err := cl.ChangeSchedule(ctx, name, "remove")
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
func (c *call) printChanges(changes []api.ScheduleChange, before []api.Schedule) error {
	if c.isJSON() {
		doc := scheduleChanges{Schema: "hb.schedule-changes/1", Changes: append([]api.ScheduleChange{}, changes...)}
		records := []any{}
		for _, change := range changes {
			records = append(records, change)
		}
		return c.print(doc, records, nil)
	}
	for _, change := range changes {
		between := " "
		if c.form == "plain" {
			between = "\t"
		}
		if _, err := fmt.Fprintln(c.stdout, change.Change+between+change.Schedule.Name); err != nil {
			return err
		}
		was := slices.IndexFunc(before, func(sc api.Schedule) bool { return sc.Name == change.Schedule.Name })
		if was < 0 || change.Change != ledger.ScheduleReplaced || c.form == "plain" {
			continue
		}
		old, now := settings(&before[was]), settings(&change.Schedule)
		for _, side := range []struct {
			sign        string
			here, there []string
		}{{"-", old, now}, {"+", now, old}} {
			for _, line := range side.here {
				if !slices.Contains(side.there, line) {
					fmt.Fprintf(c.stdout, "  %s %s\n", side.sign, render.Safe(line))
				}
			}
		}
	}
	return nil
}
