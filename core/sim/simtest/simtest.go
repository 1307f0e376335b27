// Package simtest runs a simulation's test on many seeds, or on many rows of a table.
//
// A process can run only one simulated world at a time. [Each] therefore lets scripts/cmd/simrun
// divide the seeds of a test among processes. It adds these flags, which follow -args in go test:
//
//	-full       run the full count of seeds; plain go test runs the short count
//	-seeds N    run N seeds
//	-from N     begin with seed N
//	-seed N     run only seed N
//	-trace      print every event and effect
//	-part K/N   run only every Nth seed, beginning with the Kth (from 0)
package simtest

import (
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	full  = flags().Bool("full", false, "run the full count of seeds")
	count = flags().Uint64("seeds", 0, "run so many seeds")
	from  = flags().Uint64("from", 0, "the first seed")
	only  = flags().Int64("seed", -1, "run this seed only")
	trace = flags().Bool("trace", false, "print every event and effect")
	part  = flags().String("part", "", "run only this share of the seeds, like 0/4")
)

// flags returns the flags of go test. A tool that imports this package keeps its own.
func flags() *flag.FlagSet {
	if testing.Testing() {
		return flag.CommandLine
	}
	return new(flag.FlagSet)
}

// Divisible is the line by which a test tells the runner that -part divides it.
const Divisible = "simtest: divisible"

// Counts says which seeds a test runs unless the flags choose others.
type Counts struct {
	Short, Full uint64 // how many, without and with -full
	First       uint64
}

// Full reports whether tests are to run their full counts.
func Full() bool { return *full }

// Trace returns where a world is to write its trace, or nil.
func Trace() io.Writer {
	if *trace {
		return os.Stdout
	}
	return nil
}

// Each runs play in one subtest for each seed. A subtest that fails prints the command that replays
// it. The test must make no world outside of Each, because each of its processes would repeat that.
func Each(t *testing.T, c Counts, play func(t *testing.T, seed uint64)) {
	t.Helper()
	seeds, err := c.seeds()
	if err != nil {
		t.Fatal(err)
	}
	if *part != "" {
		fmt.Println(Divisible)
	}
	if len(seeds) == 0 {
		fmt.Printf("simtest: -part %s has no seed of %s\n", *part, t.Name())
	}
	test := t.Name()
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Failed() {
					t.Log("replay:", replayCommand(test, seed))
				}
			})
			play(t, seed)
		})
	}
}

// seeds returns the seeds that this process runs.
func (c Counts) seeds() (seeds []uint64, err error) {
	first := max(c.First, *from)
	n := c.Short
	switch {
	case *only >= 0:
		first = uint64(*only)
		n = 1
	case *count > 0:
		n = *count
	case *full:
		n = c.Full
	}
	var index uint64
	parts := uint64(1)
	if *part != "" {
		if _, err := fmt.Sscanf(*part, "%d/%d", &index, &parts); err != nil || index >= parts {
			return nil, fmt.Errorf("-part %s: want K/N with K below N", *part)
		}
	}
	for i := index; i < n; i += parts {
		seeds = append(seeds, first+i)
	}
	return seeds, nil
}

// replayCommand returns the command that traces one seed of a test.
func replayCommand(test string, seed uint64) string {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
	dir, _ := os.Getwd() // without it, the command works in the package's directory
	command := fmt.Sprintf("go test %s -run '%s' -v -args -seed %d -trace", dir, pattern, seed)
	if *full {
		command += " -full" // a table may have other rows without it
	}
	if shift := os.Getenv("HB_SIM_SHIFT"); shift != "" {
		command = "HB_SIM_SHIFT=" + shift + " " + command
	}
	return command
}
