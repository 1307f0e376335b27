package tidy

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// statementRule: the header of an if holds no statement that its condition does not test.
var statementRule = rule{
	name: "one statement a line",
	why:  "a reader takes the header of an if for a condition: put the statement on a line of its own",
	check: func(t *tree) (found []finding) {
		old := strings.Split(string(t.texts[foldedList]), "\n")
		hides := map[string]bool{}
		for _, f := range t.pick(func(f *file) bool { return !f.generated }) {
			for n := range ast.Preorder(f.ast) {
				s, ok := n.(*ast.IfStmt)
				if !ok || !hidesStatement(s) {
					continue
				}
				hides[f.path] = true
				if !slices.Contains(old, f.path) {
					found = append(found, t.at(f, s.Pos(), "this if hides a statement that its condition does not test"))
				}
			}
		}
		for i, path := range old {
			if strings.HasSuffix(path, ".go") && !hides[path] {
				found = append(found, finding{foldedList, i + 1, path + " needs no exception any more"})
			}
		}
		return found
	},
	bad: []fixture{
		{"core/a.go": "package core\n\nfunc f() { if e.stopped = true; e.left {} }\n"},
		{"core/a.go": "package core\n\nfunc f() { if g(); done {} }\n"},
		{"core/a_test.go": "package core\n\nfunc f() { if n++; done {} }\n"},
		{"core/a.go": "package core\n", foldedList: "core/a.go\n"},
	},
	good: fixture{
		"core/a.go":   "package core\n\nfunc f() { if err = g(); err != nil {}; if v, ok := m[k]; !ok {}; if e.n++; e.n > 1 {} }\n",
		"core/old.go": "package core\n\nfunc f() { if g(); done {} }\n",
		foldedList:    "core/old.go\n",
	},
}

// foldedList names the files that are older than the rule, and still break it.
const foldedList = "scripts/tidy/folded.txt"

// hidesStatement reports whether s begins with a statement, and tests nothing that this sets.
func hidesStatement(s *ast.IfStmt) bool {
	var set []ast.Expr
	switch init := s.Init.(type) {
	case nil:
		return false
	case *ast.AssignStmt:
		set = init.Lhs
	case *ast.IncDecStmt:
		set = []ast.Expr{init.X}
	}
	for n := range ast.Preorder(s.Cond) {
		tested, ok := n.(ast.Expr)
		if ok && slices.ContainsFunc(set, func(e ast.Expr) bool { return types.ExprString(e) == types.ExprString(tested) }) {
			return false
		}
	}
	return true
}
