package maintain

import (
	"errors"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/locks"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/shellwords"
)

// DrainCommand returns the command hb drain.
func DrainCommand() *cli.Command {
	return &cli.Command{
		Name:      "drain",
		Usage:     "give a member no new tasks, and wait until its tasks have ended",
		ArgsUsage: "[NODE]",
		Description: `Stops giving new tasks to the member NODE, and waits until its running tasks
have ended. Without NODE, it drains this node. If you drain the leader, another
member becomes leader. A member stays drained until you run hb resume, even
across a restart.

You can still send a task to a drained member with --on NODE. But tasks for
several machines (--all, or --on web1,web2) skip the drained member, and hb
tells you so.

With --kill-after, hb waits only for DURATION, and then ends the remaining
tasks. These tasks run again on another member. A task with --once is cancelled
instead. Once hb has ended tasks in this way, the member refuses even tasks with
--on NODE, until you run hb resume.

If a task runs hb drain on its own machine, hb waits only for the other tasks.
If those outlast --kill-after, hb ends the calling task with them.

hb exec reaches a drained member, too. --kill-after does not end its commands;
hb drain only stops waiting for them.

If somebody is fetching files from the member, hb drain waits for that, too, for
up to ten minutes. ^C ends the waiting, but the member stays drained.

Last, hb drain hands over the results of which the machine has the only copy.
These are results of workers, and of tasks with --replicate. If no other member
takes them, hb drain names the tasks and exits with status 1, and the machine
stays drained. With --force, hb drain tries for ten seconds, and then only
warns. It also only warns if the cluster has no other member. With --no-wait, it
does not look at results. hb drain also waits while the member copies the files
of an hb run to another member.

Examples:

    hb drain web2 --kill-after 10m`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "no-wait", Usage: "return once the member gets no new tasks"},
			&cli.BoolFlag{Name: "force", Usage: "succeed even if the machine keeps the only copy of some results"},
			&cli.DurationFlag{Name: "kill-after", Usage: "end the tasks that still run there after `DURATION`"},
		},
		Action: call.PlainAction(1, runDrain),
	}
}

func runDrain(c *call.Call) error {
	if err := c.RequireName(); err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	body := api.DrainBody{Node: c.MemberArg(), Wait: !c.Bool("no-wait"), Force: c.Bool("force")}
	if c.IsSet("kill-after") {
		kill := c.Duration("kill-after")
		body.KillAfter = new(kill.Seconds())
		if kill < 0 {
			return call.Usagef("--kill-after %v: must be positive, like 30s", core.FormatDuration(kill))
		}
		if c.Bool("no-wait") {
			return call.Usagef("--kill-after and --no-wait exclude each other: only hb drain that waits can end the tasks")
		}
	}
	ctx, cancel := c.WaitContext()
	defer cancel()
	delay := call.LongWait // without a terminal the line ends up in a journal or a mail
	if c.IsTerminal() {
		delay = call.NoticeDelay
	}
	long := time.AfterFunc(delay, func() {
		if !c.Bool("no-wait") {
			c.Console().Tipf("hb: waiting for the tasks that run there, and for their results\nhint: hb tasks --status running lists them")
			c.Console().Tipf("hint: to end one that would run for ever, such as a tail -f of hb exec: hb task cancel ID")
		}
	})
	defer long.Stop()
	departure, err := cl.DrainWith(ctx, body)
	if errors.Is(err, client.ErrTimeout) && !c.Bool("no-wait") {
		return core.Faultf(core.CodeTimeout, "gave up waiting; the tasks there continue, and the member gets no new ones if the order is in the log already").
			WithHint("%s waits again; %s gives the member new tasks again",
				strings.TrimSpace("hb drain "+shellwords.Join(c.Words...)), strings.TrimSpace("hb resume "+shellwords.Join(c.Words...)))
	}
	if err == nil {
		warnOfResults(c, departure, "no other member has the results of %s")
		locks.NoteLocksOn(c, cl, c.MemberArg())
	}
	return err
}
