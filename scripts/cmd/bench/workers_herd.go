package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"hb/core/linux/cgroupfs"
)

// smallVoter is the share of one processor, in per cent, that each voter has while a herd returns.
const smallVoter = 20

// workersAsHerd stops the leader of small voters in order, and measures what it costs that n workers
// behind a balancer all look for the next one.
func (b *bench) workersAsHerd(ctx context.Context, n int) ([]row, error) {
	var groups []string
	defer func() {
		for _, dir := range groups {
			_ = os.Remove(dir) // an empty cgroup that stays does no harm
		}
	}()
	p, err := b.newPool(ctx, "herd")
	defer p.end()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	fleet, lead, err := p.busyBehindBalancer(ctx, n)
	if err != nil {
		return nil, err
	}
	lost := make(chan error, len(p.members))
	for _, m := range p.members {
		dir, err := limitProcessor(m.process.Process.Pid, smallVoter)
		groups = append(groups, dir)
		if err == nil && m != lead {
			err = m.holdLock(ctx, lost)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := sleep(ctx, idleWatch); err != nil {
		return nil, err
	}
	term := fleet.terms[0].Load()
	starts := fleet.starts.Load()
	// Each connection through the balancer is accepted twice, and only the members' ends count.
	accepted := func() int { return connectionsAccepted(os.Getpid()) - int(fleet.balanced.Load()) }
	before := accepted()
	stopped := time.Now()
	if err := lead.process.Process.Signal(syscall.SIGTERM); err != nil {
		return nil, err
	}
	late := fleet.awaitAfter(ctx, term)
	back := short(time.Since(stopped))
	if late != nil {
		back = "not within " + back
	}
	err = sleep(ctx, idleWatch)
	each := float64(accepted()-before) / float64(n)
	reruns := fleet.starts.Load() - starts
	return []row{
		{fmt.Sprintf("%d workers are back at voters with %d %% of a processor", n, smallVoter), back, "", late == nil},
		{"… locks lost, of 2 with a lease of 2.5 s", strconv.Itoa(len(lost)), "0", len(lost) == 0},
		{"… connections for each worker", fmt.Sprintf("%.1f", each), "≤ 3", each <= 3},
		{"… tasks that are run again", strconv.FormatInt(reruns, 10), "0", reruns == 0},
	}, err
}

// holdLock holds a lock with the lease of a shared address until ctx ends. Lost receives the end of hb lock.
func (i *instance) holdLock(ctx context.Context, lost chan<- error) error {
	holder := i.command(i.hb, "--socket", i.socket(), "lock", "--lease", "2500ms", i.name, "--", "sleep", "infinity")
	if err := holder.Start(); err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = holder.Process.Signal(syscall.SIGTERM) })
	go func() { lost <- holder.Wait() }()
	return nil
}

// limitProcessor moves a process into a new cgroup with a share of one processor, and returns its directory.
func limitProcessor(pid, percent int) (dir string, err error) {
	const period = 20_000 // microseconds
	quota := period * percent / 100
	name := fmt.Sprint("hb-bench-", pid)
	write := func(file string, values ...any) error {
		return os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, values...), 0)
	}
	if version1 := filepath.Join(cgroupfs.Root, "cpu"); cgroupfs.Read(version1, "cpu.cfs_quota_us") != "" {
		dir = filepath.Join(version1, name)
		err = cmp.Or(os.Mkdir(dir, 0o755), write("cpu.cfs_period_us", period), write("cpu.cfs_quota_us", quota))
	} else {
		dir = filepath.Join(cgroupfs.Root, name)
		err = cmp.Or(os.Mkdir(dir, 0o755), write("cpu.max", quota, period))
	}
	if err != nil {
		return dir, fmt.Errorf("limiting a node needs root and the cpu controller of cgroups: %w", err)
	}
	return dir, write("cgroup.procs", pid)
}

// connectionsAccepted returns how many TCP connections the network namespace of a process has accepted.
func connectionsAccepted(pid int) int {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/snmp", pid)) // without it, the count is 0
	return snmp(string(text), "Tcp:", "PassiveOpens")
}
