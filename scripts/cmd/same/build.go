package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hb/core/sim"
	"hb/scripts/simrun"
)

// A build is one side of the comparison.
type build struct {
	source string // the root of the module
	bin    string // the directory of its programs
}

// checkOut unpacks rev below dir, and returns its side and that of the work tree.
func checkOut(rev, dir string) ([2]build, error) {
	builds := [2]build{{filepath.Join(dir, "source"), filepath.Join(dir, "old")}, {".", filepath.Join(dir, "new")}}
	archive := filepath.Join(dir, "source.tar")
	if _, err := output("git", "archive", "--prefix=source/", "-o", archive, rev); err != nil {
		return builds, err
	}
	_, err := output("tar", "-xf", archive, "-C", dir)
	return builds, err
}

// compileSeeds builds the program that runs seeds.
func (b build) compileSeeds() error {
	_, err := output("go", "build", "-C", b.source, "-trimpath", "-buildvcs=false", "-o", filepath.Join(b.bin, "seeds"), "./scripts/cmd/seeds")
	return err
}

// A recording says what the worlds of a build print, and takes the result of each unit.
type recording struct {
	what string // a value of sim.RecordVariable
	pool simrun.Pool
	done func(simrun.Result)
}

func (r recording) env() []string { return []string{sim.RecordVariable + "=" + r.what} }

// runSeeds runs count seeds from the first.
func (b build) runSeeds(first, count uint64, r recording) error {
	program := filepath.Join(b.bin, "seeds")
	inputs, err := simrun.Checksum(program)
	if err != nil {
		return err
	}
	var units []simrun.Unit
	for i := range count {
		seed := fmt.Sprint(first + i)
		units = append(units, simrun.Unit{Name: seed, Program: program, Args: []string{"--once", "--seed", seed}, Env: r.env(), Inputs: inputs})
	}
	r.pool.Run(context.Background(), units, func(result simrun.Result) []simrun.Unit {
		r.done(result)
		return nil
	})
	return nil
}

// runScenarios runs the tests that match a pattern. hb 0.9 had some of them in packages of their own.
func (b build) runScenarios(pattern string, r recording) error {
	packages := slices.DeleteFunc(append(simrun.Packages(), "core/sim/chaostest", "core/sim/pooldrill"), func(dir string) bool {
		_, err := os.Stat(filepath.Join(b.source, dir))
		return err != nil
	})
	tests := simrun.Tests{Root: b.source, Packages: packages, Pattern: pattern, Env: r.env()}
	if r.what == "lines" { // they are compared in their order
		tests.Parts = 1
	}
	return tests.Run(context.Background(), r.pool, r.done)
}

// runAll runs the scenarios that match pattern, and the first seeds.
func (b build) runAll(seeds int, pattern string) (result, error) {
	all := result{hashes: map[string][]string{}}
	hashes := recording{"hashes", simrun.Pool{Cache: simrun.OpenCache()}, func(r simrun.Result) {
		failed := len(all.failed)
		all.parse(r.Output)
		if r.Err != nil && len(all.failed) == failed {
			all.failed = append(all.failed, r.Name)
		}
	}}
	if err := errors.Join(b.runScenarios(pattern, hashes), b.runSeeds(1, uint64(seeds), hashes)); err != nil {
		return all, err
	}
	if len(all.hashes) == 0 {
		return all, errors.New("a build has recorded no hash: the commit is older than this tool, or nothing was selected")
	}
	return all, nil
}

// trace returns the lines of the traces of a seed or test, each after its hash.
func (b build) trace(name string) (lines []string, err error) {
	r := recording{what: "lines", done: func(r simrun.Result) {
		for line := range strings.Lines(r.Output) {
			if line, ok := strings.CutPrefix(line, sim.RecordPrefix); ok {
				lines = append(lines, strings.TrimSpace(line))
			}
		}
	}}
	if seed, notANumber := strconv.ParseUint(name, 10, 64); notANumber == nil {
		err = b.runSeeds(seed, 1, r)
	} else {
		err = b.runScenarios("^"+strings.ReplaceAll(name, "/", "$/^")+"$", r)
	}
	if err == nil && len(lines) == 0 {
		err = fmt.Errorf("%s has simulated nothing", name)
	}
	return lines, err
}
