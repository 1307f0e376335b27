package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"hb/core/api"
	"hb/core/sim/balance"
)

// realMixes returns the first five sound and the first five broken workloads that real nodes can
// play: lists of 3 to 20 seconds, in which no program comes or goes and no time limit is needed.
func realMixes() (all []*balance.Mix) {
	taken := map[bool]int{}
	for seed := uint64(1); len(all) < 10; seed++ {
		m := balance.NewMix(seed, balance.Patterns())
		if seed%2 == 0 {
			m.Fault = balance.Healthy
		}
		length := m.Unit * time.Duration(len(m.Lines)/balance.ScenarioMembers/m.Slots)
		playable := m.Mode == balance.List && !m.Checkpoints() && m.Fault != balance.Hangs && (m.Fault != balance.Missing || m.Faulty == balance.Span{Until: balance.Forever})
		if playable && length > 3*time.Second && length < 20*time.Second && len(m.Lines) < 500 && taken[m.Broken()] < 5 {
			all = append(all, m)
			taken[m.Broken()]++
		}
	}
	return all
}

// mixScript returns the program of a workload. Its argument is LINE:MILLISECONDS:EXIT.
func mixScript(m *balance.Mix, dir string) string {
	during := func(s balance.Span) string { return fmt.Sprintf("((t >= %d && t < %d))", s.From, s.Until) }
	text := fmt.Sprintf(`#!/bin/bash
cd %q
IFS=:; set -- $1; ms=$2
read t <began; ((t = (${EPOCHREALTIME/[.,]} - t) * 1000))
echo $1 $((${HB_NODE#n} - 1)) $t >>done
%s && exit 1
`, dir, during(m.Outage))
	if fault := map[balance.Fault]string{balance.Fails: "exit 1", balance.TurnsSlow: fmt.Sprintf("((ms *= %d))", balance.SlowBy)}[m.Fault]; fault != "" {
		text += fmt.Sprintf("[ $HB_NODE = %s ] && %s && %s\n", faultyMember, during(m.Faulty), fault)
	}
	return text + "sleep ${ms}e-3\nexit $3\n"
}

// balanceMix plays a generated workload on a new cluster.
func (b *bench) balanceMix(ctx context.Context, m *balance.Mix) (row, error) {
	job, err := newBalanceJob(b.dir, balance.Scenario{Fault: m.Fault})
	if err != nil {
		return row{}, err
	}
	job.slots = m.Slots
	nodes, end, err := b.clusterOf(balance.ScenarioMembers, job.prepare)
	if err != nil {
		return row{}, err
	}
	defer end()
	if err := errors.Join(os.WriteFile(job.program(), []byte(mixScript(m, job.dir)), 0o755), settled(ctx, nodes)); err != nil {
		return row{}, err
	}
	o := &balance.Outcome{}
	result, err := job.measure(func() error { return playMix(ctx, m, job.program(), nodes[0], o) })
	log, readErr := os.ReadFile(filepath.Join(job.dir, "done"))
	if err = errors.Join(err, readErr); err != nil || len(log) == 0 {
		return row{}, errors.Join(errors.New("the list did not run"), err)
	}
	for line := range strings.Lines(string(log)) {
		var a balance.Attempt
		if _, err := fmt.Sscan(line, &a.Line, &a.Member, &a.Start); err != nil {
			return row{}, err
		}
		o.Attempts = append(o.Attempts, a)
	}
	o.Took = result.took
	switch lost, good := m.Lost(o); {
	case m.Misblamed(o):
		return row{m.String(), "a sound member was blamed", "none", false}, nil
	case m.Broken():
		// The goal is a mean over many workloads, which core/sim/balance tests.
		return row{m.String(), fmt.Sprintf("%d of %d good lines lost", lost, good), "no sound member is blamed", true}, nil
	}
	took := fmt.Sprintf("%.1f s, first free slot %.1f s", o.Took.Seconds(), m.FirstFree(o).Seconds())
	return row{m.String(), took, fmt.Sprintf("≤ %.0f s", m.TimeLimit(o).Seconds()), o.Took <= m.TimeLimit(o)}, nil
}

// playMix runs the earlier work and the list, and records the warnings meanwhile.
func playMix(ctx context.Context, m *balance.Mix, program string, via *instance, o *balance.Outcome) error {
	for i := range m.Busy * m.Slots {
		spec := map[string]any{"on": fmt.Sprint("n", 1+i/m.Slots), "argv": []string{"sleep", fmt.Sprint(m.BusyFor.Seconds())}}
		if err := via.ask(ctx, "POST", "/v1/tasks", spec, &api.Submitted{}); err != nil {
			return err
		}
	}
	var list strings.Builder
	for i, l := range m.Lines {
		fmt.Fprintf(&list, "%d:%d:%d\n", i, l.Takes.Milliseconds(), map[bool]int{true: 1}[l.Bad])
	}
	run := exec.CommandContext(ctx, via.hb, "run", "--socket", via.socket(), "--each", "-", "--retries", strconv.Itoa(m.Retries), "--", program)
	run.Stdin = strings.NewReader(list.String())
	done := make(chan error, 1)
	go func() { done <- run.Run() }()
	for ended := false; !ended; {
		select {
		case err := <-done:
			if run.ProcessState == nil { // otherwise bad lines have made it fail
				return err
			}
			ended = true
		case <-time.After(250 * time.Millisecond):
		}
		var found api.Problems
		if err := via.ask(ctx, "GET", "/v1/problems", nil, &found); err != nil {
			return err
		}
		for _, p := range found.Problems {
			if p.Code == "member-fails" && p.Severity != api.Note {
				o.Warned[p.Subject[1]-'1'] = true
			}
		}
	}
	return nil
}
