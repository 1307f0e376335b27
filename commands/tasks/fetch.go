package tasks

import (
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/taskopt"
	"hb/core/api"
	"hb/core/client"
	"hb/core/fetch"
	"hb/core/items"
	"hb/core/text/shellwords"
)

// FetchCommand returns the command hb fetch.
func FetchCommand() *cli.Command {
	return &cli.Command{
		Name:      "fetch",
		Usage:     "copy the files that a task has produced to this machine",
		ArgsUsage: "ID|SCHEDULE [PATH]",
		Description: `Copies files that the last attempt of a task has left in its directory. Only
tasks submitted with --send or --fetch have such a directory (hb help run). Its
files are kept as long as the task's output. Given the name of a schedule, hb
copies those of the schedule's last task.

If the task ran on a worker, or had --replicate, the members have a copy of the
files that its --fetch named. All other files need the machine that ran it.

What is copied: without PATH, everything. After your own hb submit --fetch
without --wait, or a retry of it, hb copies only what --fetch named, to the
places that hb run would have used; the PATH "." then gets everything. After hb
run --fetch, hb prints the flags that do the same. A PATH like out/a arrives as
out/a, or with --to DIR as DIR/a. It may be a pattern, like '*.csv'.

For a task with several elements, each element's files go into a directory
named after its member or number; ID.N selects element N. With --each, {.}.mp3
as PATH gets the file of each line to the place that its name says, as --fetch
does. A line keeps its number when it is retried.

hb copies what can be had, and ends with how many results that were. It names
the tasks that have not succeeded, whose files may be incomplete, and prints the
hb tasks retry command that runs again those whose files are lost.

Your files: an existing file is replaced only once the new one is complete and
on disk. It keeps its permissions, ACL and extended attributes, except that its
owner may execute it if it is a program. A new file has the task's permissions
less your umask. Other files in a directory stay. hb follows the symbolic links
in a destination that you name, which includes the directory of an element, but
none below it, not even where a single file goes into an existing directory.

hb creates a link from the task only if all that can be reached through it is
within the paths that this fetch copies from that task, and is not excluded. It
skips other links and says so. That changes the exit code only if the link is
absolute, or its .. may leave the task's directory: such a link counts as a file
that could not be fetched, so --exclude it.

hb keeps your file, and says so, if the task has not changed the copy of it that
was sent, or if it is newer than what a task has left that has not succeeded. It
then exits 1 if you asked for that file by a path, unless it is one that you sent.
In other doubtful cases, as when you have changed it since the submit or may
have moved its directory there, hb replaces it, keeps the old one as NAME.~1~,
and says so. One result never replaces another of the same fetch.

Only the user who submitted the task (from any machine), the user that it runs
as, and administrators may fetch its files; others get exit code 77.

Examples:

    id=$(hb submit --send words.txt -- sort words.txt -o sorted.txt)
    hb tasks wait $id
    hb fetch $id sorted.txt --to results`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "put the files into `DIR`, which is created if needed (default: the current directory); - prints them"},
			&cli.StringSliceFlag{Name: "fetch", KeepSpace: true, Usage: "copy `PATH[:TO]` as hb run --fetch does; may be repeated"},
			taskopt.Flag("exclude"),
			&cli.BoolFlag{Name: "force", Usage: "also replace the files that hb would keep, with a backup"},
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
			if task, err = lastRun(ctx, cl, id, err); err != nil {
				return err
			}
		}
		if err := choosePlan(c, &o, task, c.Words[1:]); err != nil {
			return err
		}
		return r.download(ctx, cl, task, o)
	})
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
	if plan.Dir != "" && plan.Dir != "-" && !items.Marked(rule.Path) && !items.Marked(plan.Dir) {
		rule.To, plan.Dir = strings.TrimSuffix(plan.Dir, "/")+"/", ""
	}
	plan.Rules, o.Alone = []fetch.Rule{rule}, true
	return nil
}

// fetchLine returns the command line that fetches from a task.
func fetchLine(id string, words []string) string {
	return strings.TrimSpace("hb fetch " + id + " " + shellwords.Join(words...))
}
