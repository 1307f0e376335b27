package tidy

import (
	"go/ast"
	"slices"
	"strings"
)

// wordingRule: no code searches the sentences that a node sends. It sees
// a sentence only where it is taken straight from its field or its error.
var wordingRule = rule{
	name: "no decision by wording",
	why:  "a message may be reworded: have the node send a core.Cause, and put what older nodes say in core/client/older.go",
	check: func(t *tree) (found []finding) {
		for _, f := range t.pick(readsNoSentences) {
			ast.Inspect(f.ast, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && isSearch(call) {
					if field := sentenceIn(call.Args[0]); field != "" {
						found = append(found, t.at(f, call.Pos(), "%s searches the text of %s", dotted(call.Fun), field))
					}
				}
				return true
			})
		}
		return found
	},
	bad: []fixture{
		{"commands/a.go": "package commands\n\nfunc f() { strings.Contains(err.Error(), \"x\") }\n"},
		{"commands/tasks/follow/a.go": "package follow\n\nfunc f() { strings.CutSuffix(f.Hint, \"x\") }\n"},
		{"core/node/a.go": "package node\n\nfunc f() { strings.HasSuffix(r.Reason, \"x\") }\n"},
		{"core/client/a.go": "package client\n\nfunc f() { strings.HasPrefix(text(t.Waiting), \"x\") }\n"},
	},
	good: fixture{
		"core/client/older.go": "package client\n\nfunc f() { strings.Cut(f.Message, \"x\") }\n",
		"commands/a.go":        "package commands\n\nfunc f() { strings.Cut(t.ID, \".\"); strings.TrimSpace(f.Hint) }\n",
	},
}

// sentenceReaders are the files that turn text into codes, for text that hb cannot change.
var sentenceReaders = []string{
	"core/client/older.go",           // what older nodes tell a client
	"core/consensus/ledger/cause.go", // what the log has stored
	"core/config/parse.go",           // errors of the TOML library
	"core/daemon/results/keeper.go",  // errors of bbolt
}

func readsNoSentences(f *file) bool {
	product := strings.HasPrefix(f.path, "commands/") || strings.HasPrefix(f.path, "core/") && !strings.HasPrefix(f.path, "core/sim/")
	return product && !f.test && !slices.Contains(sentenceReaders, f.path)
}

func isSearch(call *ast.CallExpr) bool {
	name, ok := strings.CutPrefix(dotted(call.Fun), "strings.")
	return ok && slices.Contains([]string{"Contains", "Cut", "CutPrefix", "CutSuffix", "HasPrefix", "HasSuffix", "Index", "LastIndex"}, name)
}

// sentenceIn returns the name of a field or method in e that gives a sentence for people, or "".
func sentenceIn(e ast.Expr) (field string) {
	for n := range ast.Preorder(e) {
		if s, ok := n.(*ast.SelectorExpr); ok && slices.Contains([]string{"Error", "Hint", "Message", "Plight", "Reason", "Waiting", "Why"}, s.Sel.Name) {
			return s.Sel.Name
		}
	}
	return ""
}
