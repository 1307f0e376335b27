// Command same checks that the work tree behaves like an earlier commit. It runs
// random seeds and the tests that make worlds on both, and names those whose
// traces differ.
//
// Usage:
//
//	scripts/soak same REV [--seeds 300] [--run PATTERN]
//	scripts/soak same REV --trace NAME
//	scripts/soak same REV --ledger [--seeds 300]
//
// With --trace it shows the first line that differs in one run; NAME is a seed
// or a test. Results are kept in the user's cache directory by the checksum of
// the program that gave them, so a second comparison runs only what has changed.
//
// With --ledger both replay drawn logs instead (core/sim/replay), and it shows the first
// entry and the first field that differ. REV must be hb 0.8 or later.
//
// The exit code is 1 if a trace differs or a run fails, and 2 if the comparison
// cannot be made.
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
)

func main() {
	flags := flag.NewFlagSet("scripts/soak same REV", flag.ExitOnError)
	seeds := flags.Int("seeds", 300, "how many seeds to run")
	pattern := flags.String("run", ".", "run only the scenarios that match this `pattern`")
	trace := flags.String("trace", "", "show the first difference in this `seed or test`")
	ledger := flags.Bool("ledger", false, "compare only the ledgers, after each entry of drawn logs")
	if len(os.Args) < 2 || strings.HasPrefix(os.Args[1], "-") {
		flags.Usage()
		os.Exit(2)
	}
	_ = flags.Parse(os.Args[2:]) // exits on error
	same, err := run(os.Args[1], *seeds, *pattern, *trace, *ledger)
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "same:", err)
		os.Exit(2)
	case !same:
		os.Exit(1)
	}
}

// run builds both sides and reports whether they behave alike.
func run(rev string, seeds int, pattern, trace string, ledger bool) (same bool, err error) {
	dir, err := os.MkdirTemp("", "hb-same-")
	if err != nil {
		return false, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	builds, err := checkOut(rev, dir)
	if err != nil {
		return false, err
	}
	if ledger {
		return compareLedgers(builds, seeds)
	}
	for _, b := range builds {
		if err := b.compileSeeds(); err != nil {
			return false, err
		}
	}
	if trace != "" {
		return traceBoth(builds, trace)
	}
	var results [2]result
	for i, b := range builds {
		if results[i], err = b.runAll(seeds, pattern); err != nil {
			return false, err
		}
	}
	return report(os.Stdout, rev, results[0], results[1]), nil
}

// traceBoth runs one seed or test on both builds, and prints the first difference.
func traceBoth(builds [2]build, name string) (same bool, err error) {
	var traces [2][]string
	for i, b := range builds {
		if traces[i], err = b.trace(name); err != nil {
			return false, err
		}
	}
	return reportFirstDifference(os.Stdout, traces[0], traces[1]), nil
}
