// Package simrun runs simulations on all cores.
//
// A simulated world replaces crypto/rand.Reader, so a process can run only one at a time. A [Pool]
// therefore runs each [Unit] of work in a process of its own. [Tests] makes such units of the tests
// of the packages that make worlds. All tools that run simulations go through this package.
package simrun

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"
	"time"
)

// A Unit is one run of a program.
type Unit struct {
	Name    string
	Program string
	Args    []string
	Dir     string
	Env     []string // in addition to that of this process
	// Inputs is the checksum of the program and its data, from [Checksum]. Without it, the unit is not cached.
	Inputs string
}

// A Result is the outcome of running one unit.
type Result struct {
	Unit
	Output string // standard output and standard error
	Err    error  // nil if the program has exited with 0
	CPU    time.Duration
	Cached bool
}

// A Pool runs units side by side.
type Pool struct {
	Jobs     int           // how many at a time; 0 means one for each core
	Limit    time.Duration // for each; 0 means half an hour
	Cache    string        // the directory for the output of those that have succeeded; "" means none
	Niceness int
}

// Run runs the units in their order. It calls done with each result, one at a time, and runs the
// units that done returns next. When ctx ends, Run kills what still runs, and drops the results.
func (p Pool) Run(ctx context.Context, units []Unit, done func(Result) []Unit) {
	results := make(chan Result)
	running := 0
	for {
		for len(units) > 0 && running < cmp.Or(p.Jobs, runtime.NumCPU()) && ctx.Err() == nil {
			go func(u Unit) { results <- p.run(ctx, u) }(units[0])
			units = units[1:]
			running++
		}
		if running == 0 {
			return
		}
		r := <-results
		running--
		if ctx.Err() != nil {
			continue
		}
		if next := done(r); len(next) > 0 {
			units = slices.Concat(next, units)
		}
	}
}

// run runs one unit, unless the cache has its output.
func (p Pool) run(ctx context.Context, u Unit) Result {
	env := slices.Concat(os.Environ(), []string{"GOMAXPROCS=1", "GOGC=400"}, u.Env)
	entry := cacheEntry(p.Cache, u, env)
	if out, err := os.ReadFile(entry); err == nil {
		return Result{Unit: u, Output: string(out), Cached: true}
	}
	limit := cmp.Or(p.Limit, 30*time.Minute)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nice", slices.Concat([]string{"-n", fmt.Sprint(p.Niceness), u.Program}, u.Args)...)
	cmd.Dir = u.Dir
	cmd.Env = env
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) } // a Go program prints where it hangs
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	r := Result{Unit: u, Output: string(out), Err: err}
	if state := cmd.ProcessState; state != nil {
		r.CPU = state.UserTime() + state.SystemTime()
	}
	switch {
	case ctx.Err() != nil:
		r.Err = fmt.Errorf("no verdict within %v", limit)
	case err == nil && entry != "":
		_ = store(entry, out) // the unit merely runs again next time
	}
	return r
}
