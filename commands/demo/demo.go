package demo

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
)

// stepTimeout limits each wait of the demo.
const stepTimeout = 3 * time.Minute

// Command returns the command hb demo.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "demo",
		Usage: "try a cluster of three nodes on this machine",
		Description: `Starts three nodes on this machine, and explains each step as it goes. The demo
lists the members and the leader, and starts some tasks. While they run, it
kills the leader with SIGKILL. It then shows that there is a new leader, and
that every task has finished. At the end, or after ^C, it stops the nodes and
removes their temporary directory.

The exit code is 0 only if every step has worked as described.

Examples:

    hb demo --yes`,
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "nodes", Value: 3, Usage: "start `N` nodes, 3 to 15 (default: 3)"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not pause between the steps"},
			&cli.BoolFlag{Name: "keep", Usage: "leave the nodes running, and print how to use and end them"},
		},
		Action: call.PlainAction(0, runDemo),
	}
}

func runDemo(c *call.Call) error {
	n := c.Int("nodes")
	if n < 3 || n > 15 {
		return call.Usagef("--nodes %d: from 3, of which one can be lost, to 15", n)
	}
	ctx, stop := signal.NotifyContext(c.Context.Context, console.NotIgnored(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)...)
	defer stop()
	d, err := newDemo(ctx, c)
	if err != nil {
		return err
	}
	err = d.run(n)
	interrupted := ctx.Err() != nil
	if err != nil && !interrupted {
		d.showLogs()
	}
	if c.Bool("keep") && err == nil {
		d.printKeepHelp()
		return nil
	}
	if left := d.cleanUp(); left != nil && err == nil {
		err = left
	}
	switch {
	case interrupted:
		return core.Faultf(130, "the demo was interrupted; its nodes are stopped and their files removed")
	case err != nil:
		return err
	}
	d.say("\nEvery step worked. The nodes are stopped and their files removed.")
	return nil
}

// run runs the steps of the demo. Each step verifies what it claims.
func (d *demo) run(n int) error {
	d.say("This demo runs %d nodes on this machine, in %s.", n, d.dir)
	acts := []func() error{
		func() error { return d.startNodes(n) },
		func() error { return d.showCluster(n) },
		d.spread,
		d.killLeader,
		d.finish,
	}
	for i, act := range acts {
		if i > 0 {
			d.pause()
		}
		if err := act(); err != nil {
			return err
		}
	}
	return nil
}

// startNodes starts the first node, and has the others join it.
func (d *demo) startNodes(n int) error {
	d.step("The first node creates a cluster.")
	if err := d.startNode("a"); err != nil {
		return err
	}
	d.use("a")
	if err := d.hb("wait", "ready"); err != nil {
		return err
	}
	members, err := d.client.Members(d.ctx)
	if err != nil {
		return err
	}
	if len(members.Members) != 1 || members.Members[0].Address == nil {
		return demoFault("the first node sees %d members, not itself alone", len(members.Members))
	}
	d.step("The others join through any one member, and learn of the rest from it.")
	for i := 1; i < n; i++ {
		if err := d.startNode(string(rune('a'+i)), "--seed", *members.Members[0].Address); err != nil {
			return err
		}
	}
	return d.hb("wait", fmt.Sprintf("members=%d", n), "voters=3")
}

// showCluster prints the members and the leader.
func (d *demo) showCluster(n int) error {
	d.step("Every member knows all the others. A majority confirms who leads.")
	if err := errors.Join(d.hb("members"), d.hb("leader")); err != nil {
		return err
	}
	members, err := d.client.Members(d.ctx)
	if err != nil {
		return err
	}
	alive := 0
	for _, m := range members.Members {
		if m.Status == "alive" {
			alive++
		}
	}
	if alive != n {
		return demoFault("%d of %d members are alive", alive, n)
	}
	return nil
}

// spread runs tasks, which must use more than one member.
func (d *demo) spread() error {
	d.step("A command runs on the member that should finish it first.")
	if err := d.hb("run", "--name", "hello", "--", "sh", "-c", "echo hello from $HB_NODE"); err != nil {
		return err
	}
	d.step("Nine tasks at once are spread over the members.")
	ids, err := d.submit(9, "sleep", "1")
	if err != nil {
		return err
	}
	if err := d.waitFor(ids); err != nil {
		return err
	}
	if err := d.hb("task", "list", "--name", "sleep"); err != nil {
		return err
	}
	rows, err := d.rows(ids)
	if err != nil {
		return err
	}
	var where []string
	for _, r := range rows {
		where = append(where, render.Text(r.Node))
	}
	slices.Sort(where)
	if where = slices.Compact(where); len(where) < 2 {
		return demoFault("the tasks all ran on %s", strings.Join(where, ", "))
	}
	d.say("They ran on the nodes %s.", strings.Join(where, ", "))
	return nil
}

// killLeader kills the leader while tasks run.
func (d *demo) killLeader() error {
	leader, err := d.client.Leader(d.ctx, false)
	if err != nil {
		return err
	}
	old := render.Text(leader.Name)
	d.step("Twelve more tasks. While they run, the leader (%s) is killed.", old)
	if err := d.occupyLeader(old); err != nil {
		return err
	}
	if err := d.kill(old); err != nil {
		return err
	}
	killed := time.Now()
	if err := d.hb("leader", "--wait"); err != nil {
		return err
	}
	took := time.Since(killed)
	if leader, err = d.client.Leader(d.ctx, false); err != nil {
		return err
	}
	if render.Text(leader.Name) == old || !leader.Confirmed {
		return demoFault("the leader is still %s", old)
	}
	d.say("Node %s leads, %v after the kill.", render.Text(leader.Name), took.Round(10*time.Millisecond))
	return nil
}

// slowMemberPause exceeds the minute for which the leader avoids a member that was slow.
const slowMemberPause = 90 * time.Second

// occupyLeader submits tasks until the leader runs one. A busy leader may get none at first.
func (d *demo) occupyLeader(leader string) error {
	for begun := time.Now(); time.Since(begun) < slowMemberPause; {
		ids, err := d.submit(12, "sh", "-c", fmt.Sprintf("sleep %d; echo done on $HB_NODE", d.taskSeconds()))
		if err != nil {
			return err
		}
		d.ids = append(d.ids, ids...)
		if busy, err := d.waitUntilBusy(leader, ids); busy || err != nil {
			return err
		}
		d.say("All have ended, and none ran on %s: twelve more.", leader)
	}
	return demoFault("no task was given to %s", leader)
}

// waitUntilBusy waits until the leader runs one of the tasks, so that killing it interrupts work.
// It returns false if all tasks end first.
func (d *demo) waitUntilBusy(leader string, ids []string) (bool, error) {
	ctx, cancel := context.WithTimeout(d.ctx, stepTimeout)
	defer cancel()
	for {
		rows, err := d.rows(ids)
		if err != nil {
			return false, err
		}
		open, there := 0, 0
		for _, r := range rows {
			if r.Ended == nil {
				open++
				if render.Text(r.Node) == leader {
					there++
				}
			}
		}
		switch {
		case open == 0:
			return false, nil
		case there > 0:
			d.say("%d of them have not ended, and some run on node %s.", open, leader)
			return true, nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return false, demoFault("no task was given to %s", leader)
		}
	}
}

// finish shows that the kill cost no task.
func (d *demo) finish() error {
	d.step("No task is lost: those of the killed member run again on others.")
	if err := d.waitFor(d.ids); err != nil {
		return err
	}
	if err := d.hb("task", "list", "--name", "sh"); err != nil {
		return err
	}
	again := 0
	for _, id := range d.ids {
		task, err := d.client.Task(d.ctx, id)
		if err != nil {
			return err
		}
		if task.Status != "succeeded" || task.Result == nil || !strings.HasPrefix(task.Result.StdoutTail, "done on ") {
			return demoFault("task %s is %s, with the output %q", id, task.Status, tail(task))
		}
		if len(task.Attempts) > 1 {
			again++
		}
	}
	d.say("All %d succeeded; %d of them needed a second attempt.", len(d.ids), again)
	d.step("The others know which member is dead, and why.")
	return d.hb("members")
}

func tail(t *api.Task) string {
	if t.Result == nil {
		return ""
	}
	return t.Result.StdoutTail
}

// demoFault returns the error for a claim of the demo that turned out false.
func demoFault(format string, args ...any) error {
	return core.Faultf(core.CodeNo, "the demo failed: "+format, args...)
}
