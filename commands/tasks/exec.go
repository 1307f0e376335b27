package tasks

import (
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/text/hostlist"
)

// ExecCommand returns the command hb exec.
func ExecCommand() *cli.Command {
	const where, how = "Where it runs", "How it runs"
	return &cli.Command{
		Name:        "exec",
		Usage:       "run a command on all members now, like ssh in a loop",
		UsageText:   "hb exec [FLAGS] -- CMD...",
		Description: execHelp,
		Flags: []cli.Flag{
			taskopt.FlagWithUsage(where, "on", "run only on `NODE`, or on web[1-3],db or 'w*,!w2'"),
			taskopt.FlagWithUsage(where, "where", "run only where `TAG=VALUE`, or TAG!=VALUE"),
			taskopt.FlagWithUsage(where, "pool", "run on the workers of `POOL`, not on members"),
			taskopt.FlagWithUsage(where, "skip-down", "do not fail for machines that were not reached"),
			taskopt.FlagWithUsage(where, "parallel", "run on `N` machines at a time; stop at a failure"),
			taskopt.FlagWithUsage(where, "max-failures", "with --parallel: stop after `N` failures, or \"all\""),
			taskopt.FlagWithUsage(where, "check", "a machine has succeeded only once `COMMAND` has"),
			taskopt.FlagWithUsage(where, "exclusive", "wait until other runs with this `KEY` have ended"),
			taskopt.FlagWithUsage(where, "dry-run", "list the machines in their order, and run nothing"),
			taskopt.FlagWithUsage(how, "time-limit", "end the command after `DURATION`"),
			taskopt.FlagWithUsage(how, "user", "run as the user `NAME` instead of yourself"),
			taskopt.FlagWithUsage(how, "cwd", "run in `DIR` instead of the user's home"),
			taskopt.FlagWithUsage(how, "env", "set the variable `K=V`; K alone passes on yours"),
			taskopt.FlagWithUsage(how, "script", "run the local script `FILE` (- for stdin)"),
			taskopt.FlagWithUsage(how, "stdin", "give the command hb's standard input"),
			taskopt.FlagWithUsage(how, "send", "run in a new directory with a copy of `FILE[:NAME]`"),
			taskopt.FlagWithUsage(how, "fetch", "get `PATH[:TO]` from that directory afterwards"),
			taskopt.FlagWithUsage(how, "name", "call the run `NAME` in lists and events"),
			taskopt.FlagWithUsage(how, "fold", "print identical output only once"),
			taskopt.FlagWithUsage(how, "no-names", "print the output as it is, without machine names"),
		},
		Action: call.Action(-1, runExec),
	}
}

func runExec(c *call.Call) error {
	if len(c.Words) > 0 {
		line := call.CommandLine(c.Context) // without its flags, the command would run on all machines
		hint := "put the command after --: " + line + " -- " + render.AsCommand(c.Words)
		dashed, _ := c.App.Metadata[call.DashedKey].(string)
		switch {
		case c.IsSet("script"):
			hint = "name machines with --on, and put the script's arguments after --"
		case !c.IsSet("on") && maySelect(c, c.Words[0]):
			hint = "name machines with --on, and put the command after --: hb exec [FLAGS] --on NODE -- CMD..."
		case dashed != "":
			hint = "put the command after --: " + dashed
		case len(c.Rest) > 0 && c.IsSet("on"):
			hint = "put the whole command after --; to name several machines, give --on a list like web1,web2"
		case len(c.Words)+len(c.Rest) > 1 && !c.IsSet("on"):
			hint = "name machines with --on, and put the command after --: " + line + " --on NODE -- CMD..."
		}
		return call.Usagef("hb exec takes no argument before --: %.80q", c.Words[0]).WithHint("%s", hint)
	}
	return submitWith(c, &taskopt.Options{Spec: api.Spec{Exec: true, All: true}, Wait: true})
}

// maySelect reports whether a word could be meant to select machines, as the first argument of ssh does.
func maySelect(c *call.Call, word string) bool {
	word, _, _ = strings.Cut(word, " ")
	if hostlist.IsList(word) || strings.ContainsAny(word, "@=") {
		return true
	}
	cl, err := c.Client()
	if err != nil {
		return true
	}
	list, err := call.Ask(c, cl.Members)
	if err != nil {
		return true
	}
	host, _, _ := strings.Cut(word, ".")
	return slices.ContainsFunc(list.All(), func(m api.Member) bool {
		labels := slices.AppendSeq([]string{m.Name, m.ID, m.Pool}, maps.Values(m.Tags))
		return slices.Contains(labels, word) || core.Nearest(host, []string{m.Name}) != ""
	})
}
