package tasks

import (
	"io"
	"maps"
	"strings"
	"time"
	"unicode/utf8"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/tasks/schedule"
	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
)

// scheduleOptions describe a schedule, from the flags of hb schedule add or from a file.
type scheduleOptions struct {
	taskopt.Options
	want                         api.NewSchedule
	within, overdueAfter, jitter time.Duration
}

func newScheduleOptions(stdin io.Reader) *scheduleOptions {
	return &scheduleOptions{Options: taskopt.Options{CommandName: "hb schedule add", Schedule: true, Reader: stdin, Given: map[string]bool{}}}
}

// fields returns a pointer to the field of each flag.
func (o *scheduleOptions) fields() map[string]any {
	fields := o.Options.Fields()
	maps.Copy(fields, map[string]any{
		"event": &o.want.Event, "tz": &o.want.Zone, "overlap": &o.want.Overlap, "catch-up": &o.want.CatchUp,
		"within": &o.within, "overdue-after": &o.overdueAfter, "jitter": &o.jitter, "replace": &o.want.Replace,
	})
	return fields
}

// define checks the options, and reads the local files that they name.
func (o *scheduleOptions) define(c *console.Console) (*schedule.Definition, error) {
	job, err := o.Job(c)
	if err != nil {
		return nil, err
	}
	if o.Each != "" && len(job.Lines) == 0 {
		return nil, core.Faultf(core.CodeBadInput, "--each %s: there are no lines, so the schedule would never run anything", o.Each)
	}
	if len(o.Fetch) > 0 {
		if !utf8.ValidString(strings.Join(o.Fetch, " ")) {
			return nil, call.Usagef("--fetch: the paths of a schedule must be in UTF-8")
		}
		job.Spec.Fetch = &api.FetchPlan{Paths: o.Fetch}
	}
	o.want.Within, o.want.OverdueAfter, o.want.Spec = o.within.Seconds(), o.overdueAfter.Seconds(), job.Spec
	o.want.Jitter = o.jitter.Seconds()
	check := func(stored *api.Spec) error { return o.CheckMistakes(c, job, stored) }
	return &schedule.Definition{NewSchedule: &o.want, Job: job, CheckMistakes: check}, nil
}

// scheduleFromFlags reads the flags, arguments and local files of hb schedule add. It leaves in
// c.Words the arguments that say what to run.
func scheduleFromFlags(c *call.Call) (_ *schedule.Definition, err error) {
	o := newScheduleOptions(c.App.Reader)
	if o.Given, err = taskopt.ReadFlags(c, o.fields()); err != nil {
		return nil, err
	}
	want := &o.want
	into := []*string{&want.Name, &want.Cron}
	if want.Event != "" {
		into = into[:1]
	}
	if len(c.Words) < len(into) {
		return nil, call.Usagef("hb schedule add needs a name, and a cron line or --event").WithHint("hb schedule add rotate '*/5 * * * *' -- rotate")
	}
	for i, word := range into {
		*word = c.Words[i]
	}
	c.Words = c.Words[len(into):]
	if err := checkNameFirst(want, c); err != nil {
		return nil, err
	}
	if len(c.Words)+len(c.Rest) == 0 && o.Script == "" {
		return nil, call.Usagef("nothing to run").WithHint("%s", scheduleHint(want, []string{"CMD"}))
	}
	if err := checkCronQuoted(want, c); err != nil {
		return nil, err
	}
	if len(c.Words) > 1 {
		return nil, call.Usagef("hb schedule add takes no further argument: %q", c.Words[1]).WithHint("%s", scheduleHint(want, c.Words))
	}
	if o.Command = c.Rest; len(c.Words) > 0 {
		o.Defined = c.Words[0]
	}
	if err := o.Inherit(); err != nil {
		return nil, err
	}
	input, err := checkInput(c, &o.Options)
	if err != nil {
		return nil, err
	}
	input.warn(c)
	return o.define(c.Console())
}

// defineEntry checks a schedule of a file as if its keys were flags of hb schedule add.
func defineEntry(c *console.Console, e *schedule.Entry) (*schedule.Definition, error) {
	o := newScheduleOptions(strings.NewReader(e.Stdin))
	o.want.Name, o.want.Cron, o.Defined, o.Command, o.Stdin = e.Name, e.Cron, e.Task, e.Command, e.Stdin != ""
	o.ChecksLater = true
	fields := o.fields()
	for _, flag := range e.Flags {
		if _, isBool := fields[flag.Name].(*bool); !isBool {
			o.Given[flag.Name] = true
		}
		if err := taskopt.SetField(c, fields[flag.Name], flag.Name, flag.Value); err != nil {
			return nil, err
		}
	}
	return o.define(c)
}
