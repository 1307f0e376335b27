package tidy

import (
	"go/ast"
	"slices"
	"strings"
)

// startupRule keeps costly values out of the initialization of hb's packages.
var startupRule = rule{
	name: "no work at the start",
	why:  "every command would pay for a regular expression or table that few use; sync.OnceValue makes it when it is needed",
	check: func(t *tree) (found []finding) {
		costly := []string{"regexp.MustCompile", "crc32.MakeTable", "template.Must"}
		for _, f := range t.pick(func(f *file) bool { return !f.test && !strings.HasPrefix(f.path, "scripts/") }) {
			visit := func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && slices.Contains(costly, dotted(call.Fun)) {
					found = append(found, t.at(f, call.Pos(), "%s runs at the start of every command", dotted(call.Fun)))
				}
				_, runsLater := n.(*ast.FuncLit)
				return !runsLater
			}
			for _, v := range globals(f.ast) {
				if v.value != nil {
					ast.Inspect(v.value, visit)
				}
			}
		}
		return found
	},
	bad:  globalFixtures(`var a = regexp.MustCompile("a")`, `var a = []any{crc32.MakeTable(1)}`),
	good: globalFixtures(`var a = sync.OnceValue(func() any { return regexp.MustCompile("a") })`)[0],
}
