package tasks

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/fetch"
	"hb/core/text/shellwords"
)

// FetchCommand returns the command hb fetch.
func FetchCommand() *cli.Command {
	return &cli.Command{
		Name:        "fetch",
		Usage:       "copy the files that a task has produced to this machine",
		ArgsUsage:   "ID|SCHEDULE|NAME [PATH]",
		Description: fetchHelp,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "put the files into `DIR`, which is created if needed (default: the current directory); - prints them"},
			&cli.StringSliceFlag{Name: "fetch", KeepSpace: true, Usage: "copy `PATH[:TO]` as hb run --fetch does; may be repeated"},
			taskopt.Flag("exclude"),
			&cli.BoolFlag{Name: "force", Usage: "also replace the files that hb would keep, with a backup, and copy files that may be damaged"},
		},
		Action: call.PlainAction(2, runFetch),
	}
}

// planFlags returns the flags that ParsePlan reads as plan.
func planFlags(plan fetch.Plan) (words []string) {
	for _, rule := range plan.Rules {
		words = append(words, "--fetch", rule.String())
	}
	for _, pattern := range plan.Exclude {
		words = append(words, "--exclude", pattern)
	}
	return words
}

func runFetch(c *call.Call) error {
	id, err := taskArg(c)
	if err != nil {
		return err
	}
	if err := call.CheckNotEmpty(c, "to"); err != nil {
		return err
	}
	o := client.DownloadOptions{Force: c.Bool("force"), Stdout: c.Console().Verbatim()}
	if o.Plan, err = taskopt.ParsePlan(c.StringSlice("fetch"), c.StringSlice("exclude")); err != nil {
		return err
	}
	if len(c.Words) > 1 && len(o.Plan.Rules) > 0 {
		return call.Usagef("PATH and --fetch exclude each other").WithHint("give --fetch once for each path")
	}
	r := &fetchReporter{console: c.Console(), later: true, words: slices.Concat(c.Words[1:], planFlags(o.Plan))}
	if o.Plan.Dir = c.String("to"); o.Plan.Dir != "" {
		r.words = append(r.words, "--to", o.Plan.Dir)
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	return c.Interruptible(func(ctx context.Context) error {
		task, err := cl.Task(ctx, id)
		if err != nil {
			if task, err = findByName(ctx, c, cl, id, err); err != nil {
				return err
			}
			if task, err = wholeJob(ctx, cl, task); err != nil {
				return err
			}
		}
		if task.Files == nil {
			return fetch.NoDirectory(task.ID)
		}
		if err := choosePlan(c, &o, task, c.Words[1:]); err != nil {
			return err
		}
		if task, err = r.followRetries(ctx, cl, task); err != nil {
			return err
		}
		if err := r.checkStarted(task); err != nil {
			return err
		}
		return r.download(ctx, cl, task, o, func(d *client.Download) client.DownloadReport { return d.Wait(ctx) })
	})
}

// wholeJob returns the task that has all elements of the job whose last task is given. That is an
// earlier task if the last one is a retry of only some elements.
func wholeJob(ctx context.Context, cl *client.Client, last *api.Task) (*api.Task, error) {
	size := func(t *api.Task) int { return int(cmp.Or(t.Progress, &api.Progress{}).Total) }
	isLast := func(r api.Retry) bool { return r.ID == last.ID }
	whole := last
	for id := last.RetryOf; id != ""; {
		earlier, err := cl.Task(ctx, id)
		if errors.Is(err, core.CodeError(core.CodeUnheard)) { // it has expired, or was deleted
			break
		}
		if err != nil {
			return nil, err
		}
		// The retry of another user does not count for the earlier task.
		if size(earlier) > size(whole) && slices.ContainsFunc(earlier.RetriedAs, isLast) {
			whole = earlier
		}
		id = earlier.RetryOf
	}
	return whole, nil
}

// choosePlan completes the options of hb fetch with its PATH, or else with the task's own plan.
func choosePlan(c *call.Call, o *client.DownloadOptions, task *api.Task, path []string) error {
	plan := &o.Plan
	if len(path) == 0 && len(plan.Rules) == 0 {
		stored, err := client.PlanOf(task)
		if err != nil {
			return err
		}
		plan.Exclude = append(plan.Exclude, stored.Exclude...)
		if len(stored.Rules) > 0 && task.Fetch.Waited {
			c.Console().Notef("hb: copying all files of the task\nhint: to get only what its --fetch named, in the same places: %s", fetchLine(task.ID, planFlags(stored)))
		} else {
			plan.Rules = stored.Rules
		}
	}
	if len(plan.Rules) > 0 {
		return nil
	}
	rule := fetch.Rule{Path: "."}
	if len(path) > 0 && path[0] != "" {
		rule.Path = path[0]
	}
	columns := client.ColumnsOf(task)
	if plan.Dir != "" && plan.Dir != "-" && !columns.Marked(rule.Path) && !columns.Marked(plan.Dir) {
		rule.To, plan.Dir = strings.TrimSuffix(plan.Dir, "/")+"/", ""
	}
	plan.Rules, o.Alone = []fetch.Rule{rule}, true
	return nil
}

// fetchLine returns the command line that fetches from a task.
func fetchLine(id string, words []string) string {
	return strings.TrimSpace("hb fetch " + id + " " + shellwords.Join(words...))
}
