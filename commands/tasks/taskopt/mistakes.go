package taskopt

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// A mistake is an option that the cluster accepts, but that would not do what it seems to say. The
// commands refuse it where the user writes it. A stored schedule may have one, as the API takes any,
// and that must not prevent a change of its other options.

// CheckMistakes returns an error for the first mistake in job. The job must come from Job with
// ChecksLater set, and its files must have been uploaded. If stored is not nil, it is the task that
// job replaces, and options that both share are not checked.
func (o *Options) CheckMistakes(c *console.Console, job *client.Job, stored *api.Spec) error {
	if err := o.checkOptions(&job.Spec, stored); err != nil {
		return err
	}
	return o.checkSlurm(c, job, stored)
}

// checkOptions returns an error for the mistakes that can be found without reading a script.
func (o *Options) checkOptions(spec, stored *api.Spec) error {
	changed := Changed(spec, stored)
	if err := call.CheckWhere(changed.Where); err != nil {
		return err
	}
	if hook := changed.OnFailure; !strings.Contains(hook, " ") && shellwords.Syntax([]string{hook}) != "" {
		return call.Usagef("--on-failure %s names a program, and no shell reads it", hook).WithHint("a shell runs a line that contains a space")
	}
	if stored == nil || !keepsElements(spec, stored) || !slices.Equal(o.Fetch, cmp.Or(stored.Fetch, &api.FetchPlan{}).Paths) {
		if err := o.checkFetchMarks(); err != nil {
			return err
		}
	}
	command := o.Command
	if keepsCommand(spec, stored) && keepsElements(spec, stored) {
		command = nil
	}
	return o.checkPlaceholders(changed, command)
}

// Changed returns a copy of spec without the --on-failure command, conditions, variables and directory
// that it shares with stored. stored may be nil.
func Changed(spec, stored *api.Spec) *api.Spec {
	changed := *spec
	if stored == nil {
		return &changed
	}
	if spec.OnFailure == stored.OnFailure {
		changed.OnFailure = ""
	}
	changed.Where = slices.DeleteFunc(slices.Clone(spec.Where), func(text string) bool { return hasConditions(stored, text) })
	if !keepsElements(spec, stored) { // these decide what a placeholder means
		return &changed
	}
	changed.Env = slices.DeleteFunc(slices.Clone(spec.Env), func(kv string) bool { return slices.Contains(stored.Env, kv) })
	if spec.Cwd == stored.Cwd {
		changed.Cwd = ""
	}
	return &changed
}

// hasConditions reports whether spec has all conditions of one value of --where, in any spelling.
func hasConditions(spec *api.Spec, text string) bool {
	conditions, err := hostlist.ParseConditions([]string{text})
	isNew := func(c hostlist.Condition) bool { return !slices.Contains(spec.Where, c.String()) }
	return err == nil && !slices.ContainsFunc(conditions, isNew)
}

// keepsCommand reports whether spec runs what stored runs. stored may be nil.
func keepsCommand(spec, stored *api.Spec) bool {
	if stored == nil || !slices.Equal(spec.Argv, stored.Argv) {
		return false
	}
	if ReadsScriptFile(spec.Argv) && !reflect.DeepEqual(spec.Files, stored.Files) {
		return false
	}
	return slices.Equal(spec.Args, stored.Args)
}

// keepsElements reports whether both tasks are lists, both are arrays, or both are neither.
func keepsElements(spec, stored *api.Spec) bool {
	return (spec.Array > 0) == (stored.Array > 0) && (spec.Items == nil) == (stored.Items == nil)
}

// ReadsScriptFile reports whether argv runs a script from a sent file rather than from its own
// arguments.
func ReadsScriptFile(argv []string) bool {
	return slices.Contains(argv, api.ScriptPath) && len(argv) > 2 && !strings.HasPrefix(argv[2], api.ScriptPrefix)
}
