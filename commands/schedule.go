package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/follow"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/cron"
)

func scheduleCommand() *cli.Command {
	name := func(word, usage, description string, run func(*call, context.Context, *client.Client, string) error) *cli.Command {
		return &cli.Command{Name: word, Usage: usage, ArgsUsage: "SCHEDULE", Description: description, Action: plainWords(1, ofSchedule(run))}
	}
	show := name("show", "show a schedule, its last runs, and when it is due next",
		"Shows everything that the cluster knows about a schedule, confirmed by a majority, and\nits last 20 runs; hb tasks --schedule lists older ones, and those that ended while\na member ran hb 0.2. It exits 66 if there is no schedule of this name.\n\nExamples:\n\n    hb schedule show disks", runScheduleShow)
	show.Flags = tomlFlag()
	return &cli.Command{
		Name:  "schedule",
		Usage: "run tasks at certain times or on events, like cron",
		Description: scheduleWords + `

hb schedule is the same as hb schedule list.

Examples:

    hb schedule add disks '0 7 * * 1-5' -- df -h /`,
		Action: plainWords(0, runScheduleList),
		Subcommands: []*cli.Command{
			scheduleAddCommand(),
			scheduleApplyCommand(),
			scheduleImportCommand(),
			{Name: "list", Usage: "list the schedules, and when each is due next", Description: scheduleWords + `

Examples:

    hb schedule list`, Flags: tomlFlag(), Action: plainWords(0, runScheduleList)},
			show,
			name("run", "submit the task of a schedule now",
				"Submits the task of a schedule now, even if the schedule is paused, and prints the\ntask's ID. If the last task still runs and the schedule has --overlap skip, it exits 1.\n\nExamples:\n\n    hb schedule run disks", runScheduleRun),
			name("pause", "stop submitting tasks until resumed",
				"Makes a schedule submit no more tasks. Tasks that it has submitted continue.\n\nExamples:\n\n    hb schedule pause disks", changing("pause")),
			name("resume", "end a pause",
				"Makes a paused schedule submit tasks again. It does not make up for times in the pause.\n\nExamples:\n\n    hb schedule resume disks", changing("resume")),
			name("remove", "remove a schedule",
				"Removes a schedule. Tasks that it has submitted continue.\n\nExamples:\n\n    hb schedule remove disks", changing("remove")),
		},
	}
}

const scheduleWords = `A schedule submits a task each time it is due. The leader does this, and the
replicated log records it, so a change of leader neither repeats nor loses a
task. Without a majority no schedule runs; afterwards --catch-up and --within
decide about the missed times, and the leader logs one that is too late.
Tasks that are more than a minute late start a few seconds apart; those that
are due every minute start together, as always.

The columns of the list:

    WHEN      the cron line, or the event
    NEXT      when the schedule is due next
    LAST      when it submitted its last task, and TASK, the ID of that task
    ENDED     the result of the last task that has ended, with its exit code,
              and whether the schedule is overdue
    FIRED     how often it has submitted a task
    SKIPPED   how often it was due and submitted none`

func scheduleAddCommand() *cli.Command {
	flags := inGroups([][2]string{{"The schedule", "tz event overlap catch-up within overdue-after replace"}}, []cli.Flag{
		&cli.StringFlag{Name: "tz", Usage: "read the cron line in the time zone `ZONE`, like Europe/Berlin (default: UTC)"},
		&cli.StringFlag{Name: "event", Usage: "instead of a cron line: submit the task at each event of this `KIND`: succeeded:NAME, failed:NAME, overdue:NAME, recovered:NAME, set:KEY, agreed-up, agreed-down, drained or resumed"},
		&cli.StringFlag{Name: "overlap", Usage: "what to do if the last task still runs: `WORD` is skip (default), queue, or allow (default with --event)"},
		&cli.StringFlag{Name: "catch-up", Usage: "how many tasks make up for times missed in an interruption: `WORD` is skip (none), once (one for all, default) or all (one for each)"},
		&cli.DurationFlag{Name: "within", Usage: "make up only for times missed in the last `DURATION`, at least 1m (default: no limit)"},
		&cli.DurationFlag{Name: "overdue-after", Usage: "report the schedule as overdue when it has not succeeded for `DURATION`, whatever the reason"},
		&cli.BoolFlag{Name: "replace", Usage: "replace a schedule of this name that has another definition"},
	})
	// What one who waits for a task asks for, and a key, make no sense here.
	without := []string{"key", "block", "dry-run", "explain", "fold", "keep-order", "drain", "reboot", "check"}
	for _, f := range grouped(slices.Concat(taskFlags(), eachFlags(), needFlags())) {
		if !slices.Contains(without, f.Names()[0]) {
			flags = append(flags, f)
		}
	}
	return &cli.Command{
		Name:      "add",
		Usage:     "add a schedule",
		UsageText: "hb schedule add SCHEDULE 'CRON' [FLAGS] -- CMD...\nhb schedule add SCHEDULE 'CRON' [FLAGS] NAME [-- ARG...]\nhb schedule add SCHEDULE --event KIND [FLAGS] -- CMD...",
		ArgsUsage: "SCHEDULE",
		Description: `Adds the schedule SCHEDULE, and on a terminal says when it is due next. CRON is
a cron line with five fields (minute, hour, day of the month, month, weekday), or
@hourly, @daily, @weekly, @monthly, @yearly or @every DURATION:

    hb schedule add rotate '*/5 * * * *' --on @leader -- /usr/local/bin/rotate
    hb schedule add backup '30 2 * * *' --exclusive backup --prefer idle \
        --where disk=big --time-limit 4h --on-failure /usr/local/bin/page \
        -- /usr/local/bin/backup
    hb schedule add report '0 7 * * 1-5' --within 2h -- /usr/local/bin/report

As in a crontab, a day must match one of the two day fields if both are
restricted, but both fields if either begins with *: '0 5 */100,1-7 * tue' is
the first Tuesday of the month.

Time zones: cron lines use UTC, unless --tz or a leading CRON_TZ=ZONE names
another zone. When the clocks change, a line with * as minute or hour keeps its
interval. Any other line runs once for each of its times: a time that is skipped
runs right after the change, and a time that occurs twice runs the first time.

Events: with --event the schedule submits a task at each event instead:

    hb schedule add vanish --event agreed-down -- /usr/local/bin/page
    hb schedule add verify --event succeeded:backup -- /usr/local/bin/verify
    hb schedule add alarm --event failed:backup,report -- /usr/local/bin/page
    hb schedule add late --event 'overdue:*' -- /usr/local/bin/page

These events are in the replicated log, so without a majority there are none.
succeeded:NAME and failed:NAME stand for the end of any task called NAME or made
by the schedule NAME. A task that timed out or whose result is unknown has
failed; a cancelled one has not. hb warns if nothing has that NAME yet.
overdue:NAME comes once when the schedule NAME has not succeeded within its
--overdue-after, also if it is paused; recovered:NAME at its first success after
that or after a failure. The NAME * stands for all other schedules, and all tasks
that an hb.toml defines. With owners_only = true in hb.toml, a schedule gets
these events only for the jobs of its own owner, even an administrator's.
hb-jobs(7) has recipes for mail and webhooks.
agreed-down means that a member is down for any reason except a restart from
which it returns in time. agreed-down:crash,overdue selects reasons; hb help
events lists them.

Lines: with --each every task runs once for each line of FILE, as in hb help run.
hb reads FILE when you add the schedule, and the cluster keeps its lines. For
lines that are new each time, have the task itself make them. The user it runs
as needs the right to submit: in hb.toml, submit = ["*", "hb"] under [socket].

    hb schedule add hosts @daily --each hosts.txt -- ping -c 1 {}
    hb schedule add music @hourly -- sh -c 'cd /srv/in && ls *.wav |
        hb submit --each - -- lame /srv/in/{} /srv/out/{.}.mp3'

A schedule that has caused a task, even through others, skips the end of that
task, so that schedules cannot trigger each other forever; hb events reports
this.

Files: with --send each task runs in a new directory. hb fetch SCHEDULE copies
what the last task has left there:

    hb schedule add sales @daily --send sales.sh -- sh sales.sh
    hb fetch sales sales.csv

The task gets HB_SCHEDULE and HB_SCHEDULED_TIME (in Unix seconds), or with
--event HB_EVENT_KIND, HB_EVENT_SUBJECT (for tasks: the ID) and HB_EVENT_DETAIL.
For events of tasks and schedules HB_EVENT_NAME is the name of the job.

If the schedule exists already, the same definition changes nothing and exits 0;
hb refuses another one (exit code 65) unless you give --replace.`,
		Flags:  flags,
		Action: action(-1, runScheduleAdd),
	}
}

func runScheduleAdd(c *call) error {
	made, err := wantedSchedule(c)
	if err != nil {
		return err
	}
	want := made.NewSchedule
	cl, err := c.client()
	if err != nil {
		return err
	}
	c.warnOfUnrunnableHook(cl, want.Spec.OnFailure)
	if err := made.upload(c, cl); err != nil {
		return err
	}
	change := c.previewReplacement(cl, want)
	ctx, done, err := c.answerContext()
	if err != nil {
		return err
	}
	defer done()
	sc, err := cl.AddSchedule(ctx, *want)
	var fault *core.Fault
	if errors.As(err, &fault) && fault.Code == core.CodeUnheard && want.Spec.Name != "" {
		return core.Faultf(fault.Code, "%s", fault.Message).WithHint("hb tasks defined lists them; %s", scheduleHint(want, c.words))
	}
	if err != nil {
		return err
	}
	c.warnOfNewOwner(change)
	if c.isJSON() {
		return render.JSON(c.stdout, sc)
	}
	c.tellNext(sc)
	c.tellUnknown(cl, want)
	return nil
}

// inFront refuses a cron line that stands where the name does, as it would in a crontab.
func inFront(want *api.NewSchedule, c *call) error {
	if _, err := cron.Parse(want.Name, "", cron.Cronie); want.Event != "" || err != nil {
		return nil
	}
	name, command := "NAME", append([]string{want.Cron}, c.words...)
	if len(c.behind) > 0 {
		name, command = want.Cron, c.behind
	}
	return usage("a schedule has a name, which stands before its cron line").
		WithHint("%s -- %s", render.CommandLine([]string{"hb", "schedule", "add", name, want.Name}), follow.AsCommand(command))
}

// unquoted refuses a cron line whose fields are words of their own; a shell may have put
// the names of files in the place of a *.
func unquoted(want *api.NewSchedule, c *call) error {
	_, line := cron.CutZone(want.Cron)
	if want.Event != "" || len(c.words) == 0 || len(strings.Fields(line)) != 1 || line[0] == '@' {
		return nil
	}
	fault := usage("the cron line is not in quotes: %s", want.Cron)
	words := append([]string{want.Cron}, c.words...)
	if len(words) >= 5 {
		whole := strings.Join(words[:5], " ")
		if _, err := cron.Parse(whole, "", cron.Cronie); err == nil {
			command := append(words[5:], c.behind...)
			return fault.WithHint("%s", render.CommandLine([]string{"hb", "schedule", "add", want.Name, whole})+" -- "+render.CommandLine(command))
		}
	}
	return fault.WithHint("hb schedule add %s '*/5 * * * *' -- CMD", want.Name)
}

// scheduleHint shows where the command of a schedule stands.
func scheduleHint(want *api.NewSchedule, command []string) string {
	when := []string{want.Name, want.Cron}
	if want.Event != "" {
		when = []string{want.Name, "--event", want.Event}
	}
	return fmt.Sprintf("a command stands behind --: hb schedule add %s -- %s", render.CommandLine(when), follow.AsCommand(command))
}

// ofSchedule makes an action of what is done with the schedule that is named.
func ofSchedule(run func(*call, context.Context, *client.Client, string) error) func(*call) error {
	return func(c *call) error {
		if len(c.words) == 0 {
			return usage("%s needs the name of a schedule", c.name()).WithHint("hb schedule list lists them")
		}
		ctx, cl, done, err := c.asking()
		if err != nil {
			return err
		}
		defer done()
		return run(c, ctx, cl, c.words[0])
	}
}

func changing(word string) func(*call, context.Context, *client.Client, string) error {
	return func(_ *call, ctx context.Context, cl *client.Client, name string) error {
		return cl.ChangeSchedule(ctx, name, word)
	}
}

func runScheduleRun(c *call, ctx context.Context, cl *client.Client, name string) error {
	got, err := cl.RunSchedule(ctx, name)
	if err != nil {
		return err
	}
	return c.printMade(got)
}

func runScheduleList(c *call) error {
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	list, err := cl.Schedules(ctx)
	if err != nil {
		return err
	}
	if c.Bool("toml") {
		return c.printExported(list.Schedules)
	}
	t := &render.Table{
		Header: []string{"NAME", "WHEN", "NEXT", "LAST", "FIRED", "SKIPPED", "TASK", "COMMAND"},
		Shrink: []int{0, 7}, Drop: []int{6, 5, 4},
	}
	const ended = 4 // where people see how the last one ended; scripts know the columns without it
	people := c.form == "table"
	if people {
		t.Header, t.Shrink, t.Drop = slices.Insert(t.Header, ended, "ENDED"), []int{0, 8}, []int{7, 6, 5}
	}
	var records []any
	for i := range list.Schedules {
		sc := &list.Schedules[i]
		row := []string{
			sc.Name, whenOf(sc), nextOf(c, sc), c.when(sc.Last), strconv.FormatUint(sc.Fired, 10), strconv.FormatUint(sc.Skipped, 10),
			orEmpty(sc.Task), render.Command(sc.Spec.Name, sc.Spec.Argv, sc.Spec.Args),
		}
		if people {
			row = slices.Insert(row, ended, stateOf(sc))
		}
		t.Rows = append(t.Rows, row)
		records = append(records, sc)
	}
	return c.print(list, records, t)
}

// whenOf says what makes a schedule due.
func whenOf(sc *api.Schedule) string {
	if sc.Event != nil {
		return "at " + *sc.Event
	}
	if sc.Zone != "UTC" {
		return orEmpty(sc.Cron) + " " + sc.Zone
	}
	return orEmpty(sc.Cron)
}

// endOf says how the last task of a schedule that has ended did.
func endOf(sc *api.Schedule) string {
	switch {
	case sc.Ended == nil:
		return ""
	case sc.Ended.Exit != 0:
		return fmt.Sprintf("%s (%d)", sc.Ended.Status, sc.Ended.Exit)
	}
	return sc.Ended.Status
}

func nextOf(c *call, sc *api.Schedule) string {
	switch {
	case sc.Paused:
		return "paused"
	case len(sc.Next) == 0:
		return ""
	}
	return c.when(&sc.Next[0])
}

// length shows a duration: to people as they write it, to programs as every version did.
func (c *call) length(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	if c.form == "plain" {
		return d.String()
	}
	return core.FormatDuration(d)
}

// factsOf lists what a task is to be, for people.
func (c *call) factsOf(s *api.Spec) (facts [][2]string) {
	add := func(name, value string) {
		if value != "" {
			facts = append(facts, [2]string{name, value})
		}
	}
	flag := func(name string, on bool) {
		if on {
			add(name, "yes")
		}
	}
	count := func(name string, n uint32) {
		if n > 0 {
			add(name, strconv.Itoa(int(n)))
		}
	}
	seconds := func(name string, s float64) {
		if s > 0 {
			add(name, c.length(s))
		}
	}
	add("name", s.Name)
	add("command", render.Command(s.Name, s.Argv, s.Args))
	add("on", s.On)
	for _, w := range s.Where {
		add("where", w)
	}
	flag("all", s.All)
	if s.Items != nil {
		count("lines", s.Array)
	} else {
		count("array", s.Array)
	}
	count("parallel", s.Parallel)
	flag("skip down", s.SkipDown)
	flag("once", s.Once)
	flag("rerun", s.Rerun)
	count("retries", s.Retries)
	seconds("time limit", s.TimeLimit)
	if s.Priority != "normal" {
		add("priority", s.Priority)
	}
	seconds("weight", s.Weight)
	seconds("keep", s.Keep)
	add("prefer", s.Prefer)
	add("exclusive", s.Exclusive)
	add("need", strings.Join(s.Need, ","))
	add("at most", strings.Join(s.AtMost, ","))
	flag("no queue", s.NoQueue)
	add("on failure", s.OnFailure)
	for _, kv := range s.Env {
		add("environment", kv)
	}
	add("directory", s.Cwd)
	add("files", amountOf(s.Files))
	add("input", amountOf(s.Input))
	return facts
}
