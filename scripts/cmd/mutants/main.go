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
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

func main() {
	only := flag.String("only", "", "plant only bugs whose name holds this")
	seeds := flag.Int("seeds", 200, "how many seeds a bug may survive")
	logs := flag.String("select-logs", "", "instead, reduce this `file` of recorded logs to those that catch level bugs")
	flag.Parse()
	var missed int
	var err error
	if *logs != "" {
		err = selectLogs(*logs)
	} else {
		missed, err = run(*only, *seeds)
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

// run plants each bug whose name contains only, and counts those that survive or cannot be tried.
func run(only string, seeds int) (missed int, err error) {
	levelBugs, err := findLevelBugs(".")
	if err != nil {
		return 0, err
	}
	levelBugs = slices.DeleteFunc(levelBugs, func(b levelBug) bool { return !strings.Contains(b.name, only) })
	if len(levelBugs) == 0 && !slices.ContainsFunc(planted(), func(b bug) bool { return strings.Contains(b.name, only) }) {
		return 0, fmt.Errorf("the name of no bug contains %q", only)
	}
	dir, err := os.MkdirTemp("", "hb-mutants-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	if err := copyModule(dir); err != nil {
		return 0, err
	}
	for _, m := range planted() {
		if !strings.Contains(m.name, only) {
			continue
		}
		found, err := m.hunt(dir, seeds)
		switch {
		case err != nil:
			missed++
			found = "ERROR " + err.Error()
		case found == "":
			missed++
			found = "SURVIVED " + cmp.Or(m.test, fmt.Sprintf("%d seeds", seeds))
		}
		fmt.Printf("%-45s %s\n", m.name, found)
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

// hunt plants the bug, runs seeds until one fails, and takes the bug out again.
// It says what failed; nothing when all seeds were well.
func (m bug) hunt(dir string, seeds int) (string, error) {
	for _, c := range m.changes {
		path := filepath.Join(dir, c.file)
		before, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		if n := strings.Count(string(before), c.is); n != 1 {
			return "", fmt.Errorf("%s has %d places that read %q; bring the bug up to date", c.file, n, c.is)
		}
		if err := os.WriteFile(path, []byte(strings.Replace(string(before), c.is, c.becomes, 1)), 0o644); err != nil {
			return "", err
		}
		defer os.WriteFile(path, before, 0o644)
	}
	if m.test != "" {
		return runTest(dir, m.test)
	}
	bin := filepath.Join(dir, "seeds.bin")
	build := exec.Command("go", "build", "-ldflags=-s", "-o", bin, "./scripts/cmd/seeds")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("does not build: %w\n%s", err, out)
	}
	out, err := exec.Command(bin, "--seeds", fmt.Sprint(seeds), "--failures", "1", "--once").CombinedOutput()
	if err == nil {
		return "", nil
	}
	return firstFailure(string(out))
}

// violation is the first line of a failed seed: "seed 7 at 12s: invariant: …".
var violation = regexp.MustCompile(`(?m)^seed (\d+)( at [^:]*)?: ([^:\n]*).*$`)

func firstFailure(out string) (string, error) {
	found := violation.FindStringSubmatch(out)
	if found == nil {
		return "", fmt.Errorf("the seeds failed in an unknown way:\n%.2000s", out)
	}
	return fmt.Sprintf("caught by seed %s: %s", found[1], found[3]), nil
}
