// Command simrun runs the tests that make simulated worlds, on all cores and with their full counts
// of seeds. It prints the failures with the commands that replay them, and the most expensive tests.
//
// Usage, in the root of the module:
//
//	go run ./scripts/cmd/simrun [flags] [-- flags of the tests]
//
// The exit code is 1 if a test fails, and 2 if none can be run.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"hb/scripts/simrun"
)

func main() {
	tests := simrun.Tests{Packages: simrun.Packages()}
	pool := simrun.Pool{Cache: simrun.OpenCache()}
	flag.StringVar(&tests.Pattern, "run", "", "run only the tests that match this `pattern`")
	flag.BoolVar(&tests.Short, "short", false, "skip the slow tests, and run the short counts of seeds")
	flag.IntVar(&tests.Parts, "parts", 8, "divide the seeds of a test into so many units")
	flag.IntVar(&pool.Jobs, "jobs", 0, "run so many processes at a time; 0 is one for each core")
	only := flag.String("package", "", "run only the tests in this `directory`")
	failFast := flag.Bool("failfast", false, "stop at the first unit that fails")
	verbose := flag.Bool("v", false, "print the output of all units")
	flag.Parse()
	tests.Args = flag.Args()
	if *only != "" {
		tests.Packages = []string{*only}
	}

	ctx, stop := context.WithCancel(context.Background())
	var report simrun.Report
	err := tests.Run(ctx, pool, func(r simrun.Result) {
		report.Add(r)
		if r.Err != nil {
			fmt.Print(r.Failure())
		} else if *verbose {
			fmt.Print(r.Output)
		}
		if r.Err != nil && *failFast {
			stop()
		}
	})
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "simrun:", err)
		os.Exit(2)
	}
	fmt.Println(&report)
	if report.Failed > 0 {
		os.Exit(1)
	}
}
