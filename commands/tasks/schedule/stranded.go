package schedule

import (
	"fmt"
	"slices"

	"hb/core/api"
	"hb/core/consensus/ledger"
)

// This file tells the user what a command does to the runs whose machines are down or unfit.

const (
	fateStillWaiting fate = "not cancelled, and start when it is back unless you use hb task cancel"
	fateFailed       fate = "cancelled, and count as failed"
)

func (c *Command) tellStranded(name string, runs []string, f fate) {
	if len(runs) > 0 {
		fmt.Fprintf(c.Stderr, "hb: the runs of %s that were waiting for a machine which is down or unfit are %s: %s\n", name, f, listRuns(runs))
	}
}

// tellFreed says what has become of the stranded runs of a schedule that was replaced or removed.
func (c *Command) tellFreed(old *api.Schedule) {
	runs := groupByFate(old.Stranded, c.lookUpRun)
	for _, f := range []fate{fateCancelled, fateFailed, fateRest, fatePartly, fateUnknown} {
		c.tellStranded(old.Name, runs[f], f)
	}
	c.tellStranded(old.Name, runs[fateSpared], fateStillWaiting)
}

// tellSilent names runs that stay open on a machine which is down.
func (c *Command) tellSilent(name string, runs []string) {
	if len(runs) > 0 {
		fmt.Fprintf(c.Stderr, "hb: the runs of %s on a machine which is down go on when it is back, unless you use hb task cancel: %s\n", name, listRuns(runs))
	}
}

// tellGivenUp warns of the runs on silent machines for which a replaced schedule no longer waits.
func (c *Command) tellGivenUp(old *api.Schedule) {
	if len(old.Silent) == 0 {
		return
	}
	kept := c.peek(old.Name).Silent
	c.tellSilent(old.Name, kept)
	givenUp := without(old.Silent, kept)
	if len(givenUp) == 0 {
		return
	}
	risk := "they may still run there until it is back"
	if old.Overlap != ledger.OverlapAllow {
		risk += ", and overlap with the next run"
	}
	fmt.Fprintf(c.Stderr, "hb: the runs of %s on a machine which is down are given up; %s: %s\n", old.Name, risk, listRuns(givenUp))
}

// without returns the IDs that are not among others.
func without(ids, others []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(others, id) })
}
