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
	// test names a scripted test of core/sim, for a fault that no random seed has. If it is
	// empty, the seeds must catch the bug.
	test string
}

// planted returns all bugs.
func planted() (all []bug) {
	for _, m := range slices.Concat(mutants, timeMutants, networkMutants) {
		all = append(all, bug{mutant: m})
	}
	return slices.Concat(all, scriptedBugs, probeBugs)
}

// runTest runs one test of the simulator in the module at dir. It returns "" if the test passes.
func runTest(dir, name string) (string, error) {
	test := exec.Command("go", "test", "./core/sim", "-run", "^"+name+"$")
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
