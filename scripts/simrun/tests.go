package simrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"hb/core/sim/simtest"
)

// Packages returns the packages whose tests make worlds, by their directories in the module.
func Packages() []string {
	return []string{"scripts/linear", "core/sim", "scripts/cmd/seeds", "scripts/cmd/goals"}
}

// Tests says which tests to run, and how.
type Tests struct {
	Root     string   // of the module; "" is the current directory
	Bin      string   // an absolute directory that keeps the test programs for the next run; "" is a temporary one
	Packages []string // by their directories
	Pattern  string   // as for go test -run; "" is all
	Short    bool     // run with -short and the short counts of seeds, instead of the full ones
	Parts    int      // into how many units the seeds of a test are divided; 0 is 8
	Args     []string // more flags of the test programs
	Env      []string
}

// A program is the compiled test of a package.
type program struct {
	pkg       string
	unit      Unit // without a name and arguments
	divisible bool // it has the flags of package simtest
}

// Run builds the tests, runs them, and calls done with the result of each unit. A unit is named like
// the [Verdict] of its test. Run returns an error only if the tests do not build, or none matches.
func (t Tests) Run(ctx context.Context, pool Pool, done func(Result)) error {
	bin, err := os.MkdirTemp("", "hb-simrun-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(bin) }()
	var units []Unit
	for _, pkg := range t.Packages {
		p, err := t.build(ctx, pkg, cmp.Or(t.Bin, bin))
		if err != nil {
			return err
		}
		some, err := t.list(p)
		if err != nil {
			return err
		}
		units = append(units, some...)
	}
	if len(units) == 0 {
		return fmt.Errorf("no test matches %q", t.Pattern)
	}
	pool.Run(ctx, units, func(r Result) []Unit {
		r.Err = cmp.Or(r.Err, checkVerdict(r))
		done(r)
		return t.otherParts(r)
	})
	return nil
}

// build compiles the test of a package into the directory bin.
func (t Tests) build(ctx context.Context, pkg, bin string) (program, error) {
	u := Unit{Program: filepath.Join(bin, strings.ReplaceAll(pkg, "/", "-")), Dir: filepath.Join(t.Root, pkg), Env: t.Env}
	build := exec.CommandContext(ctx, "go", "test", "-c", "-trimpath", "-buildvcs=false", "-vet=off", "-ldflags=-s -w", "-o", u.Program, ".")
	build.Dir = u.Dir
	if out, err := build.CombinedOutput(); err != nil {
		return program{}, fmt.Errorf("%s does not build: %w\n%s", pkg, err, out)
	}
	released := filepath.Join(t.Root, "testdata", "released")
	inputs, err := Checksum(u.Program, released+"/list", released+"/*/schema", u.Dir+"/testdata/*/*/*")
	u.Inputs = inputs
	usage, _ := exec.CommandContext(ctx, u.Program, "-help").CombinedOutput() // list reports a program that does not run
	return program{pkg, u, strings.Contains(string(usage), "\n  -part ")}, err
}

// list returns the first unit of each test that matches.
func (t Tests) list(p program) (units []Unit, err error) {
	top, _, _ := strings.Cut(t.Pattern, "/")
	subtests := t.Pattern[len(top):]
	names, err := exec.Command(p.unit.Program, "-test.list", cmp.Or(top, ".")).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%s does not list its tests: %w\n%s", p.pkg, err, names)
	}
	for name := range strings.FieldsSeq(string(names)) {
		if strings.HasPrefix(name, "Benchmark") {
			continue
		}
		u := p.unit
		u.Name = p.pkg + "." + name
		u.Args = slices.Concat([]string{"-test.v", "-test.run=^" + name + "$" + subtests}, t.Args)
		if t.Short {
			u.Args = append(u.Args, "-test.short")
		} else if p.divisible {
			u.Args = append(u.Args, "-full", t.partFlag(0))
		}
		units = append(units, u)
	}
	return units, nil
}

func (t Tests) parts() int            { return cmp.Or(t.Parts, 8) }
func (t Tests) partFlag(i int) string { return fmt.Sprintf("-part=%d/%d", i, t.parts()) }

// otherParts returns the remaining units of a test whose first unit has run only a share of its seeds.
func (t Tests) otherParts(first Result) (units []Unit) {
	last := len(first.Args) - 1
	if first.Args[last] != t.partFlag(0) || !strings.Contains(first.Output, simtest.Divisible+"\n") {
		return nil
	}
	for i := 1; i < t.parts(); i++ {
		u := first.Unit
		u.Args = append(slices.Clone(u.Args[:last]), t.partFlag(i))
		units = append(units, u)
	}
	return units
}

// checkVerdict returns an error unless the test of a unit has said that it has passed or was skipped.
func checkVerdict(r Result) error {
	if strings.Contains(r.Output, "testing: warning: no tests to run") {
		return errors.New("no subtest matches")
	}
	if !slices.ContainsFunc(verdicts(r), func(v Verdict) bool { return v.Name == r.Name && v.Word != Failed }) {
		return errors.New("it has ended without a verdict")
	}
	return nil
}
