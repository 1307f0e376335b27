package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"

	"hb/core/sim/replay"
)

// wholeLogs is how many logs are kept in any case. They show what the newest level means, with which
// only later releases will compare.
const wholeLogs = 12

// selectLogs reduces a file of recorded logs to a few that catch the same level bugs, apart from those
// that the stored logs catch already.
func selectLogs(file string) error {
	dir, err := os.MkdirTemp("", "hb-mutants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	logs, err := replay.ReadFile(file)
	if err != nil {
		return err
	}
	bugs, err := findLevelBugs(".")
	if err != nil {
		return err
	}
	b, err := plantLevelBugs(dir, bugs)
	if err != nil {
		return err
	}
	stored, err := filepath.Glob(storedLogs)
	if err != nil {
		return err
	}
	if failure := b.firstFailure(append(stored, file), nil); failure != "" {
		return fmt.Errorf("the replay fails without a bug: %s", failure)
	}
	for _, name := range stored {
		bugs, _ = b.sift(name, bugs)
	}
	var kept []replay.Log
	for i, log := range logs {
		if err := replay.WriteFile(b.path("log"), logs[i:i+1]); err != nil {
			return err
		}
		var needed int
		bugs, needed = b.sift(b.path("log"), bugs)
		if i >= wholeLogs {
			log.Steps = log.Steps[:min(needed, len(log.Steps))]
		}
		if len(log.Steps) > 0 {
			kept = append(kept, log)
		}
	}
	fmt.Printf("kept %d of %d logs; %d bugs are left to other tests\n", len(kept), len(logs), len(bugs))
	return replay.WriteFile(file, kept)
}

// sift returns the bugs that a log does not catch, and how many of its steps catch the others. Most
// logs catch nothing new, so it activates all bugs together, and bisects only after a failure.
func (b levelBuild) sift(log string, bugs []levelBug) (survivors []levelBug, steps int) {
	failure := b.verify(log, bugs...)
	if failure == "" {
		return bugs, 0
	}
	if half := len(bugs) / 2; half > 0 {
		first, firstSteps := b.sift(log, bugs[:half])
		second, secondSteps := b.sift(log, bugs[half:])
		return slices.Concat(first, second), max(firstSteps, secondSteps)
	}
	var seed, step int
	if _, err := fmt.Sscanf(failure, "seed %d, step %d:", &seed, &step); err != nil {
		return nil, math.MaxInt // a panic does not name its step
	}
	return nil, step + 1
}
