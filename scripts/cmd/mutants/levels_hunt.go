package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// storedLogs matches the logs that the test of core/sim/replay verifies.
const storedLogs = "testdata/released/*/logs.gob.gz"

// huntLevelBugs activates each bug in turn. It returns the number of bugs that survive without a
// reason in harmlessLevelBugs, are caught although they have one, or remain undecided.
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
		verdict, ok := levelVerdict(b.firstFailure(logs, packages, bug), harmlessLevelBugs[bug.name])
		if !ok {
			missed++
		}
		fmt.Printf("%-70s %s\n", bug.name, verdict)
	}
	return missed, nil
}

// levelVerdict returns the text to print for a bug, and whether the result is acceptable. The failure
// is empty if all checks passed, and the reason is empty unless the bug is listed as harmless.
func levelVerdict(failure, reason string) (verdict string, ok bool) {
	switch {
	case strings.HasPrefix(failure, "panic: test timed out"), failure == "signal: killed":
		return "UNDECIDED, so repeat it on a quiet machine: " + failure, false
	case failure == "" && reason != "":
		return "harmless: " + reason, true
	case failure == "":
		return "SURVIVED: write a test, or give the reason in harmlessLevelBugs", false
	case reason != "":
		return "STALE in harmlessLevelBugs, because it is caught: " + failure, false
	}
	return "caught: " + failure, true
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
