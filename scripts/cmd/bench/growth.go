package main

import (
	"context"
	"fmt"
	"os/exec"
	"time"
)

const (
	batchTasks  = 3000
	singleTasks = 30
	// deferredWork is how long members may put off applying and storing a task. After a batch they
	// may be overloaded, and take up to idleWatch.
	deferredWork = 5 * time.Second
)

// A taskCost is the CPU time that all nodes together spend on one task, beyond their idle use.
// It excludes the runners and the task itself.
type taskCost struct{ batch, single time.Duration }

// growth measures how the cost of a task grows with the cluster.
func (b *bench) growth(ctx context.Context) (rows []row, err error) {
	sizes := []int{3, 30, 100}
	if b.sized {
		sizes = []int{b.size}
	}
	for _, size := range sizes {
		var cost, old taskCost
		if cost, err = b.taskCost(ctx, b.hb, size); err == nil && b.beside() != "" {
			old, err = b.taskCost(ctx, b.beside(), size)
		}
		if err != nil {
			return rows, err
		}
		rows = append(rows,
			costRow(fmt.Sprintf("CPU of %d nodes for a task of a batch", size), cost.batch, old.batch),
			costRow(fmt.Sprintf("CPU of %d nodes for a single task", size), cost.single, old.single))
	}
	return rows, nil
}

// costRow compares a cost with that of the other program, if there is one.
func costRow(name string, cost, old time.Duration) row {
	r := row{name: name, measured: short(cost), met: true}
	if old <= 0 {
		return r
	}
	r.measured += fmt.Sprintf("; %.2f × the hb beside (%s)", cost.Seconds()/old.Seconds(), short(old))
	return r
}

func (b *bench) taskCost(ctx context.Context, program string, size int) (taskCost, error) {
	nodes, end, err := b.clusterOf(size, func(i *instance) { i.hb, i.flags = program, []string{"--slots", "2"} })
	if err != nil {
		return taskCost{}, err
	}
	defer end()
	// run runs true with the given flags, and then waits.
	run := func(wait time.Duration, flags ...string) error {
		args := append(append([]string{"--socket", nodes[0].socket(), "run"}, flags...), "--", "true")
		if out, err := exec.CommandContext(ctx, program, args...).CombinedOutput(); err != nil {
			return fmt.Errorf("hb run: %w: %.300s", err, out)
		}
		return sleep(ctx, wait)
	}
	if err := settled(ctx, nodes); err != nil {
		return taskCost{}, err
	}
	// This starts the runners. Nodes that were overloaded do less for a while, which would lower the baseline.
	if err := run(restful+time.Duration(size)*150*time.Millisecond, "--all"); err != nil {
		return taskCost{}, err
	}
	idle, idleSpan, err := clusterCPU(nodes, func() error { return sleep(ctx, idleWatch) })
	if err != nil {
		return taskCost{}, err
	}
	perTask := func(tasks int, work func() error) (time.Duration, error) {
		cpu, span, err := clusterCPU(nodes, work)
		return seconds((cpu - idle*span/idleSpan) / float64(tasks)), err
	}
	var cost taskCost
	cost.single, err = perTask(singleTasks, func() error {
		for range singleTasks {
			if err := run(time.Second / 2); err != nil {
				return err
			}
		}
		return sleep(ctx, deferredWork)
	})
	if err == nil {
		cost.batch, err = perTask(batchTasks, func() error { return run(idleWatch, "--array", fmt.Sprintf("1-%d", batchTasks)) })
	}
	return cost, err
}

// clusterCPU returns the CPU seconds that the nodes use while work runs, and the seconds that it takes.
func clusterCPU(nodes []*instance, work func() error) (cpu, span float64, err error) {
	total := func() (sum time.Duration) {
		for _, i := range nodes {
			used, _ := usage(i.process.Process.Pid)
			sum += used
		}
		return sum
	}
	before, start := total(), time.Now()
	err = work()
	return (total() - before).Seconds(), time.Since(start).Seconds(), err
}
