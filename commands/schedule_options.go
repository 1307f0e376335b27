package commands

import (
	"io"
	"maps"
	"strings"
	"time"

	"hb/commands/console"
	"hb/commands/schedule"
	"hb/core"
	"hb/core/api"
)

// scheduleOptions describe a schedule, from the flags of hb schedule add or from a file.
type scheduleOptions struct {
	taskOptions
	want                 api.NewSchedule
	within, overdueAfter time.Duration
}

func newScheduleOptions(stdin io.Reader) *scheduleOptions {
	return &scheduleOptions{taskOptions: taskOptions{commandName: "hb schedule add", schedule: true, stdin: stdin, given: map[string]bool{}}}
}

// fields returns a pointer to the field of each flag.
func (o *scheduleOptions) fields() map[string]any {
	fields := o.taskOptions.fields()
	maps.Copy(fields, map[string]any{
		"event": &o.want.Event, "tz": &o.want.Zone, "overlap": &o.want.Overlap, "catch-up": &o.want.CatchUp,
		"within": &o.within, "overdue-after": &o.overdueAfter, "replace": &o.want.Replace,
	})
	return fields
}

// define checks the options, and reads the local files that they name.
func (o *scheduleOptions) define(c *console.Console) (*schedule.Definition, error) {
	job, err := o.job(c)
	if err != nil {
		return nil, err
	}
	if o.Each != "" && len(job.Lines) == 0 {
		return nil, core.Faultf(core.CodeBadInput, "--each %s: there are no lines, so the schedule would never run anything", o.Each)
	}
	o.want.Within, o.want.OverdueAfter, o.want.Spec = o.within.Seconds(), o.overdueAfter.Seconds(), job.Spec
	return &schedule.Definition{NewSchedule: &o.want, Job: job}, nil
}

// wantedSchedule reads the flags and words of hb schedule add, and what its tasks bring
// along. Of the words those stay that say what is run.
func wantedSchedule(c *call) (_ *schedule.Definition, err error) {
	o := newScheduleOptions(c.App.Reader)
	if o.given, err = c.readFlags(o.fields()); err != nil {
		return nil, err
	}
	want := &o.want
	into := []*string{&want.Name, &want.Cron}
	if want.Event != "" {
		into = into[:1]
	}
	if len(c.words) < len(into) {
		return nil, usage("hb schedule add needs a name, and a cron line or --event").WithHint("hb schedule add rotate '*/5 * * * *' -- rotate")
	}
	for i, word := range into {
		*word = c.words[i]
	}
	c.words = c.words[len(into):]
	if err := inFront(want, c); err != nil {
		return nil, err
	}
	if len(c.words)+len(c.behind) == 0 && o.Script == "" {
		return nil, usage("nothing to run").WithHint("%s", scheduleHint(want, []string{"CMD"}))
	}
	if err := unquoted(want, c); err != nil {
		return nil, err
	}
	if len(c.words) > 1 {
		return nil, usage("hb schedule add takes no further argument: %q", c.words[1]).WithHint("%s", scheduleHint(want, c.words))
	}
	if o.Command = c.behind; len(c.words) > 0 {
		o.Defined = c.words[0]
	}
	return o.define(c.console())
}

// defineEntry checks a schedule of a file as if its keys were flags of hb schedule add.
func defineEntry(c *console.Console, e *schedule.Entry) (*schedule.Definition, error) {
	o := newScheduleOptions(strings.NewReader(e.Stdin))
	o.want.Name, o.want.Cron, o.Defined, o.Command, o.Stdin = e.Name, e.Cron, e.Task, e.Command, e.Stdin != ""
	fields := o.fields()
	for _, flag := range e.Flags {
		if _, isBool := fields[flag.Name].(*bool); !isBool {
			o.given[flag.Name] = true
		}
		if err := setField(fields[flag.Name], flag.Value); err != nil {
			return nil, err
		}
	}
	return o.define(c)
}
