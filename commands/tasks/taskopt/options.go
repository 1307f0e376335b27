package taskopt

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// Job checks the options, and reads the local files and input that they name. A job with an
// empty list of lines is returned unprepared.
func (o *Options) Job(c *console.Console) (_ *client.Job, err error) {
	o.On = hostlist.Clean(o.On)
	job := &client.Job{Spec: o.Spec, Script: o.Script, OwnDirectory: len(o.Send)+len(o.Fetch)+len(o.From) > 0}
	spec := &job.Spec
	if o.AllEnv {
		job.Environment = callerEnvironment()
	}
	if o.Given["grace"] {
		spec.Grace = max(spec.Grace, 0.001) // in the API, 0 is the default
	}
	if err := cmp.Or(o.readElements(spec), o.readNeeds(c, spec), o.readOrder(spec)); err != nil {
		return nil, err
	}
	if spec.At, err = o.startTime(time.Now()); err != nil {
		return nil, err
	}
	if err := cmp.Or(o.readFiles(job), o.readCommand(job)); err != nil {
		return nil, err
	}
	if !o.ChecksLater {
		if err := o.checkOptions(spec, nil); err != nil {
			return nil, err
		}
	}
	if o.Each != "" {
		if err := o.addLines(c, job); err != nil || len(job.Lines) == 0 {
			return job, err
		}
	}
	o.warnOfShellLines(c, job.Columns)
	if err := job.Prepare(); err != nil {
		return job, o.sheet.locate(err)
	}
	if !o.ChecksLater {
		if err := o.checkSlurm(c, job, nil); err != nil {
			return nil, err
		}
	}
	o.warnOfPlaceholders(c)
	o.warnOfLeftVariables(c, job)
	o.warnOfHookPaths(c)
	return job, nil
}

// readOrder splits the lists of tasks that spec waits for.
func (o *Options) readOrder(spec *api.Spec) error {
	spec.After, spec.AfterEnded = call.SplitLists(o.After), call.SplitLists(o.AfterEnded)
	lacksID := func(word string) bool { return word == "" || word[0] == ':' }
	switch {
	case slices.ContainsFunc(spec.From, lacksID):
		return call.Usagef("--from has no ID").WithHint("if the ID comes from a variable, the submit that was to set it may have failed, or had no lines")
	case o.Given["after"] && len(spec.After) == 0:
		return call.Usagef("--after has no ID").WithHint("leave the flag out, or name a task")
	case o.Given["after-ended"] && len(spec.AfterEnded) == 0:
		return call.Usagef("--after-ended has no ID").WithHint("leave the flag out, or name a task")
	}
	return nil
}

// readFiles parses --send and --fetch.
func (o *Options) readFiles(job *client.Job) (err error) {
	for _, word := range o.Send {
		if o.mayBeMarked(word) {
			continue // addLines finds a file for each line
		}
		file, err := parseSend(word)
		if err != nil {
			return err
		}
		job.Send = append(job.Send, file)
	}
	if len(o.Exclude) > 0 && !job.OwnDirectory {
		return call.Usagef("--exclude is for --send, --fetch and --from")
	}
	job.Fetch, err = ParsePlan(o.Fetch, o.Exclude)
	return err
}

// readCommand sets what the job runs, and its input.
func (o *Options) readCommand(job *client.Job) error {
	spec := &job.Spec
	switch {
	case spec.Cwd != "" && !filepath.IsAbs(spec.Cwd):
		return call.Usagef("--cwd %s: must be an absolute path on the member that runs the task", spec.Cwd)
	case spec.Cwd != "" && len(spec.From) > 0:
		return call.Usagef("--cwd %s: a task with --from runs in a directory of its own", spec.Cwd)
	case spec.Cwd != "" && job.OwnDirectory:
		return call.Usagef("--cwd %s: a task with --send or --fetch runs in a directory of its own", spec.Cwd)
	case spec.Once && spec.Retries > 0:
		return call.Usagef("--once and --retries contradict each other")
	case (spec.On != "" || spec.All) && spec.Retries > 0 && !spec.Rerun:
		return call.Usagef("--retries needs --rerun here, because a task with --on or --all runs at most once").WithHint("if the command can safely run twice, add --rerun")
	case spec.RetryDelay > 0 && spec.Retries == 0:
		return call.Usagef("--retry-delay needs --retries")
	case o.Given["user"] && spec.User == "":
		return call.Usagef("--user has no name").WithHint("leave the flag out, or name a user")
	case spec.User != "" && o.Defined != "":
		return call.Usagef("--user is for a command or a script: a task that hb.toml defines has its user").
			WithHint("leave out --user, or if you mean a program, put it after --: %s --user %s -- %s", o.CommandName, shellwords.Quote(spec.User), shellwords.Join(append([]string{o.Defined}, o.Command...)...))
	case o.Script == "-" && o.Stdin:
		return call.Usagef("--stdin is for the task, and --script - takes the same input")
	case o.Script != "" && o.Defined != "":
		return call.Usagef("--script and a NAME exclude each other: %q", o.Defined).WithHint("put the arguments of the script after --: --script %s -- %s", shellwords.Quote(o.Script), shellwords.Join(append([]string{o.Defined}, o.Command...)...))
	case o.Defined == "" && o.Script == "" && len(o.Command) == 0 && !o.Reboot:
		return call.Usagef("nothing to run").WithHint("add the command at the end of the line: -- CMD...")
	case o.Label != "" && (o.Defined != "" || o.Script == "" && len(o.Command) == 0):
		return call.Usagef("--name is for a command or a script: a task that hb.toml defines has its name")
	case o.Given["signal"] && o.Signal == "":
		return call.Usagef("--signal needs the name of a signal, like USR1")
	case o.Defined != "" && o.Signal != "":
		return call.Usagef("--signal is for a command or a script, not for the task %s of hb.toml", o.Defined)
	case o.Defined != "":
		spec.Name, spec.Args = o.Defined, o.Command
	default:
		spec.Name, job.Argv = o.Label, o.Command
	}
	if o.Script == "-" {
		job.Script = "/dev/stdin"
	}
	if o.Stdin {
		job.Stdin = o.Reader
	}
	return nil
}

// checkEach refuses flags that make no sense with --each, or without it.
func (o *Options) checkEach() error {
	switch {
	case o.Each == "" && (o.Null || o.Follow.KeepOrder):
		return call.Usagef("--null and --keep-order are for --each")
	case o.Each == "":
	case o.All || o.Array != "":
		return call.Usagef("--each, --all and --array exclude each other")
	case o.Each == "-" && (o.Stdin || o.Script == "-"):
		return call.Usagef("--each - reads the standard input, which --stdin and --script - would also read").WithHint("write the lines to a file, and give its name to --each")
	case o.Follow.Fold:
		return call.Usagef("--fold is for --all and --array")
	}
	return nil
}

// readElements checks the flags of tasks with elements, and those that need a wait.
func (o *Options) readElements(spec *api.Spec) (err error) {
	if spec.Array, err = parseArray(o.Array); err != nil {
		return err
	}
	if spec.MaxFailures, err = parseMaxFailures(o.MaxFailures); err != nil {
		return err
	}
	if err := cmp.Or(o.checkColumnFlags(), o.checkEach()); err != nil {
		return err
	}
	listed := hostlist.IsList(spec.On) || spec.Exec && spec.On != "" || (o.Drain || o.Given["check"]) && spec.On != "" && spec.On != "@leader" && !spec.All
	if _, err := hostlist.Expand(spec.On); listed && err != nil {
		return call.Usagef("--on %s: %v", spec.On, err)
	}
	if listed && (o.Each != "" || spec.Array > 0 || o.Schedule) {
		return call.Usagef("--on %s: a list is not for --each, --array or a schedule", spec.On).WithHint("tag those members with hb tag, and use --where")
	}
	spec.All = spec.All || listed
	many := spec.All || spec.Array > 0 || o.Each != ""
	switch {
	case spec.All && spec.Array > 0, spec.All && spec.On != "" && !listed:
		return call.Usagef("--all, --array and --on: --all goes with neither")
	case !many && (o.Given["parallel"] || o.Given["max-failures"]):
		return call.Usagef("--parallel and --max-failures are for --each, --all and --array")
	case !spec.All && (spec.SkipDown || o.Drain):
		return call.Usagef("--skip-down and --drain are for --all")
	case spec.Rerun && spec.Once:
		return call.Usagef("--rerun and --once contradict each other")
	case o.Follow.Fold && !many:
		return call.Usagef("--fold is for hb run with --all or --array")
	case o.Follow.Fold && !o.Wait:
		return call.Usagef("--fold is for hb run, and --wait")
	case o.Follow.LastAttempt && !o.Wait:
		return call.Usagef("--last-attempt is for hb run, and --wait")
	case o.Follow.AllAttempts && !o.Wait:
		return call.Usagef("--all-attempts is for hb run, and --wait")
	case o.Follow.AllAttempts && o.Follow.LastAttempt:
		return call.Usagef("--all-attempts and --last-attempt contradict each other")
	case o.NoTruncate && !o.Wait:
		return call.Usagef("--no-truncate is for hb run, and --wait: nobody else reads what the task prints meanwhile")
	case o.Given["fetch"] && o.Drain:
		return call.Usagef("--fetch does not work with --drain").WithHint("hb fetch gets it later, if the task has a directory of its own, as --send gives it one")
	case o.Drain && !o.Wait:
		return call.Usagef("--drain is for hb run, and --wait")
	case o.Reboot && !o.Drain:
		return call.Usagef("--reboot is for --drain")
	case o.Given["check"] && !spec.All:
		return call.Usagef("--check is for --all, or for the machines that --on names")
	case o.Given["check"] && strings.TrimSpace(o.CheckLine) == "" && !o.Drain:
		return call.Usagef("--check has no command").WithHint("leave the flag out, or give it a command")
	case o.Given["exclusive"] && spec.Exec && spec.Exclusive == "":
		return call.Usagef("--exclusive has no key").WithHint("leave the flag out, or give it a key")
	case o.Follow.NoNames && o.Follow.Fold:
		return call.Usagef("-N and --fold contradict each other")
	case o.Follow.NoNames && !o.Wait:
		return call.Usagef("-N is for hb run, and --wait")
	}
	return nil
}
