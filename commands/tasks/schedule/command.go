package schedule

import (
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"hb/commands/console"
	"hb/commands/render"
	"hb/commands/tasks/follow"
	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger"
)

// A Command is one run of a subcommand that needs a node.
type Command struct {
	*console.Console
	Client *client.Client
	// Deadline returns the context for one request.
	Deadline func() (context.Context, context.CancelFunc, error)
	// Upload sends the files and input of a job.
	Upload func(*client.Job) error
	// Check returns an error if an option of the task would not work as written in this cluster.
	Check func(*api.Spec) error
	// WarnOfConditions warns of values of --where that look mistaken.
	WarnOfConditions func(where []string)
	// Flags are those of hb schedule add, and so the keys of a schedule in a file.
	Flags []cli.Flag
	// Define checks an entry as hb schedule add would, and reads the local files that it names. It leaves
	// some checks to Definition.CheckMistakes.
	Define func(*Entry) (*Definition, error)
}

// An Entry is a schedule of a file, in the terms of hb schedule add.
type Entry struct {
	Name, Cron string
	Task       string   // a task that hb.toml defines
	Command    []string // the words after "--"
	Stdin      string
	Flags      []Flag
}

// A Flag is one value of a flag.
type Flag struct{ Name, Value string }

// A Definition is a schedule with the job that it submits.
type Definition struct {
	*api.NewSchedule
	Job *client.Job
	// CheckMistakes calls taskopt.Options.CheckMistakes for Job, which must have been uploaded.
	CheckMistakes func(stored *api.Spec) error
}

// Add adds a schedule. unknownTask is the hint if no member defines its task.
func (c *Command) Add(d *Definition, unknownTask string) error {
	if err := c.upload(d); err != nil {
		return err
	}
	change := c.previewReplacement(d.NewSchedule)
	var old *api.Schedule
	if change != nil && change.Change == ledger.ScheduleReplaced {
		var err error
		old, err = ask(c, func(ctx context.Context) (*api.Schedule, error) { return c.Client.Schedule(ctx, d.Name) })
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
	}
	sc, err := ask(c, func(ctx context.Context) (*api.Schedule, error) { return c.Client.AddSchedule(ctx, *d.NewSchedule) })
	if fault, ok := errors.AsType[*core.Fault](err); ok && fault.Code == core.CodeUnheard && d.Spec.Name != "" {
		return core.Faultf(fault.Code, "%s", fault.Message).WithHint("%s", unknownTask)
	}
	if err != nil {
		return err
	}
	c.warnOfNewOwner(change)
	if old != nil {
		c.warnOfDropped(old, sc)
		c.tellSuperseded(old)
	}
	c.warnOfShortened(d.NewSchedule)
	c.tellOpenProblems(sc)
	if c.IsJSON() {
		return render.JSON(c.Stdout, sc)
	}
	c.tellNext(sc)
	c.tellUnknown(d.NewSchedule)
	return nil
}

// checkChanges returns an error if d adds or changes an option that would not work as written. stored
// is the task of the schedule that d replaces, or nil for a new schedule.
func (c *Command) checkChanges(d *Definition, stored *api.Spec) error {
	if err := d.CheckMistakes(stored); err != nil {
		return err
	}
	return c.Check(taskopt.Changed(&d.Spec, stored))
}

// warnOfShortened warns of the options of a schedule's task that members would shorten.
func (c *Command) warnOfShortened(sc *api.NewSchedule) {
	warnings, _ := ask(c, func(ctx context.Context) ([]string, error) { return follow.Shortened(ctx, c.Client, sc.Spec), nil })
	for _, warning := range warnings {
		c.Notef("hb: schedule %s: %s", sc.Name, render.Safe(warning))
	}
}

// Change pauses, resumes or removes a schedule, as verb says.
func (c *Command) Change(name, verb string) error {
	return c.do(func(ctx context.Context) error { return c.Client.ChangeSchedule(ctx, name, verb) })
}

// upload sends the files of a schedule, and completes its spec.
func (c *Command) upload(d *Definition) error {
	err := c.Upload(d.Job)
	d.Spec = d.Job.Spec
	return err
}

// do runs one request within its deadline.
func (c *Command) do(request func(context.Context) error) error {
	ctx, cancel, err := c.Deadline()
	if err != nil {
		return err
	}
	defer cancel()
	return request(ctx)
}

// ask is do for a request that has an answer.
func ask[T any](c *Command, request func(context.Context) (T, error)) (answer T, err error) {
	err = c.do(func(ctx context.Context) (err error) {
		answer, err = request(ctx)
		return err
	})
	return answer, err
}

func usage(format string, args ...any) *core.Fault {
	return core.Faultf(core.CodeUsage, format, args...)
}
