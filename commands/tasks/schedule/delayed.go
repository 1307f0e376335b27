package schedule

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/tasks/follow"
	"hb/core/api"
	"hb/core/consensus/ledger"
)

// This file tells the user what a command does to the runs that wait for a jitter or a retry delay.

// maxNamedRuns is how many such runs a message names.
const maxNamedRuns = 20

func listRuns(ids []string) string {
	if len(ids) > maxNamedRuns {
		return fmt.Sprintf("%s and %d more", strings.Join(ids[:maxNamedRuns], " "), len(ids)-maxNamedRuns)
	}
	return strings.Join(ids, " ")
}

// peek returns a schedule for a message, or an empty one. It leaves errors to the change itself, and
// does not wait long for a leader.
func (c *Command) peek(name string) *api.Schedule {
	const patience = 2 * time.Second
	sc, err := ask(c, func(ctx context.Context) (*api.Schedule, error) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		return c.Client.Schedule(ctx, name)
	})
	if err != nil {
		return &api.Schedule{}
	}
	return sc
}

// tellDelayed names the delayed runs of a schedule, if it has any, and says what has happened to them.
func (c *Command) tellDelayed(sc *api.Schedule, f fate) {
	if len(sc.Delayed) > 0 {
		fmt.Fprintf(c.Stderr, "hb: the runs of %s that were waiting for --jitter or a retry are %s: %s\n", sc.Name, f, listRuns(sc.Delayed))
	}
}

// A fate describes what a command has done to a delayed run. Its value is printed.
type fate string

const (
	fateCancelled fate = "cancelled"
	fatePartly    fate = "cancelled in part, and their other elements run unless you use hb task cancel"
	fateRest      fate = "cancelled in part, and their other elements had already ended"
	fateSpared    fate = "not cancelled, because they have started or you may not cancel them"
	fateHeld      fate = "held until it is resumed"
	fateUnchanged fate = "not cancelled, and keep their old command and options"
	fateUnknown   fate = "in an unknown state, so check them with hb task show"
)

// waitingRuns returns the runs of a schedule that wait for a delay or a retry, and not for a machine.
func waitingRuns(sc *api.Schedule) []string {
	runs := slices.Clone(sc.Delayed)
	for _, id := range sc.Retrying {
		if !slices.Contains(sc.Delayed, id) {
			runs = append(runs, id)
		}
	}
	return without(runs, sc.Stranded)
}

// tellCancelled says what has become of the delayed runs of a removed schedule.
func (c *Command) tellCancelled(sc *api.Schedule) {
	runs := groupByFate(waitingRuns(sc), c.lookUpRun)
	for _, f := range []fate{fateCancelled, fateFailed, fateRest, fatePartly, fateSpared, fateUnknown} {
		c.tellDelayed(&api.Schedule{Name: sc.Name, Delayed: runs[f]}, f)
	}
	c.tellFreed(sc)
	c.tellSilent(sc.Name, sc.Silent)
	c.tellNoRecovery(sc)
}

// tellSuperseded says what has become of the delayed runs of a replaced schedule.
func (c *Command) tellSuperseded(old *api.Schedule) {
	runs := groupByFate(waitingRuns(old), c.lookUpRun)
	if cancelled := slices.Concat(runs[fateCancelled], runs[fateFailed], runs[fateRest], runs[fatePartly]); len(cancelled) > 0 {
		fmt.Fprintf(c.Stderr, "hb: the retries of the old command of %s are cancelled: %s\n", old.Name, listRuns(cancelled))
	}
	c.tellDelayed(&api.Schedule{Name: old.Name, Delayed: runs[fateSpared]}, fateUnchanged)
	c.tellDelayed(&api.Schedule{Name: old.Name, Delayed: runs[fateUnknown]}, fateUnknown)
	c.tellFreed(old)
	c.tellGivenUp(old)
}

func (c *Command) lookUpRun(id string) (*api.Task, error) {
	return ask(c, func(ctx context.Context) (*api.Task, error) { return c.Client.Task(ctx, id) })
}

// groupByFate looks up runs and groups their IDs. It stops at the first error, because each further
// request could take a whole timeout.
func groupByFate(ids []string, lookUp func(id string) (*api.Task, error)) map[fate][]string {
	runs := map[fate][]string{}
	for i, id := range ids {
		run, err := lookUp(id)
		if err != nil {
			runs[fateUnknown] = ids[i:]
			break
		}
		f := fateOf(run)
		runs[f] = append(runs[f], id)
	}
	return runs
}

// fateOf reports whether a run is cancelled wholly, in part, or not at all.
func fateOf(run *api.Task) fate {
	if run.Status == api.Failed || run.Status == api.TimedOut {
		return fateFailed
	}
	if run.Status == api.Cancelled {
		if slices.ContainsFunc(run.Elements, func(e api.Element) bool { return e.Status != api.Cancelled }) {
			return fateRest
		}
		return fateCancelled
	}
	if slices.ContainsFunc(run.Elements, func(e api.Element) bool { return e.Status == api.Cancelled || e.Status == api.Failed }) {
		return fatePartly
	}
	return fateSpared
}

// Remove removes a schedule.
func (c *Command) Remove(name string) error {
	before := c.peek(name)
	err := c.Change(name, "remove")
	if err == nil {
		c.tellCancelled(before)
	}
	return err
}

// pauseOne pauses or resumes one schedule, as verb says.
func (c *Command) pauseOne(name, verb string) error {
	err := c.Change(name, verb)
	if err == nil && verb == "pause" {
		sc := c.peek(name)
		c.tellDelayed(sc, fateHeld)
		c.tellStranded(name, without(sc.Stranded, sc.Delayed), fateStillWaiting)
		c.tellSilent(name, sc.Silent)
	}
	return err
}

// Run submits the task of a schedule now.
func (c *Command) Run(name string) (*api.Submitted, error) {
	before := c.peek(name)
	made, err := ask(c, func(ctx context.Context) (*api.Submitted, error) { return c.Client.RunSchedule(ctx, name) })
	if err == nil && before.Overlap == ledger.OverlapSkip {
		c.tellDelayed(before, "replaced by this one")
	}
	if err != nil && len(before.Silent) > 0 {
		return nil, c.do(func(ctx context.Context) error { return follow.ExplainOpen(ctx, c.Client, before.Silent[0], err) })
	}
	return made, err
}
