package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"

	"hb/core/machinekit/mark"
	"hb/scripts/simrun"
)

// parallel runs each seed in a process of its own, and adds up the verdicts.
func parallel(s settings) int {
	self, err := os.Executable()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	t := collect(s, self)
	return t.close()
}

// collect runs a worker program on the seeds, until all have run or s.most have failed. It then ends
// those that still run, since a bug can make a seed very slow.
func collect(s settings, program string) total {
	var units []simrun.Unit
	for i := range s.seeds {
		seed := fmt.Sprint(s.from + i)
		units = append(units, simrun.Unit{Name: seed, Program: program, Args: []string{
			"--worker", "--seed", seed, "--nodes", fmt.Sprint(s.nodes), "--time", s.time.String(),
			fmt.Sprintf("--calm=%t", s.calm), "--detector=" + s.detector, "--spread=" + s.spread, fmt.Sprintf("--once=%t", s.once),
		}})
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	t := total{settings: s, begin: time.Now(), terminal: term.IsTerminal(int(os.Stderr.Fd()))}
	simrun.Pool{Jobs: s.jobs}.Run(ctx, units, func(r simrun.Result) []simrun.Unit {
		v := verdictOf(r)
		t.add(v)
		if v.Failure != "" && t.failed == s.most {
			stop()
		}
		return nil
	})
	return t
}

// verdictOf returns the verdict in the last line of a worker's output, and passes the other lines on.
func verdictOf(r simrun.Result) (v verdict) {
	last := strings.LastIndex(strings.TrimSpace(r.Output), "\n") + 1
	fmt.Fprint(os.Stderr, r.Output[:last])
	err := r.Err
	if err == nil {
		err = json.Unmarshal([]byte(r.Output[last:]), &v)
	}
	if err != nil {
		v.Seed, _ = strconv.ParseUint(r.Name, 10, 64)
		v.Failure = fmt.Sprintf("seed %d: its process died: %v", v.Seed, err)
	}
	return v
}

// total adds up verdicts and shows how far it is.
type total struct {
	settings
	begin    time.Time
	terminal bool
	done     uint64
	failed   int
	spent    time.Duration
	steps    uint64
	tasks    int
	runs     int
	faults   int
	marks    [mark.Count]int // how many seeds reached each
}

func (t *total) add(v verdict) {
	t.done++
	t.spent += v.Spent
	t.steps += v.Report.Steps
	t.tasks += v.Report.Tasks
	t.runs += v.Report.Executions
	t.faults += v.Report.Faults
	for m, hit := range v.Report.Marks {
		if hit {
			t.marks[m]++
		}
	}
	if v.Failure != "" {
		t.failed++
		t.clear()
		fmt.Printf("%s\n\n", v.Failure)
	}
	if t.terminal {
		fmt.Fprintf(os.Stderr, "\r%d of %d seeds, %d failed, %s", t.done, t.seeds, t.failed, t.rate())
	}
}

func (t *total) clear() {
	if t.terminal {
		fmt.Fprint(os.Stderr, "\r\x1b[K")
	}
}

func (t *total) rate() string {
	simulated := t.time.Seconds() * float64(t.done)
	return fmt.Sprintf("%.0f × real time a core", simulated/max(t.spent.Seconds(), 1e-9))
}

// close prints the totals and gives the exit code.
func (t *total) close() int {
	t.clear()
	missed := t.printMarks()
	fmt.Printf("%d seeds of %d nodes and %s, each %s: %d failed\n", t.done, t.nodes, t.time,
		map[bool]string{true: "once", false: "twice with equal hashes"}[t.once], t.failed)
	fmt.Printf("%d faults, %d tasks acknowledged, %d executions, %d steps\n", t.faults, t.tasks, t.runs, t.steps)
	fmt.Printf("%s (goal: 100), %s in all on %d processes\n", t.rate(), time.Since(t.begin).Round(time.Second), t.jobs)
	if t.failed > 0 || missed {
		return 1
	}
	return 0
}

// seedsForAllMarks is how many seeds must reach every mark between them.
const seedsForAllMarks = 2000

// printMarks prints how many seeds reached each mark, and reports whether too many have missed one.
func (t *total) printMarks() (missed bool) {
	fmt.Println(" seeds  in which")
	for m, n := range t.marks {
		verdict := ""
		if n == 0 && t.done >= seedsForAllMarks && !t.calm {
			verdict, missed = ": NEVER REACHED", true
		}
		fmt.Printf("%6d  %v%s\n", n, mark.Mark(m), verdict)
	}
	return missed
}
