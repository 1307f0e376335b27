package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// execOnBusy compares hb exec on members whose slots are all taken with hb run --all on idle ones. The two
// take turns, so that other load on the machine slows both.
func (b *bench) execOnBusy(ctx context.Context) ([]row, error) {
	const size, rounds, goal = 20, 7, 1.2
	nodes, end, err := b.clusterOf(size, func(i *instance) { i.flags = []string{"--slots", "1"} })
	if err != nil {
		return nil, err
	}
	defer end()
	err = settled(ctx, nodes)
	if err != nil {
		return nil, err
	}
	var idle, busy []time.Duration
	for range rounds {
		times, err := nodes[0].timeCommand(ctx, "run", "--all", "--", "true")
		if err != nil {
			return nil, err
		}
		idle = append(idle, times...)
		times, err = nodes[0].timeExecOnBusy(ctx, size)
		if err != nil {
			return nil, err
		}
		busy = append(busy, times...)
	}
	run, now := summarizeTimes(idle), summarizeTimes(busy)
	ratio := now.median / run.median
	return []row{{
		fmt.Sprintf("hb exec -- true on %d busy members (median of %d)", size, len(busy)),
		fmt.Sprintf("%s; %.2f × hb run --all on idle ones (%s)", now.format(inTime), ratio, run.format(inTime)),
		fmt.Sprintf("≤ %.1f ×", goal), ratio <= goal,
	}}, nil
}

// timeExecOnBusy takes the one slot of each member, times hb exec, and frees the slots.
func (i *instance) timeExecOnBusy(ctx context.Context, members int) ([]time.Duration, error) {
	id, err := i.output(ctx, "submit", "--all", "--", "sh", "-c", "echo taken; exec sleep 600")
	if err != nil {
		return nil, err
	}
	err = await(ctx, 100*time.Millisecond, "all slots to be taken", func() bool {
		out, _ := i.output(ctx, "logs", id)
		return strings.Count(out, "taken") == members
	})
	if err != nil {
		return nil, err
	}
	times, err := i.timeCommand(ctx, "exec", "--", "true")
	if err != nil {
		return nil, err
	}
	_, err = i.output(ctx, "tasks", "cancel", id)
	return times, err
}

// timeCommand runs hb several times, and returns the durations of all runs but the first.
func (i *instance) timeCommand(ctx context.Context, args ...string) (times []time.Duration, err error) {
	for range 10 {
		from := time.Now()
		_, err := i.output(ctx, args...)
		if err != nil {
			return nil, err
		}
		times = append(times, time.Since(from))
	}
	return times[1:], nil
}

// output runs hb as a client of the node, and returns what it has printed.
func (i *instance) output(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, i.hb, append([]string{"--socket", i.socket()}, args...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("hb %s: %w: %.300s", args[0], err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
