package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// rival is a cluster of three that is put under load.
type rival struct {
	name  string
	drive func(ctx context.Context, clients int, d time.Duration) (load, error)
	loads map[int][]load // by clients
}

// served makes a rival of processes that clients ask.
func served(name string, client func(n int) putter, pids []int) *rival {
	used := func() (sum time.Duration) {
		for _, pid := range pids {
			cpu, _ := usage(pid)
			sum += cpu
		}
		return sum
	}
	return &rival{name: name, drive: func(ctx context.Context, clients int, d time.Duration) (load, error) {
		before := used()
		l, err := drive(ctx, clients, d, client)
		l.cpu = used() - before
		return l, err
	}}
}

// commits loads three nodes with small entries, and the peers' threes beside
// them, by turns: the machine drifts, so only what was taken side by side compares.
func (b *bench) commits(ctx context.Context) ([]row, error) {
	rivals, end, err := b.rivals(ctx)
	defer end()
	if err != nil {
		return nil, err
	}
	for _, r := range rivals {
		r.loads = map[int][]load{}
		if _, err := r.drive(ctx, 64, time.Second); err != nil { // to warm up
			return nil, fmt.Errorf("%s: %w", r.name, err)
		}
	}
	const turns = 3
	var rows []row
	for _, goal := range commitGoals {
		for range turns {
			for _, r := range rivals {
				l, err := r.drive(ctx, goal.clients, b.length)
				if err != nil {
					return nil, fmt.Errorf("%s with %d clients: %w", r.name, goal.clients, err)
				}
				r.loads[goal.clients] = append(r.loads[goal.clients], l)
			}
		}
		rows = append(rows, goal.rows(rivals, b.machine)...)
	}
	if b.peers == "" {
		rows = append(rows, noPeers)
	}
	return rows, nil
}

// noPeers stands where ratios are missing.
var noPeers = row{"beside etcd and hashicorp/raft", "SKIPPED: they are not built; scripts/bench --only commits does", "", true}

// rivals starts hb and, if there are any, its peers.
func (b *bench) rivals(ctx context.Context) (all []*rival, end func(), err error) {
	var ends []func()
	end = func() {
		for _, f := range ends {
			f()
		}
	}
	for _, program := range append([]string{b.hb}, b.older...) {
		nodes, stop, err := b.clusterOf(3, func(i *instance) { i.hb = program })
		if err != nil {
			return nil, end, err
		}
		ends = append(ends, stop)
		if err := settled(ctx, nodes); err != nil {
			return nil, end, err
		}
		var pids []int
		for _, i := range nodes {
			pids = append(pids, i.process.Process.Pid)
		}
		all = append(all, served(filepath.Base(program), func(n int) putter { return nodes[n%len(nodes)].put(entryBytes) }, pids))
	}
	if b.peers == "" {
		return all, end, nil
	}
	members, stop, err := b.etcdCluster(ctx, 3)
	if err != nil {
		return nil, end, err
	}
	ends = append(ends, stop)
	var pids []int
	for _, m := range members {
		pids = append(pids, m.process.Process.Pid)
	}
	all = append(all, served("etcd", func(n int) putter { return members[n%len(members)].put(entryBytes) }, pids))
	library, err := b.peer("raft")
	if err != nil {
		return nil, end, err
	}
	ends = append(ends, library.end)
	return append(all, &rival{name: "hashicorp/raft, no API", drive: library.apply}), end, nil
}

// entryBytes is the size of an entry.
const entryBytes = 256

// commitGoal is what is aimed at beside etcd with so many clients.
type commitGoal struct {
	clients int
	rate    float64
}

var commitGoals = []commitGoal{{1, 2}, {64, 3}, {256, 3}}

func (g commitGoal) rows(rivals []*rival, m machine) []row {
	var rate, p99, cpu []summary
	for _, r := range rivals {
		loads := r.loads[g.clients]
		rate = append(rate, summarizeRates(figuresOf(loads, load.rate)))
		p99 = append(p99, summarizeCosts(figuresOf(loads, load.p99)))
		cpu = append(cpu, summarizeCosts(figuresOf(loads, load.cpuPerRequest)))
	}
	rows := []row{
		{name: fmt.Sprintf("commits of %d bytes a second, clients: %d", entryBytes, g.clients), measured: beside(rivals, rate, whole), met: true},
		{name: fmt.Sprintf("  p99 of that, clients: %d", g.clients), measured: beside(rivals, p99, inTime), met: true},
		{name: fmt.Sprintf("  processor time of all three a commit, clients: %d", g.clients), measured: beside(rivals, cpu, inTime), met: true},
	}
	if g.clients == 1 {
		rows[0].measured += fmt.Sprintf(" (fdatasyncs: %.0f)", 1/m.fsync.Seconds())
	}
	if n := slices.IndexFunc(rivals, func(r *rival) bool { return r.name == "etcd" }); n > 0 {
		rows[0].goal, rows[0].met = fmt.Sprintf("≥ %.1f × etcd", g.rate), rate[0].median >= g.rate*rate[n].median
	}
	return rows
}

// beside writes the figures of all rivals, and the ratio of the first one's median to each other's.
func beside(rivals []*rival, figures []summary, write func(float64) string) string {
	text := figures[0].format(write)
	for i, r := range rivals[1:] {
		text += fmt.Sprintf("; %.2f × %s (%s)", figures[0].median/figures[i+1].median, r.name, figures[i+1].format(write))
	}
	return text
}

func whole(f float64) string { return fmt.Sprintf("%.0f", f) }

// inTime writes seconds.
func inTime(f float64) string { return short(seconds(f)) }
