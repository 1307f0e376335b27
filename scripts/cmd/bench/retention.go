package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hb/core/api"
)

// retentionCosts is what ended tasks cost one program.
type retentionCosts struct {
	restart, queried, witness float64       // peak RSS in MiB
	stall                     time.Duration // the slowest small request beside the queries
	young, aged               time.Duration // processor time for a batch
}

// retention measures what ended tasks cost, beside another hb.
func (b *bench) retention(ctx context.Context) ([]row, error) {
	var costs []retentionCosts
	for _, program := range []string{b.hb, b.beside()} {
		if program == "" {
			continue
		}
		var c retentionCosts
		if err := errors.Join(b.agedNode(ctx, program, &c), b.witness(ctx, program, &c)); err != nil {
			return nil, fmt.Errorf("%s: %w", program, err)
		}
		costs = append(costs, c)
	}
	figure := func(name, unit string, goal float64, of func(retentionCosts) float64) row {
		r := row{name, fmt.Sprintf("%.1f %s", of(costs[0]), unit), fmt.Sprintf("≤ %g %s", goal, unit), of(costs[0]) <= goal}
		if goal == 0 {
			r.goal, r.met = "", true
		}
		if len(costs) > 1 {
			r.measured += fmt.Sprintf(" (beside: %.1f)", of(costs[1]))
		}
		return r
	}
	with := fmt.Sprintf("with %d ended tasks: ", b.ended)
	return []row{
		figure(with+"peak RSS of a restart", "MiB", 128, func(c retentionCosts) float64 { return c.restart }),
		figure(with+"peak RSS under queries", "MiB", 128, func(c retentionCosts) float64 { return c.queried }),
		figure(with+"slowest answer beside them", "ms", 0, func(c retentionCosts) float64 { return c.stall.Seconds() * 1000 }),
		figure(with+"processor for a batch", "× new", 1.2, func(c retentionCosts) float64 { return float64(c.aged) / float64(c.young) }),
		figure("peak RSS of an idle member while 8,000 tasks print 8 KiB", "MiB", 64, func(c retentionCosts) float64 { return c.witness }),
	}, nil
}

// started returns a cluster of a program in which all see each other and the first leads.
func (b *bench) started(ctx context.Context, program string, n int) ([]*instance, func(), error) {
	nodes, end, err := b.clusterOf(n, func(i *instance) { i.hb, i.flags = program, []string{"--slots", "8"} })
	if err != nil {
		return nil, nil, err
	}
	for _, i := range nodes {
		i.client.Timeout = 10 * time.Minute
	}
	return nodes, end, nodes[0].await(ctx, 10*time.Millisecond, "see all members", func() bool { return nodes[0].sees(ctx, n) && nodes[0].led(ctx) })
}

func (i *instance) led(ctx context.Context) bool {
	var l api.Leader
	return i.ask(ctx, "GET", "/v1/leader", nil, &l) == nil && l.Confirmed
}

func (b *bench) agedNode(ctx context.Context, program string, c *retentionCosts) error {
	nodes, end, err := b.started(ctx, program, 1)
	if end != nil {
		defer end()
	}
	if err != nil {
		return err
	}
	i := nodes[0]
	if c.young, err = i.batchCost(ctx); err != nil {
		return err
	}
	for left := b.ended; left > 0; left -= 10_000 {
		if err := i.endMany(ctx, min(left, 10_000)); err != nil {
			return err
		}
	}
	for fence := range 16_000 { // what a minutely schedule prints in eleven days
		if err := os.WriteFile(filepath.Join(i.data(), "spool", fmt.Sprint(9e11+int64(fence))), nil, 0o600); err != nil {
			return err
		}
	}
	if c.aged, err = i.batchCost(ctx); err != nil {
		return err
	}
	if err := errors.Join(i.kill(), i.start(), i.await(ctx, 10*time.Millisecond, "lead again", func() bool { return i.led(ctx) })); err != nil {
		return err
	}
	c.restart = i.peakRSS()
	c.stall, err = i.underQueries(ctx)
	c.queried = i.peakRSS()
	return err
}

// endMany makes tasks that have ended: all wait for one that is cancelled.
func (i *instance) endMany(ctx context.Context, n int) error {
	var first api.Submitted
	if err := i.ask(ctx, "POST", "/v1/tasks", map[string]any{"argv": []string{"true"}, "at": time.Now().Add(time.Hour)}, &first); err != nil {
		return err
	}
	body := fmt.Appendf(nil, `{"argv":["true"],"env":["A=1","B=2"],"after":[%q]}`, first.Task)
	var begun atomic.Int64
	errs := make([]error, 64)
	var clients sync.WaitGroup
	for k := range errs {
		clients.Go(func() {
			for errs[k] == nil && begun.Add(1) < int64(n) {
				errs[k] = i.post(ctx, "/v1/tasks", body)
			}
		})
	}
	clients.Wait()
	return errors.Join(append(errs, i.post(ctx, "/v1/tasks/"+first.Task+"/cancel", nil))...)
}

// batchCost returns the processor time that the node and its runner take for lines that print.
func (i *instance) batchCost(ctx context.Context) (time.Duration, error) {
	spent := func() (all time.Duration) {
		for _, pid := range append(childrenOf(i.process.Process.Pid), i.process.Process.Pid) {
			cpu, _ := usage(pid)
			all += cpu
		}
		return all
	}
	before := spent()
	err := i.each(ctx, 1000, "--", "printf", `%5000s\n`)
	return spent() - before, err
}

// childrenOf returns the children of a process.
func childrenOf(pid int) (pids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // the pattern is good
	for _, list := range lists {
		text, _ := os.ReadFile(list) // its thread may have ended
		for word := range strings.FieldsSeq(string(text)) {
			if _, err := fmt.Sscan(word, &pid); err == nil {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// each runs hb run --each with the given number of lines.
func (i *instance) each(ctx context.Context, lines int, args ...string) error {
	c := exec.CommandContext(ctx, i.hb, append([]string{"run", "--each", "-"}, args...)...)
	c.Env, c.Stdin = append(os.Environ(), "HB_SOCKET="+i.socket()), strings.NewReader(strings.Repeat("x\n", lines))
	return c.Run()
}

// underQueries has eight clients search all tasks and two list them, and returns the longest time
// that a small request takes meanwhile.
func (i *instance) underQueries(ctx context.Context) (slowest time.Duration, err error) {
	errs := make([]error, 10)
	var running atomic.Int64
	running.Store(int64(len(errs)))
	for k := range errs {
		path := "/v1/tasks?newest=true&limit=50&since=" + time.Now().UTC().Add(time.Hour).Format(time.RFC3339)
		if k < 2 {
			path = "/v1/tasks"
		}
		go func() {
			defer running.Add(-1)
			errs[k] = i.discard(ctx, path)
		}()
	}
	for running.Load() > 0 {
		began := time.Now()
		err = cmp.Or(err, i.discard(ctx, "/v1/leader?stale=true"))
		slowest = max(slowest, time.Since(began))
		time.Sleep(time.Millisecond)
	}
	return slowest, errors.Join(append(errs, err)...)
}

// discard reads an answer of any length.
func (i *instance) discard(ctx context.Context, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://hb"+path, nil)
	if err != nil {
		return err
	}
	answer, err := i.client.Do(request)
	if err != nil {
		return err
	}
	if _, err = io.Copy(io.Discard, answer.Body); answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%w: %s: %s", errAnswer, path, answer.Status)
	}
	return errors.Join(err, answer.Body.Close())
}

func (b *bench) witness(ctx context.Context, program string, c *retentionCosts) error {
	nodes, end, err := b.started(ctx, program, 2)
	if end != nil {
		defer end()
	}
	for range 2 {
		if err == nil {
			err = nodes[0].each(ctx, 4000, "--on", nodes[0].name, "--", "sh", "-c", `printf "%4095s\n" $1; printf "%4095s\n" $1 >&2`, "sh")
		}
	}
	if err == nil {
		c.witness = nodes[1].peakRSS()
	}
	return err
}

// peakRSS returns the largest resident set of the node's process so far, in MiB; NaN if unknown.
func (i *instance) peakRSS() float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", i.process.Process.Pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	if _, bad := fmt.Sscan(rest, &kib); err != nil || bad != nil {
		return math.NaN()
	}
	return kib / 1024
}
