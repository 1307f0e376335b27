package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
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
	return slices.Concat(all, scriptedBugs, probeBugs, userBugs, execBugs, workerBugs, resultBugs, copyBugs, poolBugs, linkBugs, eventBugs, retentionBugs, fileBugs, leaseBugs, serviceBugs, libraryBugs, daemonBugs, inputBugs, scheduleBugs, voterRules, detectorRules, failoverBugs, logRules)
}

// runTest runs one test in the module at dir. It returns "" if the test passes.
func runTest(dir, name string) (string, error) {
	pkg := "core/sim"
	if before, after, ok := strings.Cut(name, "."); ok {
		pkg, name = before, after
	}
	test := exec.Command("go", "test", "-vet=off", "./"+pkg, "-run", "^"+name+"$")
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
