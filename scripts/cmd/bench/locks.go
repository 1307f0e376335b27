package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"hb/core/client"
)

// locks measures what holders cost a node, and how fast a contended lock changes hands.
func (b *bench) locks(ctx context.Context) (rows []row, err error) {
	if b.parts.MatchString("holders") {
		rows, err = b.holders(ctx)
	}
	if err != nil || !b.parts.MatchString("hand-overs") {
		return rows, err
	}
	r, err := b.handOvers(ctx)
	return append(rows, r), err
}

// cpuDuring returns the processor time that a process uses while f runs, and how long that takes.
func cpuDuring(pid int, f func() error) (cpu, took time.Duration, err error) {
	before, _ := usage(pid)
	from := time.Now()
	err = f()
	after, _ := usage(pid)
	return after - before, time.Since(from), err
}

// idleCPU returns the milliseconds of processor time that a process uses in a second.
func idleCPU(ctx context.Context, pid int) (float64, error) {
	cpu, took, err := cpuDuring(pid, func() error { return sleep(ctx, 10*time.Second) })
	return 1000 * cpu.Seconds() / took.Seconds(), err
}

// lockCPU returns the milliseconds that one hb lock adds to what a node uses anyway.
func (b *bench) lockCPU(ctx context.Context, i *instance, idle float64) (float64, error) {
	const runs = 300
	cpu, took, err := cpuDuring(i.process.Process.Pid, func() error {
		for range runs {
			if out, err := exec.CommandContext(ctx, b.hb, "--socket", i.socket(), "lock", "mine", "--", "true").CombinedOutput(); err != nil {
				return fmt.Errorf("hb lock: %v: %s", err, out)
			}
		}
		return nil
	})
	return (1000*cpu.Seconds() - idle*took.Seconds()) / runs, err
}

// holders gives one node more and more holders, and one member of etcd as many.
func (b *bench) holders(ctx context.Context) (rows []row, err error) {
	nodes, end, err := b.cluster(1)
	if err != nil {
		return nil, err
	}
	defer end()
	node := nodes[0]
	if _, err := leader(ctx, nodes); err != nil {
		return nil, err
	}
	etcdWith, stop, err := b.etcdHolders(ctx)
	if err != nil {
		return nil, err
	}
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	var holding sync.WaitGroup
	defer holding.Wait()
	defer cancel(nil)
	held, alone := 0, 0.0
	for _, n := range []int{0, 20, 200, 353, 750, 1000} {
		beside, err := etcdWith(n - held)
		for ; held < n && err == nil; held++ {
			err = keepLock(ctx, node, fmt.Sprint("idle-", held), &holding, cancel)
		}
		err = errors.Join(err, sleep(ctx, time.Second))
		idle, idleErr := idleCPU(ctx, node.process.Process.Pid)
		if err = errors.Join(err, idleErr, context.Cause(ctx)); err != nil {
			return rows, err
		}
		r := row{fmt.Sprintf("CPU of a node with %d idle holders", n), fmt.Sprintf("%.1f ms/s%s", idle, beside), "", n < 1000 || idle <= 100}
		if n == 1000 {
			r.goal = "≤ 100 ms/s"
		}
		rows = append(rows, r)
		if n != 0 && n != 750 {
			continue
		}
		each, err := b.lockCPU(ctx, node, idle)
		if err != nil {
			return rows, err
		}
		r = (row{fmt.Sprintf("node CPU for one hb lock beside %d others", n), fmt.Sprintf("%.2f ms", each), "", true})
		if n == 0 {
			alone = each
		} else {
			r.goal, r.met = fmt.Sprintf("≤ %.2f ms = 1.2 × alone", 1.2*alone), each <= 1.2*alone
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// keepLock returns once a new client holds a lock, which it keeps until ctx ends.
func keepLock(ctx context.Context, i *instance, name string, holding *sync.WaitGroup, fail func(error)) error {
	held := make(chan struct{})
	holding.Go(func() {
		fail(client.New(i.socket()).WithLock(ctx, name, func(ctx context.Context, _ uint64) error {
			close(held)
			<-ctx.Done()
			return nil
		}))
	})
	select {
	case <-held:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// etcdHolders starts one member of etcd, if the peers are built. The function with adds holders to
// it, and returns what they all cost, as the end of a row.
func (b *bench) etcdHolders(ctx context.Context) (with func(more int) (string, error), end func(), err error) {
	if b.peers == "" {
		return func(int) (string, error) { return "", nil }, func() {}, nil
	}
	members, clients, end, err := b.etcdMutexes(ctx, 1)
	return func(more int) (string, error) {
		if _, err := clients.do(turn{Endpoints: []string{members[0].url}, Idle: more}); err != nil {
			return "", err
		}
		idle, err := idleCPU(ctx, members[0].process.Process.Pid)
		return fmt.Sprintf(" (etcd %.1f)", idle), err
	}, end, err
}

// etcdMutexes starts a cluster of etcd, and a process for the clients of its locks.
func (b *bench) etcdMutexes(ctx context.Context, n int) (members []*etcd, clients *peer, end func(), err error) {
	members, stop, err := b.etcdCluster(ctx, n)
	if err != nil {
		return nil, nil, nil, err
	}
	if clients, err = b.peer("mutex"); err != nil {
		stop()
		return nil, nil, nil, err
	}
	return members, clients, func() { clients.end(); stop() }, nil
}

// handOvers has clients of three nodes take and release one lock, by turns with as many of etcd.
func (b *bench) handOvers(ctx context.Context) (row, error) {
	const contenders, turns = 20, 3
	nodes, end, err := b.cluster(3)
	if err != nil {
		return row{}, err
	}
	defer end()
	if err := settled(ctx, nodes); err != nil {
		return row{}, err
	}
	var clients []*client.Client
	for n := range contenders {
		clients = append(clients, client.New(nodes[n%len(nodes)].socket()))
	}
	rivals := []func() (load, error){func() (load, error) {
		return drive(ctx, contenders, b.length, func(n int) putter {
			return func(ctx context.Context) error {
				return clients[n].WithLock(ctx, "contended", func(context.Context, uint64) error { return nil })
			}
		})
	}}
	if b.peers != "" {
		members, mutexes, stop, err := b.etcdMutexes(ctx, len(nodes))
		if err != nil {
			return row{}, err
		}
		defer stop()
		rivals = append(rivals, func() (load, error) {
			r, err := mutexes.do(turn{Endpoints: []string{members[0].url, members[1].url, members[2].url}, Clients: contenders, Nanos: b.length})
			return load{done: len(r.Took), over: r.Nanos}, err
		})
	}
	loads := make([][]load, len(rivals))
	for range turns {
		for k, run := range rivals {
			l, err := run()
			if err != nil {
				return row{}, err
			}
			loads[k] = append(loads[k], l)
		}
	}
	rate := summarizeRates(figuresOf(loads[0], load.rate))
	r := row{fmt.Sprintf("hand-overs a second among %d contenders", contenders), rate.format(whole), "", true}
	if len(loads) > 1 {
		etcd := summarizeRates(figuresOf(loads[1], load.rate))
		r.measured += "; etcd " + etcd.format(whole)
		goal := 2 * etcd.median
		r.goal, r.met = "≥ "+whole(goal)+"/s = 2 × etcd's concurrency.Mutex", rate.median >= goal
	}
	return r, nil
}
