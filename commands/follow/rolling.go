package follow

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// noteDrained names the members at which a rolling run has stopped.
func noteDrained(ctx context.Context, c *console.Console, cl *client.Client, task *api.Task) {
	if task.Status == "succeeded" || c.Quiet {
		return
	}
	members, err := cl.Members(ctx)
	if err != nil {
		console.Report(c.Stderr, err, c.Quiet)
		return
	}
	for _, m := range members.Members {
		stopped := slices.ContainsFunc(task.Elements, func(e api.Element) bool {
			return render.Text(e.Node) == m.Name && e.Status != "succeeded"
		})
		if stopped && m.Drained {
			fmt.Fprintf(c.Stderr, "%s: stopped here, and left it drained; hb resume %s\n", render.Safe(m.Name), render.Safe(m.Name))
		}
	}
}

// rollingOrder returns the members in the order of their turns, the leader last, and those
// that cannot take part.
func rollingOrder(ctx context.Context, cl *client.Client, spec api.Spec) (names, missing []string, err error) {
	explanation, err := cl.Explain(ctx, spec)
	if err != nil {
		return nil, nil, err
	}
	leader, err := cl.Leader(ctx, false)
	if err != nil {
		return nil, nil, err
	}
	for _, candidate := range explanation.Candidates {
		why := render.Text(candidate.Why)
		switch client.Classify(why) {
		case client.ReasonNotSelected:
		case client.ReasonUnreachable:
			missing = append(missing, fmt.Sprintf("%s (%s)", render.Safe(candidate.Node), why))
		default:
			names = append(names, candidate.Node)
		}
	}
	last := render.Text(leader.Name)
	slices.SortFunc(names, func(a, b string) int {
		if (a == last) != (b == last) {
			if a == last {
				return 1
			}
			return -1
		}
		return strings.Compare(a, b)
	})
	return names, missing, nil
}

// specFor returns a spec for the task that members define under the first word, or else for
// words as a command.
func specFor(ctx context.Context, cl *client.Client, words []string) (api.Spec, error) {
	list, err := cl.Defined(ctx)
	if err != nil {
		return api.Spec{}, err
	}
	if list.Has(words[0]) {
		return api.Spec{Name: words[0], Args: words[1:]}, nil
	}
	return api.Spec{Argv: words}, nil
}

// runRolling runs the job on one member after another, each drained before and checked after.
// The cluster does that itself, unless it has members of hb 0.1.
func (r *run) runRolling(ctx context.Context) error {
	status, err := r.client.Status(ctx)
	turns := *r.Turns
	turns.Spec = r.job.Spec
	switch spec := turns.Spec; {
	case err != nil:
		return idleError(ctx, err)
	case status.Features.Cluster >= int(core.FeaturesTurns):
	case turns.Reboot || spec.Parallel > 1 || spec.At != nil || len(spec.After)+len(spec.AfterEnded) > 0:
		return core.Faultf(core.CodeTaskLost, "with --drain --reboot, --parallel, --at and --after need the same hb on all members: %s have an older one", strings.Join(status.Features.HeldBackBy, ", "))
	default:
		return r.rollFromHere(ctx, spec)
	}
	if len(turns.Check) > 0 {
		check, err := specFor(ctx, r.client, turns.Check)
		if err != nil {
			return idleError(ctx, err)
		}
		turns.Named = len(check.Argv) == 0
	}
	made, err := r.client.SubmitTurns(ctx, turns)
	if err != nil {
		return submitError(ctx, *turns.Spec.Task, err)
	}
	if !r.console.IsJSON() {
		r.console.Notef("hb: task %s continues even if this command ends; hb task wait %[1]s follows it again", made.Task)
	}
	return r.follow(ctx, r.client.Handle(made, turns.Spec))
}

// rollFromHere submits a task for each member in turn. It stops at the first that fails, or
// at ^C, and leaves that member drained.
func (r *run) rollFromHere(ctx context.Context, spec api.Spec) error {
	spec.All, spec.Parallel = false, 0
	names, missing, err := rollingOrder(ctx, r.client, spec)
	if err != nil {
		return idleError(ctx, err)
	}
	for _, name := range names {
		if err := r.checkInterrupt(name); err != nil {
			return err
		}
		if err := r.takeTurn(ctx, spec, name); err != nil {
			r.console.Notef("%s: stopped here, and left it drained; hb resume %[1]s", render.Safe(name))
			return err
		}
	}
	for _, line := range missing {
		r.console.Notef("not reached: %s", render.Safe(line))
	}
	if len(missing) > 0 && !spec.SkipDown {
		return console.Exit(1)
	}
	return nil
}

// takeTurn drains a member, runs the task and the check on it, and resumes it.
func (r *run) takeTurn(ctx context.Context, spec api.Spec, name string) error {
	between, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go cancelOn(between, r.interrupt, func() { stop(detached{sig: syscall.SIGINT}) })
	if err := r.client.Drain(between, name, true, -1); err != nil {
		return idleError(between, err)
	}
	if err := r.runOn(ctx, spec, name); err != nil {
		return err
	}
	if len(r.Turns.Check) > 0 {
		check, err := specFor(between, r.client, r.Turns.Check)
		if err != nil {
			return idleError(between, err)
		}
		check.TimeLimit = spec.TimeLimit
		if err := r.runOn(ctx, check, name); err != nil {
			return err
		}
	}
	if err := r.client.Resume(ctx, name); err != nil {
		return idleError(ctx, err)
	}
	return nil
}

// runOn runs a task on one member. It returns an error unless the task succeeds.
func (r *run) runOn(ctx context.Context, spec api.Spec, name string) error {
	if err := r.checkInterrupt(name); err != nil {
		return err
	}
	spec.Task, spec.On = new(api.MintTask().String()), name
	made, err := r.client.SubmitSpec(ctx, spec)
	if err != nil {
		return submitError(ctx, *spec.Task, err)
	}
	defer cancelOnInterrupt(ctx, r.console, r.client, made.Task, r.interrupt)()
	p := &elementPrinter{c: r.console, fold: r.Fold, all: map[uint32]*element{0: {label: name}}}
	end, err := r.print(ctx, r.client.Handle(made, spec), p)
	if err == nil {
		p.ended(p.all[0], end)
		err = p.summarize(end.Task)
	}
	switch {
	case err != nil:
		return waitError(ctx, made.Task, err)
	case end.Task.Exit == nil:
		return core.Faultf(core.CodeTaskLost, "%s: task %s is %s", name, made.Task, end.Task.Status)
	}
	return exitErrorWithOutput(end.Task, !end.Incomplete || r.console.IsJSON())
}

// checkInterrupt returns an error after ^C.
func (r *run) checkInterrupt(name string) error {
	select {
	case <-r.interrupt:
		return core.Faultf(130, "stopped by a signal before it ran on %s", name)
	default:
		return nil
	}
}
