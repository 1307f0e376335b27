package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// runTurns submits a task that goes over the members in turns, and watches it.
func runTurns(ctx context.Context, c *call, cl *client.Client, spec api.Spec, wish <-chan struct{}) error {
	turns := turnsOf(c, spec)
	if len(turns.Check) > 0 {
		how, err := specFor(ctx, cl, turns.Check)
		if err != nil {
			return betweenTasks(ctx, err)
		}
		turns.Named = len(how.Argv) == 0
	}
	got, err := cl.SubmitTurns(ctx, turns)
	if err != nil {
		return submitFault(ctx, *spec.Task, err)
	}
	defer cancelMeanwhile(ctx, c, cl, got.Task, wish)()
	if !c.quiet && !c.isJSON() {
		fmt.Fprintf(c.stderr, "hb: task %s continues even if this command ends; hb task wait %s follows it again\n", got.Task, got.Task)
	}
	defer c.sayWhyQueued(ctx, cl, got.Task)()
	task, err := onceBegun(ctx, cl, got.Task)
	if err != nil {
		return waitFault(ctx, got.Task, err)
	}
	out := newElements(c, task)
	if !c.quiet {
		out.read(ctx, cl, out.runStep)
		if err := errors.Join(out.failed, out.printFolded()); err != nil {
			return waitFault(ctx, got.Task, err)
		}
	}
	if task, err = cl.WaitTaken(ctx, got.Task); err != nil {
		return waitFault(ctx, got.Task, err)
	}
	if c.isJSON() {
		if err := render.JSON(c.stdout, out.document(task)); err != nil {
			return err
		}
	}
	tellMissing(c, task)
	tellDrained(ctx, c, cl, task)
	return verdictOn(task, !out.short || c.isJSON())
}

// turnsOf is a task in turns as the flags have it.
func turnsOf(c *call, spec api.Spec) api.Turns {
	return api.Turns{Spec: spec, Reboot: c.Bool("reboot"), Check: strings.Fields(c.String("check"))}
}

// runStep prints what a step of a member's turn prints, and how it ended, if it began.
func (o *elements) runStep(ctx context.Context, cl *client.Client, e *element) {
	task := o.output(ctx, cl, e, true)
	o.mutex.Lock()
	defer o.mutex.Unlock()
	switch {
	case task == nil || o.c.isJSON() || task.Exit != nil && *task.Exit == 0:
	case task.Result != nil && task.Result.Error != nil:
		o.tell(e, *task.Result.Error)
	case len(task.Attempts) > 0:
		o.tell(e, task.Name+" "+task.Status+exitWords(task)) // which of the steps it was
	case task.Reason != nil && !strings.HasPrefix(*task.Reason, "not started"):
		o.tell(e, *task.Reason)
	}
}

// tellDrained names the members that a task in turns has left drained: there it stopped.
func tellDrained(ctx context.Context, c *call, cl *client.Client, task *api.Task) {
	if task.Status == "succeeded" || c.quiet {
		return
	}
	members, err := cl.Members(ctx)
	if err != nil {
		console.Report(c.stderr, err, c.quiet)
		return
	}
	for _, m := range members.Members {
		stopped := slices.ContainsFunc(task.Elements, func(e api.Element) bool {
			return orEmpty(e.Node) == m.Name && e.Status != "succeeded"
		})
		if stopped && m.Drained {
			fmt.Fprintf(c.stderr, "%s: stopped here, and left it drained; hb resume %s\n", render.Safe(m.Name), render.Safe(m.Name))
		}
	}
}
