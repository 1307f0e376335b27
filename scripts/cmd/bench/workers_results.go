package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const (
	// resultWorkers is how many workers the pool for results has, and resultTasks how many tasks leave a file.
	resultWorkers = 10
	resultTasks   = 1000
	// resultRounds is how often each program is measured.
	resultRounds = 3
)

// resultFigures are the measurements of one program, one for each round.
type resultFigures struct {
	many, large, cpu, memory []float64
}

// workerResults measures what it costs that workers hand over their results. With --beside, it
// measures that program by turns, and compares.
func (b *bench) workerResults(ctx context.Context) ([]row, error) {
	programs := []string{b.hb}
	if b.beside() != "" {
		programs = append(programs, b.beside())
	}
	figures := make([]resultFigures, len(programs))
	for round := range resultRounds {
		for i, program := range programs {
			other := *b
			other.hb = program
			if err := other.measureResults(ctx, fmt.Sprintf("results-%d-%d", round, i), &figures[i]); err != nil {
				return nil, err
			}
		}
	}
	duration := func(s float64) string { return short(seconds(s)) }
	size := func(bytes float64) string { return fmt.Sprintf("%.1f MiB", bytes/(1<<20)) }
	compare := func(name string, format func(float64) string, of func(resultFigures) []float64) row {
		ours := summarizeCosts(of(figures[0]))
		if len(figures) == 1 {
			return row{name, ours.format(format), "", true}
		}
		theirs := summarizeCosts(of(figures[1]))
		measured := fmt.Sprintf("%s; %.2f × the hb beside (%s)", ours.format(format), ours.median/theirs.median, theirs.format(format))
		return row{name, measured, "", true}
	}
	return []row{
		compare(fmt.Sprintf("%d tasks with a small file each on %d workers, fetched", resultTasks, resultWorkers), duration,
			func(f resultFigures) []float64 { return f.many }),
		compare("one result of 1 GiB, until it is fetched", duration, func(f resultFigures) []float64 { return f.large }),
		compare("CPU of all nodes for a task without results", duration, func(f resultFigures) []float64 { return f.cpu }),
		compare("anonymous memory of an idle worker", size, func(f resultFigures) []float64 { return f.memory }),
	}, nil
}

// measureResults adds one round to the figures of b.hb.
func (b *bench) measureResults(ctx context.Context, name string, f *resultFigures) (err error) {
	p, err := b.newPool(ctx, name)
	defer func() {
		p.end()
		err = cmp.Or(err, os.RemoveAll(p.dir))
	}()
	if err != nil {
		return err
	}
	for range resultWorkers {
		worker, _, err := p.add(ctx, p.members[0].addr, "join", p.token, p.members[0].addr)
		if err != nil {
			return err
		}
		if err := worker.start(); err != nil {
			return err
		}
	}
	if _, err := p.do(ctx, "wait", "--timeout", "2m", fmt.Sprintf("workers=%d", resultWorkers)); err != nil {
		return err
	}
	if err := sleep(ctx, restful); err != nil {
		return err
	}
	_, memory := usage(p.nodes[len(p.nodes)-1].process.Process.Pid)
	cpu, err := p.batchCost(ctx, "--pool", "bench")
	if err != nil {
		return err
	}
	many, err := p.timeFetch(ctx, resultTasks, "echo $HB_ARRAY_INDEX >result")
	if err != nil {
		return err
	}
	large, err := p.timeFetch(ctx, 1, "head -c 1G /dev/zero >result")
	f.many, f.large = append(f.many, many.Seconds()), append(f.large, large.Seconds())
	f.cpu, f.memory = append(f.cpu, cpu.Seconds()), append(f.memory, float64(memory))
	return err
}

// timeFetch returns how long it takes to run a script so often, and to fetch the file that each run writes.
func (p *pool) timeFetch(ctx context.Context, tasks int, script string) (time.Duration, error) {
	to := filepath.Join(p.members[0].dir, fmt.Sprint("fetched-", tasks))
	began := time.Now()
	_, err := p.do(ctx, "run", "--pool", "bench", "--array", fmt.Sprintf("1-%d", tasks), "--fetch", "result:"+to+"/", "--", "sh", "-c", script)
	took := time.Since(began)
	if files, _ := filepath.Glob(filepath.Join(to, "*", "result")); err == nil && len(files) != tasks {
		err = fmt.Errorf("%d of %d results were fetched", len(files), tasks)
	}
	return took, err
}
