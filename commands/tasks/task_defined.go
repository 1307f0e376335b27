package tasks

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/text/hostlist"
)

// definedCommand is a subcommand of tasks.
func definedCommand() *cli.Command {
	return &cli.Command{
		Name: "defined", Usage: "list the tasks that can be run by name, and where", Action: call.PlainAction(0, runTaskDefined),
		Description: `Lists the named tasks, which members define in hb.toml under [tasks.NAME]. To
run one, type hb run NAME. If members have different definitions for the same
name, hb prints one line for each definition, with its checksum and the members
that have it.

On stderr hb lists the members that accept arbitrary commands (allow_exec). If a
member cannot run one of its own named tasks, hb says so there too, and gives
the reason. The usual reason is that the task's user does not exist on that
member.

Examples:

    hb task defined`,
	}
}

func runTaskDefined(c *call.Call) error {
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	list, err := cl.Defined(ctx)
	if err != nil {
		return err
	}
	t := &render.Table{Header: []string{"NAME", "ARGS", "ONCE", "DIGEST", "MEMBERS"}, Shrink: []string{"MEMBERS"}, Drop: []string{"ONCE", "ARGS"}}
	var records []any
	for _, d := range list.Tasks {
		digest := d.Digest
		if d.Differs {
			digest += " differs"
		}
		members := strings.Join(d.Members, " ")
		if c.Console().Crowded(len(d.Members)) {
			members = fmt.Sprintf("%d: %s", len(d.Members), hostlist.Fold(d.Members))
		}
		t.Rows = append(t.Rows, []string{d.Name, yesOrNo(d.Args), yesOrNo(d.Once), digest, members})
		records = append(records, render.Record("hb.definition/1", d))
	}
	if err := c.Print(list, records, t); err != nil || c.Format != "table" || c.Quiet {
		return err
	}
	if len(list.Free) > 0 {
		fmt.Fprintf(c.Stderr, "any command: %s\n", render.Safe(strings.Join(list.Free, " ")))
	}
	for _, u := range list.Unable {
		fmt.Fprintln(c.Stderr, render.Safe(u.Text()))
	}
	return nil
}

func yesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
