package fetch

import (
	"bytes"
	"iter"
	"path/filepath"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/bundle"
	"hb/core/items"
)

// Plan says which results of a task go where.
type Plan struct {
	Rules   []Rule
	Exclude []string // patterns, as in bundle.Filter
	// Dir is where relative destinations start; empty: the current directory; "-": all results
	// are printed.
	Dir string
}

// Rule is one --fetch. For a task with lines, both fields may have marks like {}.
type Rule struct {
	Path string // in the task's directory; may be a pattern
	To   string // a name, a directory or "-"; empty: the same path here
}

// ParseRule reads PATH[:TO].
func ParseRule(word string) (Rule, error) {
	path, to, named := strings.Cut(word, ":")
	if path == "" || named && to == "" {
		return Rule{}, core.Faultf(core.CodeUsage, "--fetch %q: must be PATH or PATH:TO", word)
	}
	return Rule{path, to}, checkPath(path)
}

// String returns the rule as ParseRule reads it.
func (r Rule) String() string {
	if r.To == "" {
		return r.Path
	}
	return r.Path + ":" + r.To
}

func checkPath(path string) error {
	if !filepath.IsLocal(path) {
		return core.Faultf(core.CodeUsage, "--fetch %s: must be a path inside the task's directory, like out/result", path)
	}
	return nil
}

// Element says which part of a task has left a result. The zero value is a task without elements.
type Element struct {
	Member string // of a task for all members
	// Item has the number of an array's element or of a line. A retry keeps the original number.
	Item items.Item
	// Worker says that the result comes from a worker, which is trusted less than a member.
	Worker bool
	// Alone says that the results need no directory that keeps them apart from those of other elements.
	Alone bool
}

// dir is the name of the directory that keeps the element's results apart from the others'.
func (e Element) dir() string {
	if e.Alone {
		return ""
	}
	if e.Member != "" || e.Item.N == 0 {
		return e.Member
	}
	return strconv.FormatUint(uint64(e.Item.N), 10)
}

// Target is one path of one task's directory, and where it goes.
type Target struct {
	Path    string
	Pattern string // unless empty, only what matches it is taken of Path
	To      string // the path here; "-": the standard output
	// Else is tried in order if the task has left nothing at Path: the other readings of a word
	// with wildcards or a colon.
	Else []Target

	guard guard
}

// Printed reports whether the result goes to the standard output.
func (t Target) Printed() bool { return t.To == "-" }

// Targets returns the target of each rule for an element. IsDir reports whether a directory
// exists here.
func (p Plan) Targets(e Element, isDir func(string) bool) ([]Target, error) {
	if strings.HasPrefix(e.Member, ".") || strings.Contains(e.Member, "/") {
		return nil, core.Faultf(core.CodeBadInput, "%q is not a valid name for a machine", e.Member)
	}
	targets := make([]Target, len(p.Rules))
	for i, r := range p.Rules {
		t, err := p.target(r, e, isDir)
		if err != nil {
			return nil, err
		}
		wild := strings.ContainsAny(r.Path, "*?") // brackets are also common in names
		if bundle.IsPattern(r.Path) {
			t.guard.fileOnly = wild || t.guard.keepHidden
			t.Else = append(t.Else, p.patternTarget(r, e))
		}
		if r.To != "" && r.To != "-" && !strings.Contains(r.To, "/") { // like run-12:30.csv
			if whole, err := p.target(Rule{Path: r.String()}, e, isDir); err == nil {
				whole.guard.fileOnly = wild
				t.Else = append(t.Else, whole)
			}
		}
		targets[i] = t
	}
	return targets, nil
}

// fill puts the element's line into a rule. Apart is the directory that the element needs
// because the rule is the same for all.
func (e Element) fill(r Rule) (filled Rule, apart string) {
	if e.Item.Line == nil || !r.Marked(e.Item.Columns) {
		return r, e.dir()
	}
	return Rule{e.Item.Fill(r.Path), e.Item.Fill(r.To)}, ""
}

func (p Plan) target(rule Rule, e Element, isDir func(string) bool) (Target, error) {
	if err := e.checkColumns(rule); err != nil {
		return Target{}, err
	}
	r, apart := e.fill(rule)
	if err := checkPath(r.Path); err != nil && r != rule {
		return Target{}, core.Faultf(core.CodeUsage, "line %d: %v", e.Item.N, err).WithHint("{/} is the line without its directories")
	} else if err != nil {
		return Target{}, err
	}
	t := Target{Path: filepath.Clean(r.Path), guard: guard{workerDir: p.workerDir(r, e)}}
	last := filepath.Base(r.To)
	into := strings.HasSuffix(r.To, "/") || last == "." || last == ".." || t.Path == "."
	switch {
	case rule.To == "-" || p.Dir == "-":
		t.To = "-"
	case r.To == "":
		t.To = p.join("", apart, t.Path)
	case apart == "" && !into:
		t.To = p.join(r.To)
		t.guard.keepHidden = e.Worker && !strings.HasSuffix(strings.TrimRight(rule.Path, "/"), "/.")
	case e.Item.Line != nil && !into && filepath.IsLocal(r.To) && !isDir(p.join(r.To)):
		t.To = p.join("", apart, r.To)
	default:
		t.To = p.join(r.To, apart, filepath.Base(t.Path))
	}
	return t, nil
}

// workerDir returns the directory of an element that is named after a worker, or "".
func (p Plan) workerDir(r Rule, e Element) string {
	if !e.Worker || e.Member == "" {
		return ""
	}
	return p.join(r.To, e.Member)
}

// patternTarget reads a rule's path as a pattern. Its To is a directory then.
func (p Plan) patternTarget(rule Rule, e Element) Target {
	r, apart := e.fill(rule)
	t := Target{Path: ".", Pattern: rule.Path, guard: guard{workerDir: p.workerDir(r, e)}}
	if r != rule {
		t.Pattern = e.Item.FillQuoted(rule.Path, bundle.QuoteMeta)
	}
	for name := range strings.SplitSeq(filepath.Dir(t.Pattern), "/") {
		if bundle.QuoteMeta(name) != name {
			break
		}
		t.Path = filepath.Join(t.Path, name)
	}
	switch {
	case rule.To == "-" || p.Dir == "-":
		t.To = "-"
	case r.To == "":
		t.To = p.join("", apart, t.Path)
	default:
		t.To = p.join(r.To, apart)
	}
	return t
}

// join returns the path here of names below to. Unlike filepath.Join it leaves ".." to the
// kernel, since the name before it may be a link.
func (p Plan) join(to string, names ...string) string {
	root := ""
	names = append([]string{to}, names...)
	if !filepath.IsAbs(to) {
		names = append([]string{p.Dir}, names...)
	}
	if filepath.IsAbs(names[0]) {
		root = "/"
	}
	var kept []string
	for name := range strings.SplitSeq(strings.Join(names, "/"), "/") {
		if name != "" && name != "." {
			kept = append(kept, name)
		}
	}
	switch path := root + strings.Join(kept, "/"); path {
	case "":
		return "."
	case "-":
		return "./-"
	default:
		return path
	}
}

// Check returns an error if a rule or pattern is invalid for one of the elements, or two results
// would go to one place. What directories and patterns bring is known only when it arrives, and so
// is whether the results of equal lines differ.
func (p Plan) Check(elements iter.Seq[Element], isDir func(string) bool) error {
	for _, pattern := range p.Exclude {
		if err := bundle.CheckPattern(pattern); err != nil {
			return err
		}
	}
	type source struct {
		item items.Item
		path string
	}
	taken := map[string]source{}
	for e := range elements {
		targets, err := p.Targets(e, isDir)
		if err != nil {
			return err
		}
		for i, t := range targets {
			if t.Printed() || t.Path == "." || bundle.IsPattern(p.Rules[i].Path) {
				continue
			}
			at := filepath.Clean(t.To)
			if _, again := taken[at]; again && isDir(t.To) { // a file goes into it
				at = filepath.Join(at, filepath.Base(t.Path))
			}
			switch first, again := taken[at]; {
			case !again:
				taken[at] = source{e.Item, t.Path}
			case !bytes.Equal(first.item.Line, e.Item.Line) || first.item.N != e.Item.N && e.Item.Line == nil:
				return lineCollision(first.item, e.Item, at)
			case first.path != t.Path:
				return core.Faultf(core.CodeUsage, "%s and %s would both copy to %s", first.path, t.Path, at).WithHint("--fetch PATH:DIR/ copies into a directory")
			}
		}
	}
	return nil
}

func lineCollision(a, b items.Item, at string) error {
	return core.Faultf(core.CodeUsage, "lines %d and %d would both copy to %s", a.N, b.N, at).
		WithHint("--fetch PATH:TO names the copy: TO may have {#}, the number of the line, or be a directory, like results/")
}

// Dirs returns the directories that a task should find when it starts, so that it can write what
// the plan fetches: out for out/x and for out/.
func (p Plan) Dirs(e Element) (dirs []string) {
	for _, rule := range p.Rules {
		r, _ := e.fill(rule)
		dir := filepath.Dir(r.Path)
		if bundle.IsPattern(rule.Path) {
			dir = p.patternTarget(rule, e).Path
		}
		if dir != "." && filepath.IsLocal(dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
