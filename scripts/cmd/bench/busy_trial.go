package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"
)

// play runs the lane's trials.
func (l *lane) play(ctx context.Context) (outcomes []outcome, err error) {
	trial := l.cutDuringTrouble
	switch l.scene {
	case sceneAfter:
		trial = l.cutAfterStalls
	case sceneMove:
		trial = l.cutHolder
	}
	for len(outcomes) < l.trials {
		var o outcome
		if l.program != "keepalived" {
			err = await(ctx, trialPoll, "the cluster to recover", func() bool { return l.recovered(ctx) })
		}
		if err == nil {
			o, err = trial(ctx)
		}
		if errors.Is(err, errLeaderChanged) {
			fmt.Fprintf(os.Stderr, "bench: %v: %v\n", l.cast, err)
			continue
		}
		if err == nil && l.program == "hb" && l.shared.doubled.Load() {
			err = errors.New("two machines had the address at once")
		}
		if err != nil {
			return outcomes, fmt.Errorf("%v: %w", l.cast, err)
		}
		fmt.Fprintf(os.Stderr, "bench: %v: write %.2f down %.2f moved %.2f dropped %t\n", l.cast, o.write.Seconds(), o.down.Seconds(), o.moved.Seconds(), o.dropped)
		outcomes = append(outcomes, o)
	}
	return outcomes, nil
}

// roles waits until exactly one member leads. With keepalived, that is the one with the address.
func (l *lane) roles(ctx context.Context) (lead *instance, others []*instance, err error) {
	err = await(ctx, trialPoll, "one leader", func() bool {
		others = nil
		for _, i := range l.nodes {
			leads := l.shared.isOn(i)
			if l.program != "keepalived" {
				leads = l.leads(ctx, i)
			}
			if leads {
				lead = i
			} else {
				others = append(others, i)
			}
		}
		return len(others) == len(l.nodes)-1
	})
	return lead, others, err
}

// cutOff cuts a machine off while measure runs, and for leastOutage at least.
func cutOff(ctx context.Context, victim *instance, measure func(cut time.Time) error) error {
	if err := victim.host.mute(true); err != nil {
		return err
	}
	cut := time.Now()
	err := measure(cut)
	return errors.Join(err, sleep(ctx, time.Until(cut.Add(leastOutage))), victim.host.mute(false))
}

// cutAfterStalls is a trial of sceneAfter.
func (l *lane) cutAfterStalls(ctx context.Context) (o outcome, err error) {
	calm := stutter(ctx, l.nodes, time.Second, 100*time.Millisecond)
	if err := errors.Join(sleep(ctx, 10*time.Second), calm(), sleep(ctx, 5*time.Second)); err != nil {
		return o, err
	}
	lead, others, err := l.roles(ctx)
	if err != nil {
		return o, err
	}
	err = cutOff(ctx, lead, func(cut time.Time) (err error) {
		o.write, err = l.firstWrite(ctx, others, cut)
		if err == nil && !l.etcd {
			_, o.down, err = awaitVerdicts(ctx, others, lead, cut)
		}
		return err
	})
	return o, err
}

// cutHolder is a trial of sceneMove.
func (l *lane) cutHolder(ctx context.Context) (o outcome, err error) {
	lead, others, err := l.roles(ctx)
	if err != nil {
		return o, err
	}
	holders, err := l.startHolders(ctx, lead, others[0], others[1])
	defer stopHolders(holders)
	if err := errors.Join(err, sleep(ctx, 2*time.Second+rand.N(time.Second))); err != nil {
		return o, err
	}
	if !l.shared.isOn(lead) {
		return o, errors.New("the address has moved before the cut")
	}
	err = cutOff(ctx, lead, func(cut time.Time) error {
		err := await(ctx, 5*time.Millisecond, "the address to move", func() bool { return slices.ContainsFunc(others, l.shared.isOn) })
		o.moved = time.Since(cut)
		return err
	})
	return o, err
}

// cutDuringTrouble is a trial of sceneStalls, sceneFar or sceneLoad. A follower has the address.
func (l *lane) cutDuringTrouble(ctx context.Context) (o outcome, err error) {
	if l.scene == sceneFar && l.leads(ctx, l.nodes[2]) {
		near := l.nodes[0]
		if _, err := l.words(ctx, near, "leader", "transfer", near.name, "--socket", near.socket()); err != nil {
			return o, err
		}
	}
	lead, others, err := l.roles(ctx)
	if err != nil {
		return o, err
	}
	holders, err := l.startHolders(ctx, others[0])
	defer stopHolders(holders)
	if err != nil {
		return o, err
	}
	removals := l.shared.removals.Load()
	if l.scene == sceneStalls {
		calm := stutter(ctx, slices.Concat(l.nodes, holders), 80*time.Millisecond, 20*time.Millisecond)
		defer func() { err = errors.Join(err, calm()) }()
	}
	if err := sleep(ctx, 4*time.Second+rand.N(time.Second)); err != nil {
		return o, err
	}
	if !l.leads(ctx, lead) && l.shared.removals.Load() == removals { // a loss counts in any case
		return o, errLeaderChanged
	}
	err = cutOff(ctx, lead, func(cut time.Time) (err error) {
		o.write, err = l.firstWrite(ctx, others, cut)
		return err
	})
	o.dropped = l.shared.removals.Load() > removals
	return o, err
}

// errLeaderChanged ends a trial that would cut a follower off. It is reported, and repeated.
var errLeaderChanged = errors.New("the leader has changed before the cut")

// stutter makes processes stand still and run in turns, for about stop and run, until calm is
// called. Those of one machine do so together.
func stutter(ctx context.Context, processes []*instance, stop, run time.Duration) (calm func() error) {
	ctx, cancel := context.WithCancel(ctx)
	machines := map[*host][]*instance{}
	for _, i := range processes {
		machines[i.host] = append(machines[i.host], i)
	}
	failed := make(chan error, len(machines))
	var group sync.WaitGroup
	for _, together := range machines {
		phase := func(signal func(*instance) error, d time.Duration) (err error) {
			for _, i := range together {
				err = errors.Join(err, signal(i))
			}
			_ = sleep(ctx, d*7/10+rand.N(d*6/10)) // the loop sees that ctx has ended
			return err
		}
		group.Go(func() {
			for ctx.Err() == nil {
				if err := errors.Join(phase((*instance).freeze, stop), phase((*instance).thaw, run)); err != nil {
					failed <- err
					return
				}
			}
		})
	}
	return func() error {
		cancel()
		group.Wait()
		close(failed)
		return <-failed
	}
}
