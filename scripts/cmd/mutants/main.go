// Command mutants plants bugs in a temporary copy of the module and runs the
// simulator's seeds there: a check that never fails proves nothing. It prints
// which seed caught each bug, and by which invariant, and fails when one
// survives.
//
// The bugs whose names begin with "level:" are derived from the ledger's source (levels.go). The
// logs of the releases or the ledger's own tests must catch them.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

func main() {
	only := flag.String("only", "", "plant only bugs whose name matches this `pattern`")
	from := flag.Int("from", 1, "the first seed, also of the hunt")
	seeds := flag.Int("seeds", 200, "how many seeds a bug may survive")
	logs := flag.String("select-logs", "", "instead, reduce this `file` of recorded logs to those that catch level bugs")
	flag.Parse()
	var missed int
	var err error
	if *logs != "" {
		err = selectLogs(*logs)
	} else {
		missed, err = run(*only, seedRange{*from, *seeds})
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if missed > 0 {
		fmt.Printf("%d not caught\n", missed)
		os.Exit(1)
	}
}

// run plants each bug whose name matches a pattern, and counts those that survive or cannot be tried.
func run(pattern string, seeds seedRange) (missed int, err error) {
	only, err := regexp.Compile(pattern)
	if err != nil {
		return 0, err
	}
	levelBugs, err := findLevelBugs(".")
	if err != nil {
		return 0, err
	}
	levelBugs = slices.DeleteFunc(levelBugs, func(b levelBug) bool { return !only.MatchString(b.name) })
	bugs := slices.DeleteFunc(planted(), func(b bug) bool { return !only.MatchString(b.name) })
	if len(levelBugs)+len(bugs) == 0 {
		return 0, fmt.Errorf("the name of no bug matches %q", pattern)
	}
	dir, err := os.MkdirTemp("", "hb-mutants-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	shared := filepath.Join(dir, "shared")
	single := filepath.Join(dir, "single")
	var variants []variant
	for _, m := range bugs {
		variants = append(variants, m.variants(".")...)
	}
	if err := cmp.Or(copyModule(single), copyModule(shared), plantVariants(shared, variants)); err != nil {
		return 0, err
	}
	for _, m := range bugs {
		began := time.Now()
		var found string
		if m.variants(".") != nil {
			found, err = m.hunt(shared, seeds)
		} else {
			found, err = m.huntAlone(single, seeds)
		}
		switch {
		case err != nil:
			missed++
			found = "ERROR " + err.Error()
		case found == "":
			missed++
			found = "SURVIVED " + cmp.Or(m.test, fmt.Sprintf("%d seeds", seeds.count))
		}
		fmt.Printf("%-45s %s (%.0f s)\n", m.name, found, time.Since(began).Seconds())
	}
	missedLevels, err := huntLevelBugs(dir, levelBugs)
	return missed + missedLevels, err
}

// copyModule copies the sources of the simulator and of hb, which some tests build, to dir.
func copyModule(dir string) error {
	for _, name := range []string{"commands", "core", "man", "netutil", "scripts/cmd", "scripts/linear", "scripts/simrun"} {
		if err := os.CopyFS(filepath.Join(dir, name), os.DirFS(name)); err != nil {
			return err
		}
	}
	for _, name := range []string{"go.mod", "go.sum", "main.go"} {
		data, err := os.ReadFile(name)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), data, 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// change is one place in the source that becomes another.
type change struct{ file, is, becomes string }

// A seedRange says which seeds may catch a bug.
type seedRange struct{ first, count int }

// huntAlone plants the bug in the module at dir, hunts it, and takes it out again.
func (m bug) huntAlone(dir string, seeds seedRange) (string, error) {
	sound, faulty, err := m.sources(dir)
	if err != nil {
		return "", err
	}
	if err := writeFiles(dir, faulty); err != nil {
		return "", err
	}
	found, err := m.hunt(dir, seeds)
	return found, errors.Join(err, writeFiles(dir, sound))
}

// hunt activates a planted bug, and runs its test, or seeds until one fails. It returns what has
// failed, or "" if nothing has.
func (m bug) hunt(dir string, seeds seedRange) (string, error) {
	if err := os.Setenv("HB_PLANTED", m.name); err != nil {
		return "", err
	}
	if m.test != "" {
		return runTest(dir, m.test, seeds.first)
	}
	bin := filepath.Join(dir, "seeds.bin")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s", "-o", bin, "./scripts/cmd/seeds")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("does not build: %w\n%s", err, out)
	}
	out, err := exec.Command(bin, "--seeds", fmt.Sprint(seeds.count), "--from", fmt.Sprint(seeds.first), "--failures", "1", "--once").CombinedOutput()
	if err == nil {
		return "", nil
	}
	return firstFailure(string(out))
}

// violation is the first line of a failed seed: "seed 7 at 12s: invariant: …".
var violation = regexp.MustCompile(`(?m)^(?: +hunt_test.go:\d+: )?seed (\d+)( at [^:]*)?: ([^:\n]*).*$`)

func firstFailure(out string) (string, error) {
	found := violation.FindStringSubmatch(out)
	if found == nil {
		return "", fmt.Errorf("the seeds failed in an unknown way:\n%.2000s", out)
	}
	return fmt.Sprintf("caught by seed %s: %s", found[1], found[3]), nil
}
