package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// A roundTrip returns the round trip of a link at some time after the start of a transfer.
type roundTrip func(elapsed time.Duration) time.Duration

// jittering returns a round trip that drifts to a new value between two bounds five times a second.
func jittering(least, most time.Duration) roundTrip {
	const period = 200 * time.Millisecond
	random := rand.New(rand.NewPCG(1, 1))
	var corners [1000]time.Duration
	for i := range corners {
		corners[i] = least + time.Duration(random.Int64N(int64(most-least)))
	}
	return func(elapsed time.Duration) time.Duration {
		i := int(elapsed/period) % (len(corners) - 1)
		return corners[i] + (corners[i+1]-corners[i])*(elapsed%period)/period
	}
}

// rerouted returns a round trip that changes after three seconds.
func rerouted(before, after time.Duration) roundTrip {
	return func(elapsed time.Duration) time.Duration {
		if elapsed < 3*time.Second {
			return before
		}
		return after
	}
}

// An unevenScene is a link of 10 Mbit/s whose delay the sender has not caused.
type unevenScene struct {
	name      string
	trip      roundTrip
	congested bool    // another program fills the queue of the way back
	goal      float64 // the part of ssh's rate
}

func unevenScenes() []unevenScene {
	const ms = time.Millisecond
	return []unevenScene{
		{name: "jitter of 120 to 220 ms", trip: jittering(120*ms, 220*ms), goal: 0.8},
		{name: "jitter of 50 to 250 ms", trip: jittering(50*ms, 250*ms), goal: 0.8},
		{name: "jitter of 50 to 450 ms", trip: jittering(50*ms, 450*ms), goal: 0.5},
		{name: "a change of route from 20 to 250 ms", trip: rerouted(20*ms, 250*ms), goal: 0.5},
		{name: "a congested way back", trip: rerouted(20*ms, 20*ms), congested: true, goal: 0.5},
	}
}

// unevenLink measures hb fetch and ssh on links whose round trip varies.
func (b *bench) unevenLink(ctx context.Context) ([]row, error) {
	return b.withSites(ctx, func(ctx context.Context, s *sites) (rows []row, err error) {
		if err := s.startWorker(ctx); err != nil {
			return nil, err
		}
		defer func() { _ = s.worker.kill() }() // it fails only if the worker has ended
		var link varyingLink
		link.start(rerouted(0, 0))
		err = errors.Join(s.onEachHost("link set eth0 gso_max_segs 2\n"), s.far.host.delayBy(ctx, link.oneWay))
		if err != nil {
			return nil, err
		}
		for _, scene := range unevenScenes() {
			if !b.parts.MatchString(scene.name) {
				continue
			}
			r, err := s.playUneven(ctx, scene, &link)
			if err != nil {
				return rows, err
			}
			rows = append(rows, r)
		}
		return rows, nil
	})
}

// A varyingLink has the delay of the current scene.
type varyingLink struct {
	trip atomic.Pointer[func() time.Duration]
}

func (l *varyingLink) start(trip roundTrip) {
	began := time.Now()
	l.trip.Store(new(func() time.Duration { return trip(time.Since(began)) }))
}

func (l *varyingLink) oneWay() time.Duration { return (*l.trip.Load())() / 2 }

// playUneven fetches 16 MB with both programs. The time of ssh does not include its login.
func (s *sites) playUneven(ctx context.Context, scene unevenScene, link *varyingLink) (r row, err error) {
	const megabits = 16 * 8
	undo, err := s.shape(ctx, 10, "400kb")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, undo()) }()
	_, err = s.shell(ctx, `"$HB" submit --on $FAR --fetch o -- sh -c 'head -c 16MB /dev/urandom >o' >id; "$HB" task wait $(cat id)`)
	if err != nil {
		return r, err
	}
	if scene.congested {
		stop, err := download(ctx, s.near.host, s.worker.host, io.Discard)
		if err != nil {
			return r, err
		}
		defer stop()
	}
	var took [3]time.Duration
	for i, command := range []string{`"$HB" fetch $(cat id) o; rm o`, `$SSH head -c 16MB /dev/urandom`, `$SSH true`} {
		link.start(scene.trip)
		took[i], err = s.shell(ctx, command)
		if err != nil {
			return r, err
		}
	}
	own := megabits / took[0].Seconds()
	ssh := megabits / (took[1] - took[2]).Seconds()
	measured := fmt.Sprintf("%.1f Mbit/s, ssh %.1f (%.0f %%)", own, ssh, 100*own/ssh)
	return row{"hb fetch with " + scene.name, measured, fmt.Sprintf("≥ %.0f %%", 100*scene.goal), own >= scene.goal*ssh}, nil
}
