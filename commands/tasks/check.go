package tasks

import (
	"strings"

	"hb/commands/call"
	"hb/commands/tasks/follow"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/shellwords"
)

// setCheck reads the --check of a rolling run: a defined task and its arguments, or else a line
// as for hb lock --check.
func setCheck(c *call.Call, cl *client.Client, turns *api.Turns, line string) error {
	if turns.Check = strings.Fields(line); len(turns.Check) == 0 {
		return nil
	}
	ctx, cancel := c.WaitContext()
	defer cancel()
	defined, err := cl.Defined(ctx)
	if err != nil && !c.Bool("dry-run") && !c.Bool("explain") {
		return follow.IdleError(ctx, err)
	} else if err != nil {
		return err
	}
	switch turns.Named = defined.Has(turns.Check[0]); {
	case turns.Named || !shellwords.NeedsShell(turns.Check):
		c.WarnOfShellSyntax("check", turns.Check, !turns.Named)
	case len(defined.Free) == 0:
		return core.Faultf(core.CodeTaskLost, "--check needs a shell, and no member may run one").
			WithHint("define the check under [tasks.NAME] in hb.toml, or set allow_exec = true under [node]")
	default:
		turns.Check = shellwords.CheckArgv(line)
	}
	return nil
}
