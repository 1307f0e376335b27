package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Compiling takes much longer than catching a bug. So all bugs that change only the bodies of
// functions share one build: each such function gets a faulty copy, which it calls if HB_PLANTED
// names that bug.

// A variant is the faulty copy of one function.
type variant struct {
	file, pkg string
	offset    int    // of the original function's first statement
	call      string // the statement that goes there
	decl      string // the copy
}

// A sourceFile is a parsed Go file with its text.
type sourceFile struct {
	*ast.File
	text string
}

func parseSource(name, text string) (sourceFile, error) {
	f, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	return sourceFile{f, text}, err
}

func (f sourceFile) between(from, to token.Pos) string {
	return f.text[from-f.FileStart : to-f.FileStart]
}

// sources returns the files that m changes in the module at dir, without and with the bug.
func (m mutant) sources(dir string) (sound, faulty map[string]string, err error) {
	sound = map[string]string{}
	faulty = map[string]string{}
	for _, c := range m.changes {
		if sound[c.file] == "" {
			text, err := os.ReadFile(filepath.Join(dir, c.file))
			if err != nil {
				return nil, nil, err
			}
			sound[c.file] = string(text)
			faulty[c.file] = string(text)
		}
		if n := strings.Count(faulty[c.file], c.is); n != 1 {
			return nil, nil, fmt.Errorf("%s has %d places that read %q; bring the bug up to date", c.file, n, c.is)
		}
		faulty[c.file] = strings.Replace(faulty[c.file], c.is, c.becomes, 1)
	}
	return sound, faulty, nil
}

// variants returns the functions that m changes. It returns nil if m needs a build of its own,
// which also reports any error.
func (m mutant) variants(dir string) (all []variant) {
	sound, faulty, err := m.sources(dir)
	if err != nil {
		return nil
	}
	for file := range sound {
		a, errA := parseSource(file, sound[file])
		b, errB := parseSource(file, faulty[file])
		if errA != nil || errB != nil || len(a.Decls) != len(b.Decls) {
			return nil
		}
		for i, decl := range a.Decls {
			if a.between(decl.Pos(), decl.End()) == b.between(b.Decls[i].Pos(), b.Decls[i].End()) {
				continue
			}
			f, isFuncA := decl.(*ast.FuncDecl)
			g, isFuncB := b.Decls[i].(*ast.FuncDecl)
			if !isFuncA || !isFuncB || a.between(f.Pos(), f.Type.End()) != b.between(g.Pos(), g.Type.End()) {
				return nil
			}
			name := fmt.Sprintf("%s_%x", f.Name, m.name)
			call, ok := forward(f, name)
			if !ok {
				return nil
			}
			all = append(all, variant{
				file:   file,
				pkg:    a.Name.Name,
				offset: int(f.Body.Lbrace-a.FileStart) + 1,
				call:   fmt.Sprintf("if plantedBug == %q { %s };", m.name, call),
				decl:   b.between(g.Pos(), g.Name.Pos()) + name + b.between(g.Name.End(), g.End()),
			})
		}
	}
	return all
}

// forward returns the statements by which f passes its call on to a function of the same type.
// That is not possible if f is generic, or has a parameter without a name.
func forward(f *ast.FuncDecl, callee string) (statements string, ok bool) {
	fields := f.Type.Params.List
	if f.Recv != nil {
		fields = slices.Concat(f.Recv.List, fields)
	}
	var args []string
	dots := ""
	for _, field := range fields {
		if len(field.Names) == 0 {
			return "", false
		}
		for _, name := range field.Names {
			args = append(args, name.Name)
		}
		if _, variadic := field.Type.(*ast.Ellipsis); variadic {
			dots = "..."
		}
	}
	if slices.Contains(args, "_") || f.Type.TypeParams != nil {
		return "", false
	}
	if f.Recv != nil {
		callee = args[0] + "." + callee
		args = args[1:]
	}
	call := callee + "(" + strings.Join(args, ", ") + dots + ")"
	if f.Type.Results == nil {
		return call + "; return", true
	}
	return "return " + call, true
}

// bugSwitch is added to each package with a variant.
const bugSwitch = `package %s

import "os"

var plantedBug = os.Getenv("HB_PLANTED")
`

// plantVariants adds variants to the module at dir.
func plantVariants(dir string, variants []variant) error {
	slices.SortStableFunc(variants, func(a, b variant) int { return b.offset - a.offset }) // so that the other offsets stay true
	for _, v := range variants {
		text, err := os.ReadFile(filepath.Join(dir, v.file))
		if err != nil {
			return err
		}
		switchFile := filepath.Join(filepath.Dir(v.file), "planted.go")
		err = writeFiles(dir, map[string]string{
			v.file:     fmt.Sprintf("%s%s%s\n%s\n", text[:v.offset], v.call, text[v.offset:], v.decl),
			switchFile: fmt.Sprintf(bugSwitch, v.pkg),
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// writeFiles writes texts to their paths below dir.
func writeFiles(dir string, texts map[string]string) error {
	for file, text := range texts {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
