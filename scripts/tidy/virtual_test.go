package tidy

import (
	"go/ast"
	"strings"
)

// virtualTest is a fixture whose waits are all in virtual time.
const virtualTest = `package a

import (
	"testing/synctest"
	"time"
)

func bubble(f func()) { synctest.Test(nil, f) }
func pause() { <-time.After(1) }
func TestA() { bubble(func() { pause(); <-time.After(1) }) }
`

// A testPackage has the functions in the test files of one directory, by name. Methods of several
// types may share one.
type testPackage map[string][]*ast.FuncDecl

// inVirtualTime reports for each function in a test file whether only tests that use synctest reach it.
func (t *tree) inVirtualTime() map[*ast.FuncDecl]bool {
	packages := map[string]testPackage{}
	for _, f := range t.pick(func(f *file) bool { return f.imported()["synctest"] != "" }) {
		packages[f.dir] = testPackage{}
	}
	for _, f := range t.pick(func(f *file) bool { return f.test && packages[f.dir] != nil }) {
		for _, d := range f.ast.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok {
				packages[f.dir][fn.Name.Name] = append(packages[f.dir][fn.Name.Name], fn)
			}
		}
	}
	virtual := map[*ast.FuncDecl]bool{}
	for _, p := range packages {
		for name := range p {
			if strings.HasPrefix(name, "Test") {
				p.mark(name, virtual)
			}
		}
	}
	return virtual
}

// mark records the kind of time of a test for all functions that it reaches. Real time prevails.
func (p testPackage) mark(test string, virtual map[*ast.FuncDecl]bool) {
	names := map[string]bool{}
	p.reach(test, names)
	for name := range names {
		for _, fn := range p[name] {
			if soFar, seen := virtual[fn]; soFar || !seen {
				virtual[fn] = names["synctest"]
			}
		}
	}
}

// reach adds name to names, and all that its functions mention, directly or through others.
func (p testPackage) reach(name string, names map[string]bool) {
	names[name] = true
	for _, fn := range p[name] {
		for n := range ast.Preorder(fn) {
			if id, ok := n.(*ast.Ident); ok && !names[id.Name] {
				p.reach(id.Name, names)
			}
		}
	}
}
