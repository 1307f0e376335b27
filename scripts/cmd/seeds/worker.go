package main

import (
	"encoding/json"
	"io"
	"os"
	"runtime/pprof"
	"syscall"
	"time"

	"hb/core/sim"
	"hb/scripts/linear"
)

// verdict is what a worker says of one seed.
type verdict struct {
	Seed   uint64
	Report sim.Report
	// Failure is the error's text; empty when the seed is well.
	Failure string
	// Spent is the processor time of the first run.
	Spent time.Duration
}

// work runs one seed, and prints its verdict.
func work(s settings, out io.Writer) int {
	if err := json.NewEncoder(out).Encode(judge(s, s.seed)); err != nil {
		return 1
	}
	return 0
}

func judge(s settings, seed uint64) verdict {
	v := verdict{Seed: seed}
	begin := cpuTime()
	report, err := linear.Simulate(s.options(seed))
	v.Spent, v.Report = cpuTime()-begin, report
	if err == nil && !s.once {
		err = linear.Replay(s.options(seed), report)
	}
	if err != nil {
		v.Failure = err.Error()
	}
	return v
}

// cpuTime is the processor time of this process so far: on a machine that
// others use too, it says more than a wall clock.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// profile starts a CPU profile if a file is named.
func profile(name string) (stop func(), err error) {
	if name == "" {
		return func() {}, nil
	}
	f, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, err
	}
	return func() {
		pprof.StopCPUProfile()
		f.Close()
	}, nil
}
