package tasks

import (
	"strings"

	"hb/commands/call"
	"hb/commands/tasks/follow"
	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger"
	"hb/core/text/shellwords"
)

// readCheck reads the --check of a task for all machines: a defined task and its arguments, or else a line
// as for hb lock --check. It returns nil for an empty line.
func readCheck(c *call.Call, cl *client.Client, line string) (*api.Check, error) {
	check := &api.Check{Argv: strings.Fields(line)}
	if len(check.Argv) == 0 {
		return nil, nil
	}
	ctx, cancel := c.WaitContext()
	defer cancel()
	defined, err := cl.Defined(ctx)
	if err != nil && !c.Bool("dry-run") && !c.Bool("explain") {
		return nil, follow.IdleError(ctx, err)
	} else if err != nil {
		return nil, err
	}
	switch check.Named = defined.Has(check.Argv[0]); {
	case check.Named || !shellwords.NeedsShell(check.Argv):
		c.WarnOfShellSyntax("check", check.Argv, !check.Named)
	case len(defined.Free) == 0:
		return nil, core.Faultf(core.CodeTaskLost, "--check needs a shell, and no member may run one").
			WithHint("define the check under [tasks.NAME] in hb.toml, or set allow_exec = true under [node]")
	default:
		check.Argv = shellwords.CheckArgv(line)
	}
	return check, nil
}

// addTurns adds --drain and --check to a job. It refuses the options of a rollout that the cluster lacks so far.
func addTurns(c *call.Call, cl *client.Client, job *client.Job, o *taskopt.Options) error {
	if o.Exec && o.Exclusive != "" && !hasRollouts(c, cl) {
		return follow.OwnFailure(ledger.NotYetForRollouts("--exclusive for hb exec"))
	}
	check, err := readCheck(c, cl, o.CheckLine)
	if err != nil {
		return err
	}
	if check != nil && !check.Named {
		check.Dir = o.Cwd
		if job.OwnDirectory {
			check.Dir = ledger.OwnDirectory
		}
	}
	if o.Drain {
		o.Follow.Turns = &api.Turns{Reboot: o.Reboot}
	}
	isNew := check != nil && (!o.Drain || job.OwnDirectory) // hb 0.12 takes no check in a spec
	switch {
	case isNew && hasRollouts(c, cl):
		job.Spec.Check = check
	case check != nil && o.Drain:
		o.Follow.Turns.Check, o.Follow.Turns.Named = check.Argv, check.Named
	case check != nil:
		return follow.OwnFailure(ledger.NotYetForRollouts("--check without --drain"))
	}
	if o.Drain {
		o.Follow.Turns.Spec = job.Spec
	}
	return nil
}

// hasRollouts reports whether the cluster has reached core.FeaturesRollouts. If the node does not answer, it
// reports true, and the next request fails with the cause.
func hasRollouts(c *call.Call, cl *client.Client) bool {
	status, err := call.Ask(c, cl.Status)
	return err != nil || status.Features.Cluster >= int(core.FeaturesRollouts)
}
