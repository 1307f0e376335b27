package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
)

// storedLogs matches the logs that the test of core/sim/replay verifies.
const storedLogs = "testdata/released/*/logs.gob.gz"

// huntLevelBugs activates each bug in turn. It counts those that survive without a reason in
// harmlessLevelBugs, and those that are caught although they have one.
func huntLevelBugs(dir string, bugs []levelBug) (missed int, err error) {
	if len(bugs) == 0 {
		return 0, nil
	}
	b, err := plantLevelBugs(dir, bugs)
	if err != nil {
		return 0, err
	}
	logs, err := filepath.Glob(storedLogs)
	if err != nil {
		return 0, err
	}
	const ledger = "core/consensus/ledger"
	packages := []string{ledger}
	for _, bug := range bugs {
		if pkg := filepath.Dir(bug.file); !slices.Contains(packages, pkg) {
			packages = append(packages, pkg)
		}
	}
	for _, pkg := range packages {
		if err := b.compile("test", "-c", "-vet=off", "./"+pkg); err != nil {
			return 0, err
		}
	}
	slices.Reverse(packages) // the ledger's tests take longest
	if failure := b.firstFailure(logs, packages); failure != "" {
		return 0, fmt.Errorf("the checks fail without a bug: %s", failure)
	}
	for _, bug := range bugs {
		failure := b.firstFailure(logs, packages, bug)
		reason, listed := harmlessLevelBugs[bug.name]
		verdict := "caught: " + failure
		switch {
		case failure == "" && listed:
			verdict = "harmless: " + reason
		case failure == "":
			missed++
			verdict = "SURVIVED: write a test, or give the reason in harmlessLevelBugs"
		case listed:
			missed++
			verdict = "STALE in harmlessLevelBugs, because it is " + verdict
		}
		fmt.Printf("%-70s %s\n", bug.name, verdict)
	}
	return missed, nil
}

// firstFailure replays logs and runs the short tests of packages, as scripts/test does.
func (b levelBuild) firstFailure(logs, packages []string, active ...levelBug) string {
	for _, file := range logs {
		if failure := b.verify(file, active...); failure != "" {
			return failure
		}
	}
	for _, pkg := range packages {
		cmd := exec.Command(b.path(filepath.Base(pkg)+".test"), "-test.short", "-test.failfast", "-test.timeout=5m")
		cmd.Dir = pkg
		if failure := failureOf(cmd, active...); failure != "" {
			return failure
		}
	}
	return ""
}
