package main

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"hb/scripts/simrun"
)

// bug is a mutant and what must catch it.
type bug struct {
	mutant
	// test names a scripted test, for a fault that no random seed has: TestName in core/sim, or
	// DIRECTORY.TestName. If it is empty, the seeds must catch the bug.
	test string
}

// planted returns all bugs.
func planted() (all []bug) {
	for _, m := range slices.Concat(mutants, timeMutants, networkMutants) {
		all = append(all, bug{mutant: m})
	}
	return slices.Concat(all, scriptedBugs, probeBugs, userBugs, placementBugs, execBugs, workerBugs, resultBugs, copyBugs, poolBugs, linkBugs, transferBugs, eventBugs, retentionBugs, fileBugs, leaseBugs, serviceBugs, libraryBugs, daemonBugs, inputBugs, scheduleBugs, voterRules, detectorRules, failoverBugs, aftermathBugs, huntBugs, logRules)
}

// runTest runs one test in the module at dir. It returns "" if the test passes.
func runTest(dir, name string, firstSeed int) (string, error) {
	pkg := "core/sim"
	if before, after, ok := strings.Cut(name, "."); ok {
		pkg, name = before, after
	}
	if slices.Contains(simrun.Packages(), pkg) {
		return runSimulation(dir, pkg, name, firstSeed)
	}
	test := exec.Command("go", "test", "-trimpath", "-vet=off", "-count=1", "-failfast", "./"+pkg, "-run", "^"+name+"$")
	test.Dir = dir
	out, err := test.CombinedOutput()
	switch {
	case err == nil:
		return "", nil
	case strings.Contains(string(out), "--- FAIL: "+name):
		return "caught by " + name, nil
	}
	return "", fmt.Errorf("the test failed in an unknown way: %w\n%.2000s", err, out)
}

// runSimulation is runTest for a test that makes worlds. It stops at the first seed that fails.
func runSimulation(dir, pkg, name string, firstSeed int) (string, error) {
	tests := simrun.Tests{Root: dir, Bin: dir, Packages: []string{pkg}, Pattern: "^" + name + "$", Args: []string{"-test.failfast"}}
	if name == hunt {
		tests.Args = append(tests.Args, fmt.Sprint("-seeds=", huntSeeds), fmt.Sprint("-from=", firstSeed))
		tests.Parts = huntSeeds / 10
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var failed simrun.Result
	err := tests.Run(ctx, simrun.Pool{}, func(r simrun.Result) {
		if r.Err != nil {
			failed = r
			stop()
		}
	})
	switch {
	case err != nil || failed.Err == nil:
		return "", err
	case name == hunt:
		return firstFailure(failed.Output)
	case strings.Contains(failed.Output, "--- FAIL: "+name):
		return "caught by " + name, nil
	}
	return "", fmt.Errorf("the test failed in an unknown way: %w\n%.2000s", failed.Err, failed.Output)
}
