package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// This file says where a rollout stands. A rollout is a task for all machines that takes turns, has a check, or
// excludes another run of hb exec.

func isRollout(t *api.Task) bool {
	return t.All && (t.Parallel > 0 || t.Check != nil || t.Exec && t.Exclusive != nil)
}

// The states of a machine in a rollout.
const (
	done      = "done"      // all its steps have succeeded
	failed    = "failed"    // its command has started, and some step has not succeeded
	untouched = "untouched" // its command has not started, and never will
	unknown   = "unknown"   // a step may still run or start, or its result is lost
)

// machineStates returns the state of each machine of a task for all machines, by name.
func machineStates(task *api.Task) map[string]string {
	steps := map[string][]api.Element{}
	for _, e := range task.Elements {
		name := Label(task, &e)
		steps[name] = append(steps[name], e)
	}
	states := map[string]string{}
	for _, m := range task.Missing {
		states[m.Node] = untouched
	}
	for name, turn := range steps { // in any order
		switch {
		case slices.ContainsFunc(turn, func(e api.Element) bool { return !api.IsFinal(e.Status) || e.Status == api.Unknown }):
			states[name] = unknown
		case turn[0].Unstarted:
			states[name] = untouched
		case slices.ContainsFunc(turn, func(e api.Element) bool { return e.Status != api.Succeeded }):
			states[name] = failed
		default:
			states[name] = done
		}
	}
	return states
}

// withUnstarted returns the record of a task in which each cancelled element says whether it has started. A node of
// the last release says that only in the element's own record.
func withUnstarted(cl *client.Client, task *api.Task) *api.Task {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	record := *task
	record.Elements = slices.Clone(task.Elements)
	for i, e := range record.Elements {
		if e.Status != api.Cancelled || e.Unstarted {
			continue
		}
		if own, err := cl.Task(ctx, fmt.Sprintf("%s.%d", task.ID, e.N)); err == nil {
			record.Elements[i].Unstarted = isUnstarted(own)
		}
	}
	return &record
}

// isUnstarted reports whether the machine of an element has given back all attempts that it has got.
func isUnstarted(t *api.Task) bool {
	return !slices.ContainsFunc(t.Attempts, func(a api.Attempt) bool { return a.GivenBack == "" })
}

// noteMachines lists the machines of a rollout by their states, in the form of --on.
func noteMachines(c *console.Console, cl *client.Client, task *api.Task) {
	if c.Quiet {
		return
	}
	names := map[string][]string{}
	for name, state := range machineStates(withUnstarted(cl, task)) { // Fold sorts them
		names[state] = append(names[state], name)
	}
	for _, state := range []string{done, failed, untouched, unknown} {
		if len(names[state]) > 0 {
			c.Notef("%s: %s", state, render.Safe(hostlist.Fold(names[state])))
		}
	}
}

// noteRollout lists the machines of a rollout that has not succeeded. It is silent if a signal has left a task of
// hb run running.
func (r *run) noteRollout(ctx context.Context) {
	t := r.record
	if t == nil || !isRollout(t) || t.Status == api.Succeeded {
		return
	}
	if api.IsFinal(t.Status) || r.isExec() || errors.Is(ctx.Err(), context.DeadlineExceeded) {
		noteMachines(r.console, r.client, t)
	}
}

// track keeps r.record up to date, so that hb knows the state of the machines even if its node stops answering.
func (r *run) track(ctx context.Context, e client.TaskEvent) {
	switch {
	case e.Kind == client.Started:
		record := *e.Task
		record.Elements = slices.Clone(record.Elements)
		r.record = &record
		r.noteEarlierRuns(ctx)
	case e.Kind == client.Ended:
		r.record = e.Task
		r.hasEnded = api.IsFinal(e.Task.Status)
	case e.Kind == client.ElementEnded && r.element(e.Element) != nil && e.Task != nil:
		known := r.element(e.Element)
		known.Status = e.Task.Status
		known.Unstarted = isUnstarted(e.Task)
	}
}

// element returns element n in r.record, or nil.
func (r *run) element(n uint32) *api.Element {
	if r.record == nil || n == 0 || int(n) > len(r.record.Elements) {
		return nil
	}
	return &r.record.Elements[n-1]
}

func isCheck(e *api.Element) bool { return e != nil && e.Step != nil && *e.Step == "check" }

// isQuietCheck reports whether element n is a check of which hb prints only the last try, and only if that fails.
func (r *run) isQuietCheck(n uint32) bool {
	return r.job != nil && r.Turns == nil && isCheck(r.element(n))
}

// noteEarlierRuns says where the commands of cancelled runs with the same exclusive key may still run.
func (r *run) noteEarlierRuns(ctx context.Context) {
	if !r.isExec() || r.record.Exclusive == nil || len(r.record.Missing) == 0 || r.console.Quiet {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	page, err := r.client.TaskPage(ctx, client.TaskQuery{Status: []string{api.Cancelling}})
	if err != nil {
		return
	}
	for _, row := range page.Tasks {
		t, err := r.client.Task(ctx, row.ID)
		if err != nil || !t.Exec || render.Text(t.Exclusive) != *r.record.Exclusive {
			continue
		}
		for _, sentence := range SilentMachines(ctx, r.client, t) {
			r.console.Notef("hb: task %s was cancelled, but %s", t.ID, render.Safe(sentence))
		}
	}
}
