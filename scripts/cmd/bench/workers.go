package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// workers measures three members with N workers, each a process, and then with ten times as many
// in this process. All have credentials, and use loopback.
func (b *bench) workers(ctx context.Context) (rows []row, err error) {
	n := 100
	if b.sized {
		n = b.size
	}
	if b.parts.MatchString("processes") {
		rows, err = b.workerProcesses(ctx, n)
	}
	if err == nil && b.parts.MatchString("results") {
		var more []row
		more, err = b.workerResults(ctx)
		rows = append(rows, more...)
	}
	if err == nil && b.parts.MatchString("ephemeral") {
		var more []row
		more, err = b.ephemeralStart(ctx)
		rows = append(rows, more...)
	}
	if err == nil && b.parts.MatchString("balanced") {
		var more []row
		more, err = b.workersBehindBalancer(ctx, 10*n)
		rows = append(rows, more...)
	}
	if err == nil && b.parts.MatchString("herd") {
		var more []row
		more, err = b.workersAsHerd(ctx, 6*n)
		rows = append(rows, more...)
	}
	if err == nil && b.parts.MatchString("sessions") {
		more, err := b.workerSessions(ctx, 10*n)
		return append(rows, more...), err
	}
	return rows, err
}

// A pool is three members and their workers.
type pool struct {
	*crowd
	members []*instance
	token   string
}

func (b *bench) newPool(ctx context.Context, name string) (*pool, error) {
	p := &pool{crowd: &crowd{hb: b.hb, dir: filepath.Join(b.dir, name), watch: &watch{}}}
	addrs, err := freePorts(3)
	if err = cmp.Or(err, openTo(b.dir, p.dir)); err != nil {
		return p, err
	}
	words := []string{"init"}
	for k, addr := range addrs {
		i, out, err := p.add(ctx, addr, words...)
		if err != nil {
			return p, err
		}
		if err := i.start(); err != nil {
			return p, err
		}
		p.members = append(p.members, i)
		if k == 0 {
			words = []string{"join", "--timeout", "1m", strings.TrimSpace(out), addr}
		}
	}
	if err := settled(ctx, p.members); err != nil {
		return p, err
	}
	p.token, err = p.do(ctx, "token", "create", "--worker", "bench")
	return p, err
}

// add gives one more machine its credentials.
func (p *pool) add(ctx context.Context, addr string, words ...string) (*instance, string, error) {
	name := fmt.Sprintf("n%d", len(p.nodes)+1)
	i := &instance{name: name, dir: filepath.Join(p.dir, name), addr: addr, hb: p.hb, user: nobody}
	i.client, i.config, p.nodes = i.newClient(), filepath.Join(i.dir, "hb.toml"), append(p.nodes, i)
	out, err := p.credentials(ctx, i, words...)
	return i, out, err
}

// do runs hb on the first member.
func (p *pool) do(ctx context.Context, args ...string) (string, error) {
	out, err := p.words(ctx, p.members[0], append([]string{"--socket", p.members[0].socket()}, args...)...)
	return strings.TrimSpace(out), err
}

// batchCost returns the CPU time of all nodes for one task of a batch, beyond their idle use.
func (p *pool) batchCost(ctx context.Context, flags ...string) (time.Duration, error) {
	idle, idleSpan, err := clusterCPU(p.nodes, func() error { return sleep(ctx, idleWatch) })
	if err != nil {
		return 0, err
	}
	cpu, span, err := clusterCPU(p.nodes, func() error {
		_, err := p.do(ctx, slices.Concat([]string{"run", "--array", fmt.Sprintf("1-%d", batchTasks)}, flags, []string{"--", "true"})...)
		return cmp.Or(err, sleep(ctx, deferredWork))
	})
	return seconds((cpu - idle*span/idleSpan) / batchTasks), err
}

func (b *bench) workerProcesses(ctx context.Context, n int) ([]row, error) {
	formed, unformed := b.serfStart(ctx, n)
	p, err := b.newPool(ctx, "processes")
	defer p.end()
	if err != nil {
		return nil, err
	}
	alone, err := p.batchCost(ctx)
	for k := 0; k < n && err == nil; k++ {
		_, _, err = p.add(ctx, p.members[0].addr, "join", p.token, p.members[0].addr)
	}
	if err != nil {
		return nil, err
	}
	pooled, began := p.nodes[len(p.members):], time.Now()
	for _, i := range pooled {
		err = cmp.Or(err, i.start())
	}
	for _, line := range []string{fmt.Sprintf("wait --timeout 2m workers=%d", n), "run --pool bench --all -- true"} {
		if _, failed := p.do(ctx, strings.Fields(line)...); cmp.Or(err, failed) != nil {
			return nil, cmp.Or(err, failed)
		}
	}
	took := time.Since(began)
	start := row{name: fmt.Sprintf("%d workers start, until each has run a task", n), measured: short(took), met: formed == 0 || took < formed}
	if unformed != nil {
		start.goal, start.met = "serf: "+strings.SplitN(unformed.Error(), "\n", 2)[0], false
	} else if formed > 0 {
		start.goal = "< serf's " + short(formed)
	}
	if err := sleep(ctx, 2*restful+idleWatch); err != nil {
		return nil, err
	}
	var memory int64
	for _, i := range pooled {
		_, anonymous := usage(i.process.Process.Pid)
		memory = max(memory, anonymous)
	}
	cost, err := p.batchCost(ctx, "--pool", "bench")
	return []row{
		start,
		{"anonymous memory of the largest idle worker", fmt.Sprintf("%.1f MiB", float64(memory)/(1<<20)), "< 8 MiB", memory < 8<<20},
		{fmt.Sprintf("CPU of all nodes for a task of a batch, %d workers", n), fmt.Sprintf("%s; %.2f × 3 members alone (%s)", short(cost), cost.Seconds()/alone.Seconds(), short(alone)), "≤ 2 ×", cost <= 2*alone},
	}, err
}

// serfStart returns how long n agents of serf take to know each other, or 0 without serf.
func (b *bench) serfStart(ctx context.Context, n int) (time.Duration, error) {
	if b.serf == "" {
		return 0, nil
	}
	hosts, err := newHosts(n)
	if err != nil {
		return 0, err
	}
	a := &agents{program: b.serf}
	took, err := a.start(ctx, filepath.Join(b.dir, "serf"), hosts)
	for _, i := range a.nodes {
		err = errors.Join(err, i.kill())
	}
	return took, errors.Join(err, removeHosts(hosts))
}
