package tidy

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// layoutFile has the floors and the allowed sideways imports.
const layoutFile = "scripts/tidy/layout_test.go"

// above is the rank of everything that stands above the floors.
const above = 9

// netutil holds sockets and interfaces, for the drivers and the local API: it
// imports nothing of hb, and no protocol may touch it.
const netutil = "netutil"

// isSystem reports whether a package wraps the network or the operating system, and knows nothing
// of hb. Two packages below linux have floors like all others.
func isSystem(name string) bool {
	top, _, _ := strings.Cut(name, "/")
	if name == "linux/platform" || strings.HasPrefix(name+"/", "linux/proc/") {
		return false
	}
	return top == netutil || top == "linux"
}

// floorOf returns the name of a directory in the layout, and its floor.
func floorOf(dir string) (name string, floor int, ok bool) {
	if dir != "core" && !strings.HasPrefix(dir, "core/") {
		top, _, _ := strings.Cut(dir, "/")
		return dir, above, slices.Contains([]string{".", "commands", "man", "scripts", netutil}, top)
	}
	name = strings.TrimPrefix(dir, "core/")
	for outer := name; outer != "."; outer = path.Dir(outer) {
		for floor, names := range floors() {
			if slices.Contains(names, outer) {
				return name, floor, true
			}
		}
	}
	return name, 0, false
}

// ownImports returns the other directories of the module that f imports.
func (f *file) ownImports() (dirs []string) {
	for _, pkg := range f.imported() {
		if dir, ok := strings.CutPrefix(pkg, "hb/"); ok && dir != f.dir {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// runsCommands reports whether f is an external test below commands. Such a test runs whole command
// lines, and may import any package of commands.
func (f *file) runsCommands() bool {
	return f.test && strings.HasPrefix(f.dir, "commands/") && strings.HasSuffix(f.ast.Name.Name, "_test")
}

// floorsRule: imports point down.
var floorsRule = rule{
	name: "floors",
	why:  "imports point down, and sideways only where " + layoutFile + " says so: that keeps the protocols free of the drivers, and lets one read a package without the rest",
	check: func(t *tree) (found []finding) {
		for _, f := range t.files {
			from, floor, ok := floorOf(f.dir)
			if !ok {
				found = append(found, t.at(f, f.ast.Package, "%s has no floor in %s", f.dir, layoutFile))
				continue
			}
			for _, dir := range f.ownImports() {
				if f.runsCommands() && strings.HasPrefix(dir+"/", "commands/") {
					continue
				}
				if problem := checkImport(from, floor, dir, f.test); problem != "" {
					found = append(found, t.at(f, t.importLine(f, "hb/"+dir), "%s", problem))
				}
			}
		}
		return found
	},
	bad: []fixture{
		{"core/tasks/runner/a.go": "package runner\n\nimport _ \"hb/core/tasks/runnerd\"\n"},
		{"core/tasks/runner/a_test.go": "package runner\n\nimport _ \"hb/core/tasks/runnerd\"\n"},
		{"core/consensus/ledger/a.go": "package ledger\n\nimport _ \"hb/core/tasks/dispatch\"\n"},
		{"core/node/keys/a.go": "package keys\n\nimport _ \"hb/core/node\"\n"},
		{"core/node/keys/a.go": "package keys\n\nimport _ \"hb/core/node/values\"\n"},
		{"core/unheard/a.go": "package unheard\n"},
		{"core/tasks/runner/a.go": "package runner\n\nimport _ \"hb/netutil\"\n"},
		{"netutil/a.go": "package netutil\n\nimport _ \"hb/core\"\n"},
		{"commands/render/a.go": "package render\n\nimport _ \"hb/commands\"\n"},
		{"commands/render/a_test.go": "package render\n\nimport _ \"hb/commands/call\"\n"},
	},
	good: fixture{
		"core/tasks/dispatch/a.go":        "package dispatch\n\nimport (\n_ \"hb/core\"\n_ \"hb/core/consensus/ledger\"\n)\n",
		"core/consensus/ledger/a_test.go": "package ledger\n\nimport _ \"hb/core/tasks/dispatch\"\n",
		"core/config/a.go":                "package config\n\nimport (\n_ \"hb/core/tasks/runner\"\n_ \"hb/netutil\"\n_ \"hb/core/config/paths\"\n)\n",
		"commands/a.go":                   "package commands\n\nimport (\n_ \"hb/commands/render\"\n_ \"hb/core/client\"\n)\n",
		"commands/tasks/a_test.go":        "package tasks_test\n\nimport _ \"hb/commands\"\n",
		"main.go":                         "package main\n\nimport _ \"hb/commands\"\n",
	},
}

// checkImport returns what is wrong with an import, or "". Tests may import sideways, never upward.
func checkImport(from string, floor int, dir string, test bool) string {
	to, toFloor, ok := floorOf(dir)
	switch {
	case !ok:
		return dir + " has no floor in " + layoutFile
	case isSystem(from) && isSystem(to):
		return ""
	case isSystem(from):
		return from + " knows nothing of the rest, but imports " + to
	case isSystem(to) && floor >= 3:
		return ""
	case isSystem(to):
		return from + " is a protocol and imports " + to
	case floor == above && (strings.HasPrefix(to, from+"/") || from == "." || strings.HasPrefix(from, "scripts/")):
		return ""
	case toFloor > floor:
		return from + " imports upward: " + to
	case toFloor < floor || strings.HasPrefix(to, from+"/") && floor >= 2 || test && floor != above:
		return ""
	case slices.ContainsFunc(allowedSideways(), func(s sideways) bool { return s.allows(from, to) }):
		return ""
	}
	return from + " imports sideways: " + to + " (not allowed in " + layoutFile + ")"
}

func (s sideways) allows(from, to string) bool {
	return slices.Contains(strings.Fields(s.from), from) && slices.Contains(strings.Fields(s.to), to)
}

func TestEveryAllowedSidewaysImportIsUsed(t *testing.T) {
	files := checkout(t).pick(func(f *file) bool { return !f.test })
	imports := func(from, to []string) bool {
		return slices.ContainsFunc(files, func(f *file) bool {
			return slices.Contains(from, strings.TrimPrefix(f.dir, "core/")) &&
				slices.ContainsFunc(f.ownImports(), func(dir string) bool { return slices.Contains(to, strings.TrimPrefix(dir, "core/")) })
		})
	}
	for _, s := range allowedSideways() {
		from, to := strings.Fields(s.from), strings.Fields(s.to)
		for _, name := range from {
			if !imports([]string{name}, to) {
				t.Errorf("%s imports none of %s any more", name, s.to)
			}
		}
		for _, name := range to {
			if !imports(from, []string{name}) {
				t.Errorf("none of %s imports %s any more", s.from, name)
			}
		}
	}
}

// entryOf returns the entry of core that a directory is in, or "".
func entryOf(dir string) string {
	rest, ok := strings.CutPrefix(dir, "core/")
	if !ok {
		return ""
	}
	entry, _, _ := strings.Cut(rest, "/")
	return entry
}

// subjectsRule: the entries of core do not import each other in a circle.
var subjectsRule = rule{
	name: "subjects",
	why:  "subjects that import each other in a circle cannot be read one after the other",
	check: func(t *tree) (found []finding) {
		uses := map[string]map[string]bool{}
		for _, f := range t.pick(func(f *file) bool { return !f.test && entryOf(f.dir) != "" }) {
			from := entryOf(f.dir)
			for _, dir := range f.ownImports() {
				if to := entryOf(dir); to != "" && to != from {
					if uses[from] == nil {
						uses[from] = map[string]bool{}
					}
					uses[from][to] = true
				}
			}
		}
		for _, start := range slices.Sorted(maps.Keys(uses)) {
			reached := maps.Clone(uses[start])
			for range uses {
				for entry := range maps.Clone(reached) {
					maps.Copy(reached, uses[entry])
				}
			}
			if reached[start] {
				found = append(found, finding{"core/" + start, 1, "is in a circle of imports"})
			}
		}
		return found
	},
	bad: []fixture{{
		"core/tasks/a/a.go": "package a\n\nimport _ \"hb/core/locks/a\"\n",
		"core/locks/b/b.go": "package b\n\nimport _ \"hb/core/files/a\"\n",
		"core/files/b/b.go": "package b\n\nimport _ \"hb/core/tasks/b\"\n",
	}},
	good: fixture{
		"core/tasks/a/a.go":      "package a\n\nimport (\n_ \"hb/core/locks/a\"\n_ \"hb/core/tasks/b\"\n)\n",
		"core/locks/b/b_test.go": "package b\n\nimport _ \"hb/core/tasks/b\"\n",
	},
}

// listedIn returns the names in the first column of the tables in the package comment of dir.
func (t *tree) listedIn(dir string) (names []string, doc *file) {
	for _, f := range t.pick(func(f *file) bool { return f.dir == dir && !f.test && f.ast.Doc != nil }) {
		doc = f
		for _, c := range f.ast.Doc.List {
			if c.Text == "// # The data directory" {
				break
			} // its table lists files
			if m := tableRow.FindStringSubmatch(c.Text); m != nil {
				names = append(names, strings.Split(m[1], ", ")...)
			}
		}
	}
	return names, doc
}

var tableRow = regexp.MustCompile(`^//\t([a-z]+(?:, [a-z]+)*)  +\S`)

var goFileName = regexp.MustCompile(`\b[a-z]+(?:/[a-z_]+)*\.go\b`)

// mapRule: the comments of core and of its subjects list the packages below them.
var mapRule = rule{
	name: "map",
	why:  "a map that lacks a package, or shows one that is not there, sends newcomers nowhere",
	check: func(t *tree) (found []finding) {
		for _, dir := range []string{
			"core", "core/membership", "core/links", "core/consensus", "core/tasks", "core/locks", "core/files", "core/trust", "core/text", "core/node", "core/daemon", "core/linux", "core/machinekit", netutil, "commands",
		} {
			listed, doc := t.listedIn(dir)
			if doc == nil {
				continue // packageDocsRule reports it
			}
			for _, name := range goFileName.FindAllString(doc.ast.Doc.Text(), -1) {
				if dir == "core" && t.texts[name] == nil && t.texts["core/"+name] == nil {
					found = append(found, t.at(doc, doc.ast.Package, "the package comment names %s, which is not there", name))
				}
			}
			below := map[string]bool{}
			for _, other := range t.dirs() {
				if rest, ok := strings.CutPrefix(other, dir+"/"); ok {
					name, _, _ := strings.Cut(rest, "/")
					below[name] = true
				}
			}
			for name := range below {
				if !slices.Contains(listed, name) {
					found = append(found, t.at(doc, doc.ast.Package, "the package comment does not list %s", name))
				}
			}
			for _, name := range listed {
				if !below[name] {
					found = append(found, t.at(doc, doc.ast.Package, "the package comment lists %s, which is not there", name))
				}
			}
		}
		return found
	},
	bad: []fixture{
		{"core/doc.go": "// Package core is a map.\n//\n//\twire   bytes\npackage core\n"},
		{"core/doc.go": "// Package core is a map. See core/lost.go.\npackage core\n"},
		{"core/tasks/doc.go": "// Package tasks is a subject.\npackage tasks\n", "core/tasks/runner/a.go": "package runner\n"},
	},
	good: fixture{
		"core/doc.go":       "// Package core is a map.\n//\n//\twire, api   bytes\npackage core\n",
		"core/wire/in/a.go": "package in\n",
		"core/api/a.go":     "package api\n",
	},
}
