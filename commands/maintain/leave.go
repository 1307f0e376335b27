package maintain

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/doctor"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/shellwords"
)

// LeaveCommand returns the command hb leave.
func LeaveCommand() *cli.Command {
	return &cli.Command{
		Name:  "leave",
		Usage: "remove this node from its cluster for good",
		Description: `Removes this node from its cluster. The node first waits for its tasks to end.
If it is a voter or the leader, it hands that role to another member. Then it
announces that it is leaving, and stops. hb moves the node's files to a
subdirectory of the data directory, such as aside-1. If ^C or --timeout ends hb
leave before the node has announced that it is leaving, the node stays a member.

Before the node leaves, it hands over the output and the --fetch files of its
tasks, and the copies that it keeps for other machines. hb logs and hb fetch then
read them from other members, until the tasks expire. Files that --fetch did not
name stay behind. On a member, hb leave names the tasks that have such files. If
you need those files, fetch them before you run hb leave.

If the node has the only copy of a result and no member takes it, hb leave names
the tasks and exits with status 1, and the node stays. The same happens while
another member still runs hb 0.12, and so could not read the copies. With
--force, the node tries for ten seconds and then leaves, and hb names the tasks
whose results are lost. If a command such as hb run is still reading results
from the node, the node waits for that command. The node also stays if it has
the only copy of the input lines of an --each task, or of a file that was sent
with a schedule or with a task that has not succeeded, and no member takes it.

If a task runs hb leave, the command returns once the other tasks have ended and
the node has handed over its roles. The node leaves when that task has ended,
too, or when the task stops the node. The task's own results get at most one try
at a hand-over. So with --replicate or --fetch, it needs --force.

The last voter can leave only if another member can take its vote. To dissolve
the whole cluster, stop the last voter's node and move its data directory away.

If systemd runs the node as hb.service and you are root, hb leave also disables
that unit. This keeps the next boot from starting a node that has no cluster. If
the machine joins again later, hb enables the unit again.

hb leave asks for confirmation on a terminal; elsewhere it needs --yes.

Examples:

    hb leave --yes`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "force", Usage: "leave even with the only copy of some results"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"},
		},
		Action: call.PlainAction(-1, runLeave),
	}
}

func runLeave(c *call.Call) error {
	host, err := c.Via()
	if err != nil {
		return err
	}
	if host != "" {
		if err := c.WithNode(c.TakeName); err != nil {
			return err
		}
	}
	if len(c.Words) > 0 {
		return call.Usagef("hb leave removes the node of this machine, and takes no argument: %.80q", c.Words[0]).
			WithHint("run it on that machine; if that is dead: hb forget %s", shellwords.Quote(c.Words[0]))
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if err := c.Confirm("This node will leave its cluster for good."); err != nil {
		return err
	}
	ours := host == "" && isSystemdNode(c)
	// It waits for the node's tasks, however long they take.
	ctx, cancel := c.WaitContext()
	defer cancel()
	departure, err := cl.LeaveWith(ctx, api.LeaveBody{Force: c.Bool("force")})
	warnOfResults(c, departure, "the results of %s are lost to the cluster")
	listLost(c.Stderr, departure)
	noteOtherFiles(c.Stderr, departure)
	switch {
	case errors.Is(err, client.ErrTimeout):
		return core.Faultf(core.CodeTimeout, "gave up waiting: this node stays a member, unless the cluster already knows that it leaves").WithHint("hb members shows whether it does")
	case err != nil || !ours:
		return err
	}
	said := "disabled " + call.Unit + ": the next boot would start a node without a cluster"
	if out, err := exec.Command("systemctl", "disable", call.Unit).CombinedOutput(); err != nil {
		said = fmt.Sprintf("hb: the node has left, but the next boot will start it: systemctl disable %s: %v: %s", call.Unit, err, strings.TrimSpace(string(out)))
	}
	if !c.Quiet {
		fmt.Fprintln(c.Stderr, said)
	}
	return nil
}

// isSystemdNode reports whether systemd runs the node behind the socket, and this user may control
// that unit.
func isSystemdNode(c *call.Call) bool {
	if !call.HasUnit() {
		return false
	}
	out, err := exec.Command("systemctl", "show", "--property=MainPID", "--value", call.Unit).Output()
	if err != nil {
		return false
	}
	sockets, err := c.Sockets()
	if err != nil {
		return false
	}
	main, err := strconv.Atoi(strings.TrimSpace(string(out)))
	return err == nil && main > 0 && main == doctor.ProcessAt(sockets)
}
