package tidy

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"
)

const (
	// maxMethods is how many methods a type may have.
	maxMethods = 120
	// maxHostMethods is how many methods a part of a node may ask of its host.
	maxHostMethods = 12
)

// largeTypes lists the types that have more than maxMethods. Add none; a count may only fall.
func largeTypes() map[string]int {
	return map[string]int{
		"core/node.Node":              193,
		"core/consensus/ledger.State": 310,
		"core/consensus/replog.Log":   140,
	}
}

// receiverType returns the name of the type that a method belongs to.
func receiverType(method *ast.FuncDecl) (name string) {
	ast.Inspect(method.Recv.List[0].Type, func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok && name == "" {
			name = id.Name
		}
		return name == ""
	})
	return name
}

// methodsRule: no type grows beyond maxMethods.
var methodsRule = rule{
	name: "methods",
	why:  "every method can reach every field, so a type with hundreds cannot be read or tested in pieces: give new state a type of its own",
	check: func(t *tree) (found []finding) {
		counts, places := map[string]int{}, map[string]*file{}
		for _, f := range t.pick(func(f *file) bool { return !f.test && !f.generated }) {
			for _, d := range f.ast.Decls {
				if method, ok := d.(*ast.FuncDecl); ok && method.Recv != nil {
					name := f.dir + "." + receiverType(method)
					counts[name]++
					places[name] = f
				}
			}
		}
		for name, count := range counts {
			f := places[name]
			switch listed, large := largeTypes()[name]; {
			case count > max(listed, maxMethods):
				found = append(found, t.at(f, f.ast.Package, "%s has %d methods, more than %d", name, count, max(listed, maxMethods)))
			case large && count < listed:
				found = append(found, t.at(f, f.ast.Package, "%s has only %d methods now: lower its count in largeTypes", name, count))
			}
		}
		return found
	},
	bad: []fixture{
		{"a/a.go": "package a\n\n" + repeated("func (*T[E]) m%d() {}\n", maxMethods), "a/b.go": "package a\n\nfunc (T[E]) last() {}\n"},
		{"core/node/a.go": "package node\n\n" + repeated("func (*Node) m%d() {}\n", largeTypes()["core/node.Node"]+1)},
		{"core/node/a.go": "package node\n\n" + repeated("func (*Node) m%d() {}\n", largeTypes()["core/node.Node"]-1)},
	},
	good: fixture{
		"a/a.go":         "package a\n\n" + repeated("func (*T) m%d() {}\n", maxMethods) + "func (U) m() {}\n",
		"a/a_test.go":    "package a\n\nfunc (*T) helper() {}\n",
		"core/node/a.go": "package node\n\n" + repeated("func (*Node) m%d() {}\n", largeTypes()["core/node.Node"]),
	},
}

// hostRule: the parts of a node have narrow hosts.
var hostRule = rule{
	name: "hosts",
	why:  "code that needs most of the node is not a part of its own; see core/node/part",
	check: func(t *tree) (found []finding) {
		for _, f := range t.pick(func(f *file) bool { return !f.test && strings.HasPrefix(f.dir, "core/node/") }) {
			ast.Inspect(f.ast, func(n ast.Node) bool {
				spec, ok := n.(*ast.TypeSpec)
				if !ok || spec.Name.Name != "Host" {
					return true
				}
				if host, ok := spec.Type.(*ast.InterfaceType); ok {
					embeds := slices.ContainsFunc(host.Methods.List, func(m *ast.Field) bool { return len(m.Names) == 0 })
					if embeds || len(host.Methods.List) > maxHostMethods {
						found = append(found, t.at(f, spec.Pos(), "Host must list its methods itself, and at most %d", maxHostMethods))
					}
				}
				return false
			})
		}
		return found
	},
	bad: []fixture{
		{"core/node/keys/a.go": "package keys\n\ntype Host interface {\n" + repeated("M%d()\n", maxHostMethods+1) + "}\n"},
		{"core/node/keys/a.go": "package keys\n\ntype Host interface{ wider }\n"},
	},
	good: fixture{"core/node/keys/a.go": "package keys\n\ntype Host interface {\n" + repeated("M%d()\n", maxHostMethods) + "}\n"},
}

// repeated returns format filled in with each number below n.
func repeated(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}
