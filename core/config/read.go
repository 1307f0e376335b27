package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hb/core"
)

// tree holds everything in a file against the table.
func (r *reader) tree(tree map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(tree)) {
		if r.full() {
			return
		}
		values, isTable := tree[name].(map[string]any)
		switch known := slices.ContainsFunc(sections(), func(s section) bool { return s.name == name }); {
		case name == tasksSection && isTable:
			r.taskSections(values)
		case known && isTable:
			r.rows(name, keysOf(name), values)
		case known:
			r.report(name, "is "+describe(tree[name]), fmt.Sprintf("expected one heading [%s]", name))
		case isTable:
			r.report(name, "no such section", suggest(name, sectionNames(), "[%s]"))
		default:
			r.report(name, "is in no section", homeOf(name))
		}
	}
}

// rows holds what stands under a heading against the rows of its keys.
func (r *reader) rows(section string, rows []key, values map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if r.full() {
			return
		}
		path := section + "." + name
		at := slices.IndexFunc(rows, func(k key) bool { return k.name == name })
		if at < 0 {
			r.report(path, "no such key", unknown(rows, name))
			continue
		}
		k := rows[at]
		words, problem := k.words(values[name])
		if problem == "" {
			problem = k.put(r.config, words)
		}
		switch text, isText := values[name].(string); {
		case problem != "" && k.kind == list && isText:
			r.report(path, "is a string, not a list", "write "+k.asList(text))
		case problem != "":
			problem, want, own := strings.Cut(problem, ": expected ") // amounts say themselves what they must be
			if !own {
				want = k.want
			}
			before := len(r.findings)
			r.report(path, problem, "expected "+want)
			if path == "cluster.seeds" && len(r.findings) > before {
				r.findings[before].Tolerated = r.config.keepValidSeeds(words)
			}
		}
	}
}

// keepValidSeeds sets the seeds to the valid ones of words, and reports whether there are any.
func (c *Config) keepValidSeeds(words []string) bool {
	valid := slices.DeleteFunc(words, func(word string) bool { return checkSeed(word) != "" })
	if len(valid) > 0 {
		c.Cluster.Seeds = valid
	}
	return len(valid) > 0
}

func (r *reader) report(path, problem, want string) {
	at := r.places[path]
	r.findings = append(r.findings, Finding{File: r.file, Line: at.line, Col: at.col, Key: path, Problem: problem, Want: want})
}

func sectionNames() []string {
	var names []string
	for _, s := range sections() {
		names = append(names, s.name)
	}
	return names
}

// keyNames are the names of rows.
func keyNames(rows []key) []string {
	var names []string
	for _, k := range rows {
		names = append(names, k.name)
	}
	return names
}

// suggest answers an unknown word with the nearest known one, else with all.
func suggest(word string, known []string, format string) string {
	if near := core.Nearest(word, known); near != "" {
		return "did you mean " + fmt.Sprintf(format, near) + "?"
	}
	all := make([]string, len(known))
	for i, k := range known {
		all[i] = fmt.Sprintf(format, k)
	}
	return "known: " + strings.Join(all, ", ")
}

// unknown answers a key that its section does not have: it may be one of
// another section, or misspelt.
func unknown(rows []key, name string) string {
	for _, k := range keys() {
		if k.name == name {
			return homeOf(name)
		}
	}
	return suggest(name, keyNames(rows), "%s")
}

// homeOf says under which headings a key belongs.
func homeOf(name string) string {
	var homes []string
	for _, k := range keys() {
		if k.name == name {
			homes = append(homes, "["+k.section+"]")
		}
	}
	if homes == nil {
		return suggest(name, keyNames(keys()), "%s")
	}
	return "it belongs under " + strings.Join(homes, " or ")
}
