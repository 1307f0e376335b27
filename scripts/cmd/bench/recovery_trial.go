package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// A fault is a way to lose a machine. All but faultKill are silent.
type fault string

const (
	faultPower  fault = "power cut"
	faultCable  fault = "cut cable"
	faultFreeze fault = "freeze"
	faultKill   fault = "kill"
)

func (f fault) strike(i *instance) error {
	switch f {
	case faultPower:
		return errors.Join(i.host.mute(true), i.kill())
	case faultCable:
		return i.host.mute(true)
	case faultFreeze:
		return i.freeze()
	}
	return i.kill()
}

func (f fault) repair(i *instance) error {
	switch f {
	case faultPower:
		return errors.Join(i.host.mute(false), i.start())
	case faultCable:
		return i.host.mute(false)
	case faultFreeze:
		return i.thaw()
	}
	return i.start()
}

const (
	// trialPoll is how often a trial begins a write, or lists the members.
	trialPoll = 50 * time.Millisecond
	// leastOutage is how long a fault lasts at least. Up to a second is added at random, so that
	// repairs fall anywhere between two retransmissions.
	leastOutage = 4500 * time.Millisecond
)

// A trial is one failure and its repair.
type trial struct {
	setup
	fault fault
	// These count from the failure. Only hb calls members dead and down.
	write, dead, down time.Duration
	// back counts from the repair until the member takes a write.
	back time.Duration
}

// failRepeatedly runs n trials. Every second one begins as soon as the cluster has recovered, and
// the others up to three seconds later. Four in five strike the leader.
func (c *testbed) failRepeatedly(ctx context.Context, n int) (trials []trial, err error) {
	for k := range n {
		if err := await(ctx, trialPoll, c.String()+" to recover", func() bool { return c.recovered(ctx) }); err != nil {
			return trials, err
		}
		if err := sleep(ctx, time.Duration(1-k%2)*rand.N(3*time.Second)); err != nil {
			return trials, err
		}
		lead := slices.IndexFunc(c.nodes, func(i *instance) bool { return c.leads(ctx, i) })
		victim, role := lead, "leader"
		if lead < 0 || k%5 == 4 {
			victim, role = (lead+1+rand.IntN(c.members-1))%c.members, "follower"
		}
		f := []fault{faultPower, faultCable, faultFreeze, faultKill}[rand.IntN(4)]
		what := fmt.Sprintf("%s (%v): %s of %s %s", filepath.Base(c.dir), c.setup, f, role, c.nodes[victim].name)
		t, err := c.runTrial(ctx, c.nodes[victim], f)
		if err != nil {
			return trials, fmt.Errorf("%s: %w", what, err)
		}
		fmt.Fprintf(os.Stderr, "bench: %s: write %.2f dead %.2f down %.2f back %.2f\n",
			what, t.write.Seconds(), t.dead.Seconds(), t.down.Seconds(), t.back.Seconds())
		trials = append(trials, t)
	}
	return trials, nil
}

func (c *testbed) runTrial(ctx context.Context, victim *instance, f fault) (trial, error) {
	t := trial{setup: c.setup, fault: f}
	survivors := slices.DeleteFunc(slices.Clone(c.nodes), func(i *instance) bool { return i == victim })
	if err := f.strike(victim); err != nil {
		return t, err
	}
	failed := time.Now()
	var group sync.WaitGroup
	var writeErr, verdictErr error
	group.Go(func() { t.write, writeErr = c.firstWrite(ctx, survivors, failed) })
	if !c.etcd {
		t.dead, t.down, verdictErr = awaitVerdicts(ctx, survivors, victim, failed)
	}
	group.Wait()
	err := errors.Join(writeErr, verdictErr, sleep(ctx, time.Until(failed.Add(leastOutage+rand.N(time.Second)))), f.repair(victim))
	if err == nil {
		t.back, err = c.firstWrite(ctx, []*instance{victim}, time.Now())
	}
	return t, err
}

// firstWrite returns how long after since a write through one of the members first succeeds. It
// keeps beginning new ones, because a request may get lost with the leader.
func (c *testbed) firstWrite(ctx context.Context, members []*instance, since time.Time) (time.Duration, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first := make(chan time.Duration, 1)
	write := func() {
		if c.writes(ctx, members[rand.IntN(len(members))]) {
			select {
			case first <- time.Since(since):
			default:
			}
		}
	}
	err := await(ctx, trialPoll, "a write", func() bool {
		go write()
		return len(first) > 0
	})
	if err != nil {
		return 0, err
	}
	return <-first, nil
}

// awaitVerdicts returns how long after since all survivors call the victim dead, and how long
// after since one of them then has it down in the log.
func awaitVerdicts(ctx context.Context, survivors []*instance, victim *instance, since time.Time) (dead, down time.Duration, err error) {
	err = await(ctx, trialPoll, "all to call it dead", func() bool {
		return !slices.ContainsFunc(survivors, func(i *instance) bool { return i.viewOf(ctx, victim).Status != "dead" })
	})
	if err != nil {
		return 0, 0, err
	}
	dead = time.Since(since)
	err = await(ctx, trialPoll, "the log to have it down", func() bool {
		return slices.ContainsFunc(survivors, func(i *instance) bool { return i.viewOf(ctx, victim).Agreed == "down" })
	})
	return dead, time.Since(since), err
}
