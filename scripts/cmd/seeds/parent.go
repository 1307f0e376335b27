package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hb/core/machinekit/mark"
	"io"
	"os"
	"os/exec"
	"time"

	"golang.org/x/term"
)

// parallel spreads the seeds over worker processes and adds up their verdicts.
func parallel(s settings) int {
	t := collect(s, employ)
	return t.close()
}

// collect calls worker in s.jobs goroutines, until all seeds have run or s.most have failed. It then
// cancels the seeds that still run, since a bug can make a seed very slow.
func collect(s settings, worker func(context.Context, settings, <-chan uint64, chan<- verdict) (died bool)) total {
	seeds, verdicts := make(chan uint64), make(chan verdict)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() {
		defer close(seeds)
		for i := range s.seeds {
			select {
			case seeds <- s.from + i:
			case <-ctx.Done():
				return
			}
		}
	}()
	for range s.jobs {
		go func() {
			for ctx.Err() == nil && worker(ctx, s, seeds, verdicts) {
			}
			verdicts <- verdict{} // this job has ended
		}()
	}
	t := total{settings: s, begin: time.Now(), terminal: term.IsTerminal(int(os.Stderr.Fd()))}
	for ended := 0; ended < s.jobs; {
		v := <-verdicts
		if v.Seed == 0 {
			ended++
			continue
		}
		if ctx.Err() != nil {
			continue
		}
		t.add(v)
		if v.Failure != "" && t.failed == s.most {
			stop()
		}
	}
	return t
}

// employ starts one worker and gives it seeds while it lives; true says that it
// died of one, and another is needed.
func employ(ctx context.Context, s settings, seeds <-chan uint64, verdicts chan<- verdict) bool {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	cmd := exec.CommandContext(ctx, self, "--worker", "--nodes", fmt.Sprint(s.nodes), "--time", s.time.String(),
		fmt.Sprintf("--calm=%t", s.calm), "--detector="+s.detector, "--spread="+s.spread, fmt.Sprintf("--once=%t", s.once))
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		panic(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		panic(err)
	}
	if err := cmd.Start(); errors.Is(err, context.Canceled) {
		return false
	} else if err != nil {
		panic(err)
	}
	defer cmd.Wait()
	defer in.Close()
	return feed(in, out, seeds, verdicts)
}

func feed(in io.Writer, out io.Reader, seeds <-chan uint64, verdicts chan<- verdict) (died bool) {
	answers := json.NewDecoder(bufio.NewReader(out))
	for seed := range seeds {
		v := verdict{Seed: seed}
		_, err := fmt.Fprintln(in, seed)
		if err == nil {
			err = answers.Decode(&v)
		}
		if err != nil {
			v.Failure = fmt.Sprintf("seed %d: its process died: %v", seed, err)
		}
		verdicts <- v
		if err != nil {
			return true
		}
	}
	return false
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
