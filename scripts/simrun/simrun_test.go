package simrun

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const toyTests = `package toy

import (
	"os"
	"syscall"
	"testing"

	"hb/simtest"
)

func TestSeeds(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 1, Full: 10}, func(t *testing.T, seed uint64) { println("played", seed, protocol) })
}

func TestBadSeed(t *testing.T) {
	simtest.Each(t, simtest.Counts{Full: 10}, func(t *testing.T, seed uint64) {
		if seed == 3 {
			t.Fatal("wrong")
		}
	})
}

func TestBadPanic(t *testing.T) { panic("no") }
func TestBadKill(t *testing.T)  { syscall.Kill(os.Getpid(), syscall.SIGKILL) }
func TestBadExit(t *testing.T)  { syscall.Exit(0) }
func TestSkips(t *testing.T)    { t.Skip("SKIPPED: no root") }
`

// toyModule returns the tests of a module that has a copy of package simtest.
func toyModule(t *testing.T, pattern string) Tests {
	simtest, err := os.ReadFile("../../core/sim/simtest/simtest.go")
	if err != nil {
		t.Fatal(err)
	}
	tests := Tests{Root: t.TempDir(), Packages: []string{"toy"}, Pattern: pattern}
	write(t, tests, "go.mod", "module hb\n\ngo 1.24\n")
	write(t, tests, "simtest/simtest.go", string(simtest))
	write(t, tests, "toy/toy_test.go", toyTests)
	write(t, tests, "toy/toy.go", "package toy\n\nconst protocol = 1\n")
	write(t, tests, "testdata/released/abc/schema", "1")
	return tests
}

func write(t *testing.T, tests Tests, name, text string) {
	t.Helper()
	if err := store(filepath.Join(tests.Root, name), []byte(text)); err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, tests Tests, pool Pool) (report Report, output string) {
	t.Helper()
	err := tests.Run(t.Context(), pool, func(r Result) {
		report.Add(r)
		output += r.Output
	})
	if err != nil {
		t.Fatal(err)
	}
	return report, output
}

func TestEachSeedRunsOnceAndEachKindOfFailureCounts(t *testing.T) {
	tests := toyModule(t, "")
	cache := t.TempDir()
	for _, jobs := range []int{1, 4} {
		report, output := run(t, tests, Pool{Jobs: jobs, Cache: cache})
		var got []string
		for _, v := range report.Verdicts() {
			got = append(got, strings.TrimSpace(v.Word+" "+v.Name+" "+v.Reason))
		}
		want := []string{
			"FAILED toy.TestBadExit", "FAILED toy.TestBadKill", "FAILED toy.TestBadPanic", "FAILED toy.TestBadSeed",
			"PASSED toy.TestSeeds", "SKIPPED toy.TestSkips no root",
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		played := regexp.MustCompile(`played \d`).FindAllString(output, -1)
		slices.Sort(played)
		if len(played) != 10 || len(slices.Compact(played)) != 10 {
			t.Errorf("got %q, want each of ten seeds once", played)
		}
		if want := "-run '^TestBadSeed$' -v -args -seed 3"; !strings.Contains(output, want) {
			t.Errorf("the output lacks %s:\n%s", want, output)
		}
	}
}

func TestAPatternWithoutAMatchFails(t *testing.T) {
	tests := toyModule(t, "Nothing")
	if err := tests.Run(t.Context(), Pool{}, func(Result) {}); err == nil {
		t.Error("no error for a test that does not exist")
	}
	tests.Pattern = "TestSeeds/nothing"
	if report, _ := run(t, tests, Pool{}); report.Failed == 0 {
		t.Error("no failure for a subtest that does not exist")
	}
}

func TestTheCacheIsMissedAfterEachChangeThatMatters(t *testing.T) {
	tests := toyModule(t, "TestSkips")
	pool := Pool{Cache: t.TempDir()}
	run(t, tests, pool)
	for _, c := range []struct {
		what   string
		change func()
		cached int
	}{
		{"the manual", func() { write(t, tests, "man/hb.1.md", "new") }, 1},
		{"a protocol", func() { write(t, tests, "toy/toy.go", "package toy\n\nconst protocol = 2\n") }, 0},
		{"a schema", func() { write(t, tests, "testdata/released/abc/schema", "2") }, 0},
		{"the shift", func() { tests.Env = []string{"HB_SIM_SHIFT=7"} }, 0},
		{"the cases of properties", func() { tests.Env = []string{"RAPID_SEED=7"} }, 0},
		{"a flag", func() { tests.Short = true }, 0},
	} {
		c.change()
		if report, _ := run(t, tests, pool); report.Cached != c.cached {
			t.Errorf("after a change of %s, %d units came from the cache, want %d", c.what, report.Cached, c.cached)
		}
	}
}

func TestAUnitThatHangsFails(t *testing.T) {
	var got error
	Pool{Limit: time.Millisecond}.Run(t.Context(), []Unit{{Program: "sleep", Args: []string{"1000"}, Dir: t.TempDir()}}, func(r Result) []Unit {
		got = r.Err
		return nil
	})
	if got == nil || !strings.Contains(got.Error(), "no verdict") {
		t.Errorf("got %v, want no verdict", got)
	}
}

func TestACancelledPoolEndsItsUnits(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	hangs := Unit{Program: "sleep", Args: []string{"1000"}, Dir: t.TempDir()}
	results := 0
	Pool{Jobs: 2}.Run(ctx, []Unit{hangs, {Program: "false"}, hangs}, func(Result) []Unit {
		results++
		cancel()
		return nil
	})
	if results != 1 {
		t.Errorf("got %d results, want 1", results)
	}
}
