package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// The size of the cluster on which hb and Slurm run the batches.
const batchMembers, batchSlots = 3, 4

// A batchLoad is a number of jobs, and the shell code that submits them to each system.
type batchLoad struct {
	name      string
	jobs      int
	hb, slurm string
}

// batch times short jobs from the first submission until the last one has run, beside Slurm.
func (b *bench) batch(ctx context.Context) ([]row, error) {
	loads := []batchLoad{
		{"200 jobs", 200, `for i in $(seq 200); do "$HB" submit --here --script job; done`, `for i in $(seq 200); do sbatch -o /dev/null job; done`},
		{"an array of 1,000", 1000, `"$HB" submit --here --array 1-1000 --script job`, `sbatch -o /dev/null --array 1-1000 job`},
	}
	var rows []row
	for _, load := range loads {
		own, err := b.batchOnHb(ctx, load)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row{load.name + ", hb", short(own), "", true})
		if why := slurmUnavailable(); why != "" {
			rows = append(rows, row{load.name + ", Slurm", "SKIPPED: " + why, "", true})
			continue
		}
		peer, err := b.batchOnSlurm(ctx, load)
		if err != nil {
			return nil, err
		}
		ratio := peer.Seconds() / own.Seconds()
		rows = append(rows, row{load.name + ", Slurm", fmt.Sprintf("%s, %.1f times hb's", short(peer), ratio), "5 times", ratio >= 5})
	}
	return rows, nil
}

func (b *bench) batchOnHb(ctx context.Context, load batchLoad) (time.Duration, error) {
	nodes, end, err := b.clusterOf(batchMembers, func(i *instance) { i.flags = append(i.flags, "--slots", strconv.Itoa(batchSlots)) })
	if err != nil {
		return 0, err
	}
	defer end()
	if err := settled(ctx, nodes); err != nil {
		return 0, err
	}
	return b.timeBatch(ctx, load.jobs, load.hb, "HB="+b.hb, "HB_SOCKET="+nodes[0].socket())
}

func (b *bench) batchOnSlurm(ctx context.Context, load batchLoad) (time.Duration, error) {
	ctx, cancel := context.WithCancel(ctx)
	var s slurm
	defer s.exited.Wait()
	defer cancel()
	if err := s.start(ctx, b.dir); err != nil {
		return 0, err
	}
	took, err := b.timeBatch(ctx, load.jobs, load.slurm, s.env)
	if err != nil {
		return 0, err
	}
	return took, s.waitUntilIdle(ctx) // or the last jobs' slurmstepd would stay behind
}

// timeBatch runs the shell code submit, and waits until each job has appended a byte to a file.
func (b *bench) timeBatch(ctx context.Context, jobs int, submit string, env ...string) (time.Duration, error) {
	dir, err := os.MkdirTemp(b.dir, "batch")
	if err != nil {
		return 0, err
	}
	if err := os.WriteFile(filepath.Join(dir, "job"), []byte("#!/bin/sh\necho >>ran\n"), 0o644); err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, "sh", "-ec", submit)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	start := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w: %s", submit, err, out)
	}
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if info, err := os.Stat(filepath.Join(dir, "ran")); err == nil && info.Size() >= int64(jobs) {
			break
		}
	}
	return time.Since(start), ctx.Err()
}
