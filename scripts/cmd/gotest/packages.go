package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"hb/scripts/simrun"
)

// listed is what go list tells of a package, or of one as its tests have it.
type listed struct {
	ImportPath, Dir, ForTest string
	GoFiles, Deps            []string
	Module                   *struct{ Main bool }
}

// kind says how a package is tested.
type kind int

const (
	pure       kind = iota // it only computes: results are cached
	outward                // it starts other programs
	concurrent             // it does several things at once, and is neither a tool nor a simulation
	simulation             // its tests make worlds, and go through package simrun
)

// part returns the part of scripts/test --all that tests such packages.
func (k kind) part() string {
	return [...]string{pure: "simulations", simulation: "simulations", concurrent: "race", outward: "clusters"}[k]
}

// traits is a set of behaviours found in source code.
type traits uint8

const (
	startsPrograms traits = 1 << iota
	startsGoroutines
)

// kindOf classifies a package by the traits of its tests and of all that they import from the
// module. The goroutines of tools and simulations are independent workers.
func kindOf(name string, t traits) kind {
	switch {
	case slices.Contains(simrun.Packages(), strings.TrimPrefix(name, "hb/")):
		return simulation
	case t&startsGoroutines != 0 && !strings.Contains(name, "/scripts/") && !strings.Contains(name+"/", "/sim/"):
		return concurrent
	case t&startsPrograms != 0:
		return outward
	}
	return pure
}

// packages lists those that have tests.
func packages() (map[kind][]string, error) {
	list := exec.Command("go", "list", "-deps", "-test", "-json=ImportPath,Dir,ForTest,GoFiles,Deps,Module", "./...")
	// The patterns of -gcflags in GOFLAGS would be matched against each package, which takes seconds.
	list.Env = append(os.Environ(), "GOFLAGS=-buildvcs=false")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, err
	}
	tested, does := map[kind][]string{}, map[string]traits{}
	files := map[string]int{} // by package, with its tests
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listed
		if err := d.Decode(&p); err != nil {
			return nil, err
		}
		if p.Module == nil || !p.Module.Main {
			continue
		}
		if name, isTest := strings.CutSuffix(p.ImportPath, ".test"); isTest {
			var all traits
			for _, dep := range p.Deps { // they were listed before it
				all |= does[dep]
			}
			tested[kindOf(name, all)] = append(tested[kindOf(name, all)], name)
			continue
		}
		name, _, _ := strings.Cut(p.ImportPath, " [") // the variant for tests is "name [name.test]"
		files[name] = max(files[name], len(p.GoFiles))
		for _, file := range p.GoFiles {
			found, err := traitsOf(filepath.Join(p.Dir, file))
			if err != nil {
				return nil, err
			}
			does[p.ImportPath] |= found
		}
	}
	files["hb/commands"] = math.MaxInt32 // its tests are scripts in testdata, which wait for minutes
	for _, names := range tested {
		// The packages with the most files take longest, so they start first.
		slices.SortFunc(names, func(a, b string) int { return cmp.Or(files[b]-files[a], cmp.Compare(a, b)) })
	}
	return tested, nil
}

// traitsOf looks for os/exec and go statements in a file, and for what starts goroutines for it: Go of
// a group, AfterFunc, Parallel of a test, a server.
func traitsOf(name string) (traits, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
	if err != nil {
		return 0, err
	}
	found, test := traits(0), strings.HasSuffix(name, "_test.go")
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			found |= startsGoroutines
		case *ast.ImportSpec:
			switch n.Path.Value {
			case `"net/http"`:
				found |= startsGoroutines
			case `"os/exec"`:
				found |= startsPrograms
			}
		case *ast.CallExpr:
			f, is := n.Fun.(*ast.SelectorExpr)
			if is && (f.Sel.Name == "Go" || f.Sel.Name == "AfterFunc" || f.Sel.Name == "Parallel" && test) {
				found |= startsGoroutines
			}
		}
		return true
	})
	return found, nil
}
