package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// recovery fails one machine after another, and reports the slowest recoveries. Its clusters
// mostly wait, so they run side by side.
func (b *bench) recovery(ctx context.Context) (rows []row, err error) {
	setups := []setup{{members: 3}, {members: 3}, {members: 5}, {members: 5, allVote: true}, {members: 3, lossy: true}}
	if b.etcdProgram() == nil {
		fmt.Fprintln(os.Stderr, "bench: SKIPPING etcd, which is not installed")
	} else {
		for _, s := range setups {
			setups = append(setups, setup{etcd: true, members: s.members, lossy: s.lossy})
		}
	}
	count := 0
	for _, s := range setups {
		count += s.members
	}
	hosts, err := newHosts(count)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, removeHosts(hosts)) }()

	var clusters []*testbed
	free := hosts
	for k, s := range setups {
		c := &testbed{setup: s, crowd: &crowd{hb: b.hb, dir: filepath.Join(b.dir, fmt.Sprint("recovery", k)), watch: &watch{}}}
		defer c.end()
		if err := c.form(ctx, b, free[:s.members]); err != nil {
			return nil, fmt.Errorf("%v: %w", s, err)
		}
		free = free[s.members:]
		clusters = append(clusters, c)
	}
	trials, errs := make([][]trial, len(clusters)), make([]error, len(clusters))
	var group sync.WaitGroup
	for k, c := range clusters {
		group.Go(func() { trials[k], errs[k] = c.failRepeatedly(ctx, b.failures) })
	}
	group.Wait()
	return recoveryRows(slices.Concat(trials...)), errors.Join(errs...)
}

// recoveryRows sums the trials up.
func recoveryRows(trials []trial) []row {
	type group struct{ etcd, lossy, killed bool }
	write, dead := map[group][]time.Duration{}, map[group][]time.Duration{}
	down, back := map[group][]time.Duration{}, map[group][]time.Duration{}
	for _, t := range trials {
		g := group{etcd: t.etcd, lossy: t.lossy}
		down[g] = append(down[g], t.down-t.dead)
		back[g] = append(back[g], t.back)
		g.killed = t.fault == faultKill
		write[g] = append(write[g], t.write)
		dead[g] = append(dead[g], t.dead)
	}
	var rows []row
	add := func(name string, times []time.Duration, goal time.Duration) {
		rows = appendLongest(rows, name, times, goal)
	}
	const writeGoal = 1500 * time.Millisecond
	etcdsLongest := cmp.Or(quantile(write[group{etcd: true}], 1), writeGoal)
	add("a write succeeds after a silent failure", write[group{}], min(writeGoal, etcdsLongest))
	add("… etcd", write[group{etcd: true}], 0)
	add("the same with 5 % packet loss", write[group{lossy: true}], 0)
	add("… etcd", write[group{etcd: true, lossy: true}], 0)
	add("a write succeeds after kill -9", write[group{killed: true}], 500*time.Millisecond)
	add("… etcd", write[group{etcd: true, killed: true}], 0)
	add("all call a silent member dead", dead[group{}], 5500*time.Millisecond)
	add("all call a killed member dead", dead[group{killed: true}], time.Second)
	add("from dead until down in the log", down[group{}], 500*time.Millisecond)
	add("a member that is back takes writes", back[group{}], 1500*time.Millisecond)
	add("… etcd", back[group{etcd: true}], 0)
	return rows
}

// appendLongest appends a row for the longest of some times, if there are any.
func appendLongest(rows []row, name string, times []time.Duration, goal time.Duration) []row {
	if len(times) == 0 {
		return rows
	}
	r := within(fmt.Sprintf("%s (longest of %d)", name, len(times)), slices.Max(times), goal)
	r.measured += ", median " + short(quantile(times, 0.5))
	return append(rows, r)
}
