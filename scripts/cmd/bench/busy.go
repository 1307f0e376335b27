package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"
)

// The scenes of the figure busy. In all but the last, the leader is cut off again and again.
const (
	sceneAfter  = "after"  // 5 s after stalls of 1 s have ended
	sceneStalls = "stalls" // during stalls of 80 ms
	sceneMove   = "move"   // while it has the shared address
	sceneFar    = "far"    // with one voter 150 ms away
	sceneLoad   = "load"   // beside two busy loops for each processor
	sceneOutput = "output" // much output crosses a slow link
)

// A cast is a program in a scene.
type cast struct{ scene, program string }

// A lane is one cluster of three machines that plays a scene.
type lane struct {
	cast
	*testbed
	shared *sharedAddress
	trials int
}

// An outcome is the result of one trial. Its times count from the cut.
type outcome struct {
	write, down, moved time.Duration
	dropped            bool // a holder that was not cut off has lost its address
}

// busy measures failovers on busy machines and long links. Clusters that stall or wait take little
// processor time, so they run side by side. The busy loops and the output come afterwards.
func (b *bench) busy(ctx context.Context) (rows []row, err error) {
	quiet := b.planLanes(map[cast]int{
		{sceneAfter, "hb"}: 2, {sceneAfter, "etcd"}: 2,
		{sceneStalls, "hb"}: 1, {sceneStalls, "etcd"}: 1,
		{sceneMove, "hb"}: 1, {sceneMove, "keepalived"}: 1,
		{sceneFar, "hb"}: 1,
	})
	loaded := b.planLanes(map[cast]int{{sceneLoad, "hb"}: 3})
	hosts, err := newHosts(3 * (len(quiet) + len(loaded) + 1))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, removeHosts(hosts)) }()
	results := map[cast][]outcome{}
	err = errors.Join(
		b.playLanes(ctx, quiet, hosts[3:], results),
		b.playLanes(ctx, loaded, hosts[3+3*len(quiet):], results),
	)
	rows = busyRows(results)
	if err != nil || !b.parts.MatchString(sceneOutput) {
		return rows, err
	}
	more, err := b.outputOnSlowLink(ctx, hosts[:3])
	return append(rows, more...), err
}

// planLanes divides the trials of each cast among a number of lanes.
func (b *bench) planLanes(counts map[cast]int) (lanes []*lane) {
	_, noKeepalived := exec.LookPath("keepalived")
	missing := map[string]bool{"etcd": b.etcdProgram() == nil, "keepalived": noKeepalived != nil}
	for c, n := range counts {
		switch {
		case !b.parts.MatchString(c.scene):
		case missing[c.program]:
			fmt.Fprintf(os.Stderr, "bench: SKIPPING %s, which is not installed\n", c.program)
		default:
			for k := range min(n, b.trials) {
				lanes = append(lanes, &lane{cast: c, trials: (b.trials + n - 1 - k) / n})
			}
		}
	}
	return lanes
}

// playLanes plays lanes side by side, each on three of the hosts, and adds to results.
func (b *bench) playLanes(ctx context.Context, lanes []*lane, hosts []*host, results map[cast][]outcome) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for k, l := range lanes {
		err := l.setUp(ctx, b, hosts[3*k:3*k+3])
		defer l.end()
		if err != nil {
			return fmt.Errorf("%v: %w", l.cast, err)
		}
	}
	if len(lanes) > 0 && lanes[0].scene == sceneLoad {
		for range 2 * runtime.NumCPU() {
			loop := &instance{dir: b.dir, instead: []string{"sh", "-c", "while :; do :; done"}}
			loop.client = loop.newClient()
			if err := loop.start(); err != nil {
				return err
			}
			defer func() { _ = loop.kill() }() // it fails only if the loop has ended
		}
	}
	outcomes := make([][]outcome, len(lanes))
	errs := make([]error, len(lanes))
	var group sync.WaitGroup
	for k, l := range lanes {
		group.Go(func() { outcomes[k], errs[k] = l.play(ctx) })
	}
	group.Wait()
	for k, l := range lanes {
		results[l.cast] = append(results[l.cast], outcomes[k]...)
	}
	return errors.Join(errs...)
}

// setUp starts the lane's cluster. The caller must call end, also after an error.
func (l *lane) setUp(ctx context.Context, b *bench, hosts []*host) (err error) {
	l.testbed = &testbed{
		setup: setup{etcd: l.program == "etcd", members: len(hosts)},
		crowd: &crowd{hb: b.hb, dir: filepath.Join(b.dir, "busy-"+hosts[0].port), watch: &watch{}},
	}
	if l.shared, err = watchAddress(ctx, hosts); err != nil {
		return err
	}
	if l.program == "keepalived" {
		return l.startKeepalived(hosts)
	}
	if err := l.form(ctx, b, hosts); err != nil || l.scene != sceneFar {
		return err
	}
	return hosts[2].delay(ctx, 75*time.Millisecond)
}

// busyRows sums the trials up.
func busyRows(results map[cast][]outcome) (rows []row) {
	// longest adds hb's row and the peer's. Without a goal, hb must beat the peer.
	longest := func(name, scene, peer string, goal time.Duration, of func(outcome) time.Duration) {
		var times [2][]time.Duration
		for k, program := range []string{"hb", peer} {
			for _, o := range results[cast{scene, program}] {
				times[k] = append(times[k], of(o))
			}
		}
		if goal == 0 {
			goal = quantile(times[1], 1)
		}
		rows = appendLongest(rows, name, times[0], goal)
		rows = appendLongest(rows, "… "+peer, times[1], 0)
	}
	write := func(o outcome) time.Duration { return o.write }
	longest("a write succeeds, 5 s after stalls of 1 s", sceneAfter, "etcd", 1500*time.Millisecond, write)
	longest("a write succeeds, during stalls of 80 ms", sceneStalls, "etcd", 0, write)
	longest("the log has the leader down, after the stalls", sceneAfter, "", 6*time.Second, func(o outcome) time.Duration { return o.down })
	longest("the leader's address has moved", sceneMove, "keepalived", 0, func(o outcome) time.Duration { return o.moved })

	drops := func(when, scene string, allowedIn30 int) {
		all := results[cast{scene, "hb"}]
		if len(all) == 0 {
			return
		}
		n := len(slices.DeleteFunc(slices.Clone(all), func(o outcome) bool { return !o.dropped }))
		allowed := allowedIn30 * len(all) / 30
		rows = append(rows, row{"a healthy holder loses its address, " + when, fmt.Sprintf("%d of %d", n, len(all)), fmt.Sprint("≤ ", allowed), n <= allowed})
	}
	drops("during stalls of 80 ms", sceneStalls, 1)
	drops("beside busy loops", sceneLoad, 1)
	drops("with a voter 150 ms away", sceneFar, 0)
	return rows
}
