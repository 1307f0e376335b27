package tasks

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/commands/tasks/follow"
	"hb/commands/tasks/schedule"
	"hb/commands/tasks/taskopt"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/cron"
	"hb/core/text/shellwords"
)

// ScheduleCommand returns the command hb schedule.
func ScheduleCommand() *cli.Command {
	name := func(word, usage, description string, run func(*call.Call, *schedule.Command) error) *cli.Command {
		return &cli.Command{Name: word, Usage: usage, ArgsUsage: "SCHEDULE", Description: description, Action: call.PlainAction(1, withNamedSchedule(run))}
	}
	show := name("show", "show a schedule, its last runs, and when it is due next",
		"Shows a schedule and its last 20 runs. hb asks a majority of the voters, so the\nanswer is up to date, unless you give --stale. hb exits 66 if there is no such\nschedule.\n\nTo list older runs, use hb tasks --schedule.\n\nExamples:\n\n    hb schedule show disks", runScheduleShow)
	show.Flags = append(tomlFlag(), staleFlag())
	show.Action = call.PlainAction(1, withStale(withNamedSchedule(runScheduleShow)))
	return &cli.Command{
		Name:  "schedule",
		Usage: "run tasks at certain times or on events, like cron",
		Description: scheduleHelp + `

hb schedule is the same as hb schedule list.

Examples:

    hb schedule add disks '0 7 * * 1-5' -- df -h /`,
		Action: call.PlainAction(0, withSchedules(runScheduleList)),
		Subcommands: []*cli.Command{
			scheduleAddCommand(),
			name("edit", "change a schedule in your editor", scheduleEditHelp, runScheduleEdit),
			scheduleApplyCommand(),
			scheduleImportCommand(),
			{Name: "list", Usage: "list the schedules, and when each is due next", Description: scheduleHelp + `

Examples:

    hb schedule list`, Flags: tomlFlag(), Action: call.PlainAction(0, withSchedules(runScheduleList))},
			show,
			name("run", "submit the task of a schedule now",
				"Submits the task of a schedule now, even if the schedule is paused, and prints\nthe task's ID. A schedule with --overlap skip submits nothing while its last\ntask is still running. In that case hb exits 1.\n\nThe new run does not wait for the --jitter or --retry-delay of another run. With\n--overlap queue it goes ahead of such a run. With --overlap skip it replaces\nthat run, which is cancelled.\n\nExamples:\n\n    hb schedule run disks", runScheduleRun),
			{Name: "pause", Usage: "stop submitting tasks until resumed", ArgsUsage: "SCHEDULE...", Action: pauseSchedules("pause"),
				Description: `Makes schedules submit no more tasks. A run that is waiting for its --jitter or
--retry-delay is held until you resume the schedule, and hb names it. Other
tasks continue, but if one of them fails, its delayed retry is held too. A run
that waits for a machine starts when that is back, and hb names it, too.

` + patternHelp + `

Examples:

    hb schedule pause disks
    hb schedule pause 'dis*'`},
			{Name: "resume", Usage: "end a pause", ArgsUsage: "SCHEDULE...", Action: pauseSchedules("resume"),
				Description: `Makes paused schedules submit tasks again. They do not make up for the times
that they missed during the pause. But a schedule for the event failing, overdue
or recovered sends the alerts that are still true.

` + patternHelp + `

Examples:

    hb schedule resume disks`},
			name("remove", "remove a schedule",
				"Removes a schedule. hb cancels and names the runs that are waiting for their\n--jitter, or for a machine that is down or unfit. A run that is waiting for a\nretry ends as failed. The schedule's other runs continue, but are not retried\nor repeated.\n\nThere is one exception. If an ordinary user removes an administrator's schedule,\na run is still retried as long as another task, submitted with --user, waits for\nthat run to end.\n\nExamples:\n\n    hb schedule remove disks", runScheduleRemove),
		},
	}
}

const patternHelp = `A SCHEDULE may be a pattern with *, ? or [...], in quotes. hb then prints the
names of the schedules that it has changed, so that you can later undo the
change for just those. Each name or pattern must match a schedule; otherwise hb
changes nothing and exits 66. If a schedule exists but cannot be changed, hb
says so and continues with the others.`

const scheduleHelp = `A schedule submits a task each time it is due. The cluster records each
submission in its log, so no run is repeated or lost when the leader changes.

While the cluster has no majority, no schedule runs. When the majority is back,
hb can start the missed runs late. The schedule's --catch-up and --within decide
whether it does. If they forbid a late start, hb reports the missed run as a
failure.

After such an interruption, many schedules may be late at once. To avoid a burst
of load, hb starts the late runs a few seconds apart. Runs that are less than a
minute late start at once.

The columns of the list:

    WHEN      the cron line, or the event
    NEXT      when the schedule is due next
    LAST      when it submitted its last task; TASK is the ID of that task
    ENDED     the result of the last task that has ended, with its exit code,
              and whether the schedule is overdue, is failing all the same, or
              has a run on a silent machine
    FIRED     how often it has submitted a task
    SKIPPED   how often it was due and submitted none`

func scheduleAddCommand() *cli.Command {
	flags := call.GroupFlags([][2]string{{"The schedule", "tz event overlap catch-up within jitter overdue-after replace"}}, []cli.Flag{
		&cli.StringFlag{Name: "tz", Usage: "read the cron line in the time zone `ZONE`, like Europe/Berlin (default: UTC)"},
		&cli.StringFlag{Name: "event", Usage: "instead of a cron line: submit the task at each event of this `KIND`: succeeded:NAME, failed:NAME, failing:NAME, overdue:NAME, recovered:NAME, set:KEY, agreed-up, agreed-down, drained or resumed"},
		&cli.StringFlag{Name: "overlap", Usage: "what to do if the last task still runs: `WORD` is skip (default), queue, or allow (default with --event)"},
		&cli.StringFlag{Name: "catch-up", Usage: "what to do about times missed in an interruption: `WORD` is skip (run nothing), once (run one task, default) or all (run a task for each time)"},
		&cli.DurationFlag{Name: "within", Usage: "make up only for times missed in the last `DURATION`, at least 1m (default: no limit)"},
		&cli.DurationFlag{Name: "jitter", Usage: "start each run up to `DURATION` late, at random; with --all, each member has its own delay"},
		&cli.DurationFlag{Name: "overdue-after", Usage: "report the schedule as overdue when it has not succeeded for `DURATION`, whatever the reason"},
		&cli.BoolFlag{Name: "replace", Usage: "replace a schedule of this name that has another definition; options that you do not repeat are dropped"},
	})
	return &cli.Command{
		Name:        "add",
		Usage:       "add a schedule",
		UsageText:   "hb schedule add SCHEDULE 'CRON' [FLAGS] -- CMD...\nhb schedule add SCHEDULE 'CRON' [FLAGS] NAME [-- ARG...]\nhb schedule add SCHEDULE --event KIND [FLAGS] -- CMD...",
		ArgsUsage:   "SCHEDULE",
		Description: scheduleAddHelp,
		Flags:       append(flags, taskopt.Flags(taskopt.Schedule)...),
		Action:      call.Action(-1, runScheduleAdd),
	}
}

// checkNameFirst returns an error if the cron line is in the place of the name, as in a crontab.
func checkNameFirst(want *api.NewSchedule, c *call.Call) error {
	if _, err := cron.Parse(want.Name, "", cron.Cronie); want.Event != "" || err != nil {
		return nil
	}
	name, command := "NAME", append([]string{want.Cron}, c.Words...)
	if len(c.Rest) > 0 {
		name, command = want.Cron, c.Rest
	}
	return call.Usagef("a schedule has a name, which stands before its cron line").
		WithHint("%s -- %s", shellwords.Join("hb", "schedule", "add", name, want.Name), render.AsCommand(command))
}

// checkCronQuoted returns an error if the fields of the cron line are separate arguments. The shell
// may have expanded a * to file names.
func checkCronQuoted(want *api.NewSchedule, c *call.Call) error {
	_, line := cron.CutZone(want.Cron)
	if want.Event != "" || len(c.Words) == 0 || len(strings.Fields(line)) != 1 || line[0] == '@' {
		return nil
	}
	fault := call.Usagef("the cron line is not in quotes: %s", want.Cron)
	words := append([]string{want.Cron}, c.Words...)
	if len(words) >= 5 {
		whole := strings.Join(words[:5], " ")
		if _, err := cron.Parse(whole, "", cron.Cronie); err == nil {
			command := append(words[5:], c.Rest...)
			return fault.WithHint("%s", shellwords.Join("hb", "schedule", "add", want.Name, whole)+" -- "+shellwords.Join(command...))
		}
	}
	return fault.WithHint("hb schedule add %s '*/5 * * * *' -- CMD", shellwords.Quote(want.Name))
}

// scheduleHint shows where the command of a schedule stands.
func scheduleHint(want *api.NewSchedule, command []string) string {
	when := []string{want.Name, want.Cron}
	if want.Event != "" {
		when = []string{want.Name, "--event", want.Event}
	}
	return fmt.Sprintf("put the command after --: hb schedule add %s -- %s", shellwords.Join(when...), render.AsCommand(command))
}

// withSchedules makes an action that works on the cluster's schedules.
func withSchedules(run func(*call.Call, *schedule.Command) error) func(*call.Call) error {
	return func(c *call.Call) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		return run(c, &schedule.Command{
			Console: c.Console(), Client: cl, Flags: scheduleAddCommand().Flags,
			Deadline:         func() (context.Context, context.CancelFunc, error) { return copyContext(c) },
			WarnOfConditions: func(where []string) { c.WarnOfConditions(cl, where) },
			Check: func(spec *api.Spec) error {
				return cmp.Or(checkHook(c, cl, spec.OnFailure), c.CheckExcludedValues(cl, spec.Where))
			},
			Upload: func(job *client.Job) error { return upload(c, cl, job, false) },
			Define: func(e *schedule.Entry) (*schedule.Definition, error) { return defineEntry(c.Console(), e) },
		})
	}
}

// withNamedSchedule is withSchedules for a command whose argument names a schedule.
func withNamedSchedule(run func(*call.Call, *schedule.Command) error) func(*call.Call) error {
	return func(c *call.Call) error {
		if len(c.Words) == 0 {
			return call.Usagef("%s needs the name of a schedule", c.Name()).WithHint("hb schedule list lists them")
		}
		return withSchedules(run)(c)
	}
}

func runScheduleAdd(c *call.Call) error {
	d, err := scheduleFromFlags(c)
	if err != nil {
		return err
	}
	return withSchedules(func(c *call.Call, s *schedule.Command) error {
		if err := s.Check(&d.Spec); err != nil {
			return err
		}
		c.WarnOfConditions(s.Client, d.Spec.Where)
		warnOfTimeout(c, &d.Spec)
		warnOfRelativeProgram(c, d.Job)
		return s.Add(d, cmp.Or(reloadHint(c, call.First(c.Words)), "hb task defined lists them; "+scheduleHint(d.NewSchedule, c.Words)))
	})(c)
}

// warnOfRelativeProgram warns if a job names a local file by a path that its runs will not find.
func warnOfRelativeProgram(c *call.Call, job *client.Job) {
	argv := job.Spec.Argv
	program := call.First(argv)
	relative := strings.Index(program, "/") > 0
	hasDirectory := job.Spec.Cwd != "" || len(job.Send) > 0
	if !relative || hasDirectory {
		return
	}
	if _, err := os.Stat("/" + program); err == nil {
		return
	}
	c.Warn("the runs will not find "+program+", because they do not start in this directory",
		cmp.Or(follow.LocalFileHint(argv), "give an absolute path or --cwd, or send a local script with --script"))
}

func runScheduleEdit(c *call.Call, s *schedule.Command) error { return s.Edit(c.Words[0]) }

func runScheduleList(c *call.Call, s *schedule.Command) error { return s.List(c.Bool("toml")) }

func runScheduleShow(c *call.Call, s *schedule.Command) error {
	return s.Show(c.Words[0], c.Bool("toml"))
}

func runScheduleRun(c *call.Call, s *schedule.Command) error {
	made, err := s.Run(c.Words[0])
	if err != nil {
		return err
	}
	return printSubmitted(c, made)
}

func runScheduleRemove(c *call.Call, s *schedule.Command) error {
	return s.Remove(c.Words[0])
}

// pauseSchedules returns the action of pause or resume.
func pauseSchedules(verb string) cli.ActionFunc {
	return call.PlainAction(-1, withNamedSchedule(func(c *call.Call, s *schedule.Command) error { return s.Pause(c.Words, verb) }))
}

// tomlFlag is on the commands that show schedules.
func tomlFlag() []cli.Flag {
	return []cli.Flag{&cli.BoolFlag{Name: "toml", Usage: "print a file for hb schedule apply"}}
}
