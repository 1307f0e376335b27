package tidy

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

const (
	// maxMethods is how many methods a type should have at most. A function whose first parameter is the
	// type counts as one, and so does a method of a type that only wraps it.
	maxMethods = 120
	// maxHostMethods is how many methods a part of a node may ask of its host.
	maxHostMethods = 12
)

// ownerType returns the name of a method's receiver type, or of the type of a function's first
// parameter if its own package declares that. Otherwise it returns "".
func ownerType(fn *ast.FuncDecl) string {
	first := cmp.Or(fn.Recv, fn.Type.Params)
	if len(first.List) == 0 {
		return ""
	}
	if name := receiver(&ast.FuncDecl{Recv: first}); types.Universe.Lookup(name) == nil {
		return name
	}
	return ""
}

// wrappedTypes maps each struct that holds nothing but a pointer to a type of its package to that type.
func (t *tree) wrappedTypes() map[string]string {
	hosts := map[string]string{}
	for _, f := range t.pick(func(f *file) bool { return !f.test && !f.generated }) {
		for n := range ast.Preorder(f.ast) {
			spec, ok := n.(*ast.TypeSpec)
			if !ok {
				continue
			}
			wrapper, ok := spec.Type.(*ast.StructType)
			if !ok || wrapper.Fields.NumFields() != 1 {
				continue
			}
			host, isPointer := strings.CutPrefix(types.ExprString(wrapper.Fields.List[0].Type), "*")
			if isPointer && !strings.Contains(host, ".") {
				hosts[f.dir+"."+spec.Name.Name] = f.dir + "." + host
			}
		}
	}
	return hosts
}

// methodsRule points out the types with more than maxMethods. It only advises: a limit makes people
// move receivers instead of state.
var methodsRule = rule{
	name:   "methods",
	advice: true,
	why:    "every method can reach every field, so a type with hundreds cannot be read or tested in pieces: give new state a type of its own",
	check: func(t *tree) (found []finding) {
		hosts := t.wrappedTypes()
		counts, places := map[string]int{}, map[string]*file{}
		for _, f := range t.pick(func(f *file) bool { return !f.test && !f.generated }) {
			for _, d := range f.ast.Decls {
				if method, ok := d.(*ast.FuncDecl); ok && ownerType(method) != "" {
					name := f.dir + "." + ownerType(method)
					name = cmp.Or(hosts[name], name)
					counts[name]++
					places[name] = f
				}
			}
		}
		for name, count := range counts {
			f := places[name]
			if count > maxMethods {
				found = append(found, t.at(f, f.ast.Package, "%s has %d methods, more than %d", name, count, maxMethods))
			}
		}
		return found
	},
	bad: []fixture{
		{"a/a.go": "package a\n\n" + repeated("func (*T[E]) m%d() {}\n", maxMethods), "a/b.go": "package a\n\nfunc (T[E]) last() {}\n"},
		{"a/a.go": "package a\n\ntype W struct{ of *T }\nfunc (W) m() {}\n" + repeated("func (*T) m%d() {}\n", maxMethods)},
		{"a/a.go": "package a\n\nfunc f(t *T) {}\n" + repeated("func (*T) m%d() {}\n", maxMethods)},
	},
	good: fixture{
		"a/a.go":      "package a\n\n" + repeated("func (*T) m%d() {}\n", maxMethods) + "func (U) m() {}\nfunc f(int, *T) {}\nfunc g(b.T) {}\n",
		"a/a_test.go": "package a\n\nfunc (*T) helper() {}\n",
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
