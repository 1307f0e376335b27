package tidy

import (
	"go/ast"
	"go/types"
	"slices"

	"hb/scripts/simrun"
)

// simulationsRule: the runner knows every package that makes worlds.
var simulationsRule = rule{
	name: "simulations",
	why:  "go test runs a package's worlds on one core, and scripts/soak same does not see them",
	check: func(t *tree) (found []finding) {
		makers := []string{"sim.New", "sim.Run", "sim.Hunt", "sim.PoolDrill", "linear.Simulate", "linear.Replay"}
		unlisted := func(f *file) bool { return !slices.Contains(simrun.Packages(), f.dir) }
		for _, f := range t.pick(unlisted) {
			ast.Inspect(f.ast, func(n ast.Node) bool {
				if call, is := n.(*ast.CallExpr); is && slices.Contains(makers, types.ExprString(call.Fun)) {
					found = append(found, t.at(f, call.Pos(), "makes a world: add its package to simrun.Packages"))
				}
				return true
			})
		}
		return found
	},
	bad:  []fixture{{"core/sim/more/a_test.go": "package more\n\nvar _ = sim.New(o)\n"}},
	good: fixture{"scripts/linear/a_test.go": "package linear\n\nvar _ = sim.New(o)\n"},
}
