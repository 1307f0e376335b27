// Command gotest runs the tests of the module's packages for scripts/test. It prints the
// output of failed tests, and otherwise only these lines:
//
//	PASSED package.Test
//	FAILED package.Test
//	SKIPPED package.Test: reason
//	PROGRESS 12 of 84 packages done; running: commands core/daemon
//
// Usage: go run ./scripts/cmd/gotest [-race] [-only=PART] [flags of go test]
//
// The race detector makes a program up to ten times slower, so -race is only for packages
// of hb in which something runs at the same time as something else: not for most of them,
// nor for simulations and the tools below scripts, which compute for minutes, each worker
// by itself. And results are taken from the cache only of packages that start no programs:
// go test does not see when a program changes or is installed.
//
// The packages whose tests make worlds go through package simrun, which has a cache of its own.
//
// PART is simulations (with all else that only computes), race (what the race detector is for) or
// clusters (the rest, which starts programs).
//
// With -short, the packages of tools and experiments are skipped without being built.
//
// The exit code is 1 when a test fails or does not build.
package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

func main() {
	race := slices.Contains(os.Args, "-race")
	flags := slices.DeleteFunc(slices.Clone(os.Args[1:]), func(flag string) bool { return flag == "-race" || strings.HasPrefix(flag, "-only=") })
	all, err := packages()
	if err != nil {
		fmt.Fprintln(os.Stderr, "gotest:", err)
		os.Exit(1)
	}
	for _, flag := range os.Args {
		if part, is := strings.CutPrefix(flag, "-only="); is {
			maps.DeleteFunc(all, func(k kind, _ []string) bool { return k.part() != part })
		}
	}
	short := slices.Contains(flags, "-short")
	niceness := 10
	if short {
		skipTools(all)
		niceness = 2 // or else a run beside other programs would take ten times as long
	}
	var runs sync.WaitGroup // side by side: those with real nodes wait for most of their time
	var failed atomic.Bool
	out := newSummary(os.Stdout)
	if names := all[simulation]; len(names) > 0 {
		delete(all, simulation)
		runs.Go(func() {
			if !out.simulate(names, short, niceness) {
				failed.Store(true)
			}
		})
	}
	for _, names := range all {
		out.packages += len(names)
	}
	for kind, names := range all {
		args := append([]string{"go", "test", "-json"}, flags...)
		if kind == pure {
			args = append([]string{"env", "GOGC=400", "GOMEMLIMIT=2GiB"}, args...) // small heaps and much garbage
			args = append([]string{"nice", "-n", strconv.Itoa(niceness)}, args...) // tests with real clocks go first
		} else {
			args = append(args, "-count=1")
		}
		if kind == concurrent {
			// The tests of commands hold one place for most of the run, and mostly wait.
			args = append(args, "-p", strconv.Itoa(runtime.GOMAXPROCS(0)+1))
		}
		if kind == concurrent && race {
			args = append(args, "-race")
		}
		runs.Go(func() {
			if err := run(out, append(args, names...)); err != nil {
				fmt.Fprintln(os.Stderr, "gotest:", err)
				failed.Store(true)
			}
		})
	}
	runs.Wait()
	if failed.Load() {
		os.Exit(1)
	}
}

// skipTools removes the packages of tools and experiments, and prints a line for each.
func skipTools(all map[kind][]string) {
	tool := regexp.MustCompile(`/(scripts/(cmd/.*|linear|simrun|systemd)|sim/(lab|balance))$`)
	for kind, names := range maps.Clone(all) {
		delete(all, kind)
		for _, name := range names {
			if tool.MatchString(name) {
				fmt.Printf("SKIPPED %s: SKIPPED by -short: this whole package is NOT tested in this run\n", name)
			} else {
				all[kind] = append(all[kind], name)
			}
		}
	}
}

// run runs a command line of go test -json, and tells what is worth it.
func run(out *summary, args []string) error {
	test := exec.Command(args[0], args[1:]...)
	test.Stderr = os.Stderr
	events, err := test.StdoutPipe()
	if err != nil {
		return err
	}
	if err := test.Start(); err != nil {
		return err
	}
	fault := out.read(events)
	if err := test.Wait(); err != nil {
		return err
	}
	return fault
}
