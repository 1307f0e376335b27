package schedule

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/text/cron"
	"hb/core/text/shellwords"
)

// tellNext says when a schedule that was just set is due, by the clocks that its line
// means: so that a wrong zone or a day too many shows at once.
func (c *Command) tellNext(sc *api.Schedule) {
	if c.Quiet || sc.Cron == nil {
		return
	}
	if word := cron.Advice(*sc.Cron); word != "" {
		fmt.Fprintf(c.Stderr, "hb: %s\n", word)
	}
	if zone, err := time.LoadLocation(sc.Zone); err == nil && len(sc.Next) > 0 {
		c.Tipf("hb: %s is due next on %s (%s)", sc.Name, sc.Next[0].In(zone).Format("Mon 2006-01-02 15:04:05 -07:00"), sc.Zone)
	}
	c.warnOfShortLimit(sc)
	c.warnOfLongJitter(sc)
}

// warnOfLongJitter warns if a run may still wait for its jitter when the next one is due.
func (c *Command) warnOfLongJitter(sc *api.Schedule) {
	for i := 1; i < len(sc.Next) && sc.Overlap == ledger.OverlapSkip; i++ {
		gap := sc.Next[i].Sub(sc.Next[i-1])
		if gap.Seconds() <= sc.Jitter {
			c.Warn(fmt.Sprintf("some runs of %s will be skipped: its jitter is not shorter than the %s between two runs", sc.Name, core.FormatDuration(gap)), "use a shorter --jitter")
			return
		}
	}
}

// warnOfShortLimit warns if more time can pass between two runs than --overdue-after allows.
func (c *Command) warnOfShortLimit(sc *api.Schedule) {
	if c.Quiet || sc.Cron == nil || sc.OverdueAfter == nil {
		return
	}
	pause := longestPause(*sc.Cron, time.Now())
	jitter := time.Duration(sc.Jitter * float64(time.Second))
	switch {
	case pause.Seconds() >= *sc.OverdueAfter:
		fmt.Fprintf(c.Stderr, "hb: %s will be overdue even if every run succeeds: up to %s pass between two runs\n", sc.Name, core.FormatDuration(pause+jitter))
	case (pause + jitter).Seconds() >= *sc.OverdueAfter:
		c.Warn(fmt.Sprintf("%s can be overdue even if every run succeeds: with its jitter, up to %s pass between two runs", sc.Name, core.FormatDuration(pause+jitter)),
			"use a longer --overdue-after, or a shorter --jitter")
	}
}

// longestPause returns the longest time between two runs of a cron line, without regard to
// daylight saving time. It looks two years ahead, or two weeks if a run is due every minute.
func longestPause(text string, now time.Time) (longest time.Duration) {
	line, err := cron.Parse(text, "UTC", cron.Cronie)
	if err != nil {
		return 0
	}
	end := now.AddDate(2, 0, 0).UnixNano()
	at, _ := line.Next(now.UnixNano())
	for range 20_000 {
		next, ok := line.Next(at)
		if !ok {
			break
		}
		if longest, at = max(longest, time.Duration(next-at)), next; at > end {
			break
		}
	}
	return longest
}

// maxUnknownNames is how many unknown names of one schedule get a warning. Each costs a request.
const maxUnknownNames = 10

// tellUnknown warns of schedules that wait for the end of something that nobody knows: its name
// may be misspelt, and then they never run. It may also come later, so it is no fault.
func (c *Command) tellUnknown(wanted ...*api.NewSchedule) {
	c.warnOfForeignJobs(wanted)
	var known []string
	for _, want := range wanted {
		warned := 0
		for _, name := range awaitedNames(want.Event) {
			if name == ledger.AnyJob {
				continue
			}
			if warned == maxUnknownNames {
				fmt.Fprintf(c.Stderr, "hb: the other names that %s waits for were not checked\n", render.Safe(want.Name))
				break
			}
			if known == nil {
				known = c.knownNames(wanted)
			}
			if c.Quiet || len(known) == 0 || slices.Contains(known, name) || c.hasRun(name) {
				continue
			}
			fmt.Fprintf(c.Stderr, "hb: %s waits for %s, but no task or schedule has that name yet\n", render.Safe(want.Name), render.Safe(name))
			warned++
			if near := core.Nearest(name, known); near != "" {
				fmt.Fprintf(c.Stderr, "hint: did you mean %s?\n", render.Safe(near))
			}
		}
	}
}

// warnOfForeignJobs warns of schedules that wait for events which owners_only keeps from them.
func (c *Command) warnOfForeignJobs(wanted []*api.NewSchedule) {
	if c.Quiet || !slices.ContainsFunc(wanted, func(want *api.NewSchedule) bool { return len(awaitedNames(want.Event)) > 0 }) {
		return
	}
	there, err := ask(c, c.Client.Schedules)
	if err != nil {
		return // the schedule itself is not affected
	}
	for _, want := range wanted {
		names := awaitedNames(want.Event)
		if len(names) == 0 || ledger.HearsAllUsers(want.Event) && c.hearsAllUsers() {
			continue
		}
		var foreign []string
		for _, sc := range there.Schedules {
			taken := slices.ContainsFunc(wanted, func(w *api.NewSchedule) bool { return w.Name == sc.Name })
			if sc.Foreign && !taken && (slices.Contains(names, sc.Name) || slices.Contains(names, ledger.AnyJob)) {
				foreign = append(foreign, sc.Name)
			}
		}
		if len(foreign) == 0 {
			continue
		}
		which := foreign[0]
		if len(foreign) > 1 {
			which += fmt.Sprintf(" and %d more", len(foreign)-1)
		}
		c.Warn(fmt.Sprintf("%s does not hear of other users' schedules, because of owners_only: %s", want.Name, which),
			"only an administrator's schedules for failing, failed, overdue and recovered hear all users")
	}
}

// hearsAllUsers reports whether the caller is an administrator, or one of root's tasks.
func (c *Command) hearsAllUsers() bool {
	caller, err := ask(c, c.Client.Caller)
	return err == nil && (caller.Right == "admin" || caller.User == ledger.TaskUser && caller.Submitter == "root")
}

// awaitedNames are the tasks and schedules for whose end an event stands, or ledger.AnyJob.
func awaitedNames(event string) []string {
	kind, names, _ := strings.Cut(event, ":")
	if !slices.Contains([]string{"succeeded", "failed", "failing", "overdue", "recovered"}, kind) {
		return nil
	}
	return strings.Split(names, ",")
}

// knownNames are those of the wanted schedules, of all that the cluster has, of what they run,
// and of the tasks that members define; none if the cluster does not answer.
func (c *Command) knownNames(wanted []*api.NewSchedule) (names []string) {
	add := func(schedule string, spec *api.Spec) {
		names = append(names, schedule, spec.Name)
		if spec.Name == "" && len(spec.Argv) > 0 {
			names = append(names, path.Base(spec.Argv[0]))
		}
	}
	there, err := ask(c, c.Client.Schedules)
	if err != nil {
		return nil
	}
	defined, err := ask(c, c.Client.Defined)
	if err != nil {
		return nil
	}
	for _, want := range wanted {
		add(want.Name, &want.Spec)
	}
	for _, sc := range there.Schedules {
		add(sc.Name, &sc.Spec)
	}
	for _, task := range defined.Tasks {
		names = append(names, task.Name)
	}
	return names
}

// hasRun reports whether there is a task of a name; true also if nobody can tell.
func (c *Command) hasRun(name string) bool {
	page, err := ask(c, func(ctx context.Context) (*api.Tasks, error) {
		return c.Client.TaskPage(ctx, client.TaskQuery{Name: name, Newest: 1})
	})
	return err != nil || len(page.Tasks) > 0
}

// previewReplacement returns what --replace would change, or nil if that is not asked or not known.
func (c *Command) previewReplacement(want *api.NewSchedule) *api.ScheduleChange {
	if !want.Replace || c.Quiet {
		return nil
	}
	change, err := ask(c, func(ctx context.Context) (*api.ScheduleChange, error) { return c.Client.CheckSchedule(ctx, *want) })
	if err != nil {
		return nil // the request that follows reports it
	}
	return change
}

// warnOfNewOwner warns if a change, which may be nil, takes a schedule from another user.
func (c *Command) warnOfNewOwner(change *api.ScheduleChange) {
	if change == nil || change.FormerOwner == "" {
		return
	}
	c.Warn(fmt.Sprintf("replacing schedule %s takes it from %s: its tasks then run in your name, with your rights", change.Schedule.Name, change.FormerOwner),
		"to keep its owner, make the change as "+change.FormerOwner)
}

// warnOfLostPause warns if a file removes a paused schedule, and names no successor that would inherit the pause.
func (c *Command) warnOfLostPause(f *File, change *api.ScheduleChange) {
	name := change.Schedule.Name
	if change.Change != removed || !change.Schedule.Paused || f.successors[name] != "" {
		return
	}
	c.Warn(fmt.Sprintf("this file removes %s, which is paused; if its job is in the file under a new name, that schedule is not paused", name),
		"to pause it: hb schedule pause NAME")
}

// warnOfDuplicates warns if a schedule looks like another import of one that stays.
func (c *Command) warnOfDuplicates(change *api.ScheduleChange, staying []api.Schedule) {
	var names []string
	for i := range staying {
		if duplicates(change, &staying[i]) {
			names = append(names, staying[i].Name)
		}
	}
	if len(names) > 0 {
		c.Warn(fmt.Sprintf("%s resembles %s of an earlier import, so a job may run twice", change.Schedule.Name, strings.Join(names, ", ")),
			"if it is the same job: hb schedule remove "+names[0])
	}
}

// duplicates reports whether a change is likely to set the job of an imported schedule once more.
func duplicates(change *api.ScheduleChange, old *api.Schedule) bool {
	sc := &change.Schedule
	program, other := importedProgram(sc.Name), importedProgram(old.Name)
	if change.Change == removed || program == "" || other == "" || old.Foreign {
		return false
	}
	if strings.HasPrefix(old.Name, sc.Name+"-") { // of an equal line, which is gone
		return true
	}
	script := func(sc *api.Schedule) []string { return sc.Spec.Argv[:min(3, len(sc.Spec.Argv))] } // empty for a task
	return change.Change == ledger.ScheduleAdded &&
		(other == program || len(old.Spec.Argv) > 0 && strings.HasSuffix(program, "-"+other)) && // now with its user
		(old.Spec.On == sc.Spec.On || old.Spec.On == "" || sc.Spec.On == "") &&
		(slices.Equal(script(old), script(sc)) || render.Text(old.Cron) == render.Text(sc.Cron))
}

// warnOfDropped warns of the options that a schedule has lost by being replaced.
func (c *Command) warnOfDropped(old, now *api.Schedule) {
	kept := optionsOf(now)
	var dropped []string
	for key, words := range optionsOf(old) {
		if kept[key] == "" {
			dropped = append(dropped, words)
		}
	}
	if len(dropped) == 0 {
		return
	}
	slices.Sort(dropped)
	c.Warn(fmt.Sprintf("--replace has dropped these options of %s: %s", now.Name, strings.Join(dropped, " ")),
		"to change a schedule and keep the rest: hb schedule edit "+now.Name)
}

// optionsOf returns the flags of a schedule with their values, by what they set. It omits the values of
// variables and input, which may be secret.
func optionsOf(sc *api.Schedule) map[string]string {
	options := map[string]string{}
	tree, _, _ := config.Tree(sc.Name, []byte(strings.Join(settings(sc), "\n")), maxScheduleFile)
	for key, value := range tree { // in any order
		words, _ := wordsOf(value)
		switch {
		case slices.Contains([]string{"cron", "event", "command", "task", "args", "name"}, key):
		case key == "stdin" || len(words) == 0:
			options[key] = "--" + key
		default:
			_, isList := value.([]any)
			for _, word := range words {
				name, _, _ := strings.Cut(word, "=")
				if key == "env" {
					word = name
				} else if !isList {
					name = ""
				}
				options[key+" "+name] = shellwords.Join("--"+key, word)
			}
		}
	}
	return options
}
