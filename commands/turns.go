package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hb/commands/render"
	"hb/core/control"
)

// runTurns submits a task that goes over the members in turns, and watches it.
func runTurns(ctx context.Context, c *call, client *control.Client, spec control.Spec, wish <-chan struct{}) error {
	turns := turnsOf(c, spec)
	if len(turns.Check) > 0 {
		how, err := specFor(ctx, client, turns.Check)
		if err != nil {
			return betweenTasks(ctx, err)
		}
		turns.Named = len(how.Argv) == 0
	}
	got, err := client.SubmitTurns(ctx, turns)
	if err != nil {
		return submitFault(ctx, *spec.Task, err)
	}
	defer cancelMeanwhile(ctx, c, client, got.Task, wish)()
	if !c.quiet && !c.isJSON() {
		fmt.Fprintf(c.stderr, "hb: task %s continues even if this command ends; hb task wait %s follows it again\n", got.Task, got.Task)
	}
	defer c.sayWhyQueued(ctx, client, got.Task)()
	task, err := onceBegun(ctx, client, got.Task)
	if err != nil {
		return waitFault(ctx, got.Task, err)
	}
	out := newElements(c, task)
	if !c.quiet {
		out.read(ctx, client, out.runStep)
		if err := errors.Join(out.failed, out.printFolded()); err != nil {
			return waitFault(ctx, got.Task, err)
		}
	}
	if task, err = client.WaitTaken(ctx, got.Task); err != nil {
		return waitFault(ctx, got.Task, err)
	}
	if c.isJSON() {
		if err := render.JSON(c.stdout, out.document(task)); err != nil {
			return err
		}
	}
	tellMissing(c, task)
	tellDrained(ctx, c, client, task)
	return verdictOn(task, !out.short || c.isJSON())
}

// turnsOf is a task in turns as the flags have it.
func turnsOf(c *call, spec control.Spec) control.Turns {
	return control.Turns{Spec: spec, Reboot: c.Bool("reboot"), Check: strings.Fields(c.String("check"))}
}

// runStep prints what a step of a member's turn prints, and how it ended, if it began.
func (o *elements) runStep(ctx context.Context, client *control.Client, e *element) {
	task := o.output(ctx, client, e, true)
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
func tellDrained(ctx context.Context, c *call, client *control.Client, task *control.Task) {
	if task.Status == "succeeded" || c.quiet {
		return
	}
	members, err := client.Members(ctx)
	if err != nil {
		report(c.stderr, err, c.quiet)
		return
	}
	for _, m := range members.Members {
		stopped := slices.ContainsFunc(task.Elements, func(e control.Element) bool {
			return orEmpty(e.Node) == m.Name && e.Status != "succeeded"
		})
		if stopped && m.Drained {
			fmt.Fprintf(c.stderr, "%s: stopped here, and left it drained; hb resume %s\n", render.Safe(m.Name), render.Safe(m.Name))
		}
	}
}
