package fetch

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"hb/core"
	"hb/core/bundle"
	"hb/core/items"
	"hb/core/text/glob"
)

// This file says what --from takes of a task, and where it goes. The paths are those of a fetch into an empty
// directory, but without the TO of any rule.

// A Location is a path in the directory of one element of a task.
type Location struct {
	Element int    // an index into the catalog's elements
	Path    string // clean
	Pattern string // unless empty, only what matches it is taken of Path
	Folder  string // the directory in which Path arrives, or ""
}

// arrival returns the path that the location has in the directory of the task that takes it.
func (l Location) arrival() string { return path.Join(l.Folder, l.Path) }

// An Input is one result to take. It lists the locations where the result may be, in the order in which they
// are tried.
type Input []Location

// A Selection is what one --from takes.
type Selection struct {
	Inputs []Input
	// Any says that the inputs are the elements which may have a path, so only one of them need exist.
	Any bool
}

// anyOf returns the selection of a path that has the given locations, in one or more elements.
func anyOf(locations Input) Selection {
	s := Selection{Any: true}
	index := map[int]int{} // by element
	for _, l := range locations {
		i, ok := index[l.Element]
		if !ok {
			i = len(s.Inputs)
			index[l.Element] = i
			s.Inputs = append(s.Inputs, nil)
		}
		s.Inputs[i] = append(s.Inputs[i], l)
	}
	return s
}

// each returns the selection of all locations that exist.
func each(locations Input) Selection {
	s := Selection{Any: true}
	for _, l := range locations {
		s.Inputs = append(s.Inputs, Input{l})
	}
	return s
}

// A Catalog lists the results of a task. It is safe for concurrent use.
type Catalog struct {
	elements []Element
	results  []Input          // one for each element and rule
	byPath   []Location       // the first location of each result, sorted by arrival
	patterns []Location       // the results that are patterns
	byLine   map[string][]int // the elements with each line
	byNumber map[uint32][]int
}

// NewCatalog returns the results that rules name. Without rules, the results are the whole directories. A task
// without elements has one zero Element.
func NewCatalog(rules []Rule, elements []Element) (*Catalog, error) {
	if len(rules) == 0 {
		rules = []Rule{{Path: "."}}
	}
	c := &Catalog{elements: elements, byLine: map[string][]int{}, byNumber: map[uint32][]int{}}
	for i, e := range elements {
		c.byNumber[e.Item.N] = append(c.byNumber[e.Item.N], i)
		if e.Item.Line != nil {
			c.byLine[string(e.Item.Line)] = append(c.byLine[string(e.Item.Line)], i)
		}
		for _, rule := range rules {
			input, err := locate(rule, i, e)
			if err != nil {
				return nil, err
			}
			c.results = append(c.results, input)
			c.byPath = append(c.byPath, input[0])
			if last := input[len(input)-1]; last.Pattern != "" {
				c.patterns = append(c.patterns, last)
			}
		}
	}
	slices.SortStableFunc(c.byPath, func(a, b Location) int { return strings.Compare(a.arrival(), b.arrival()) })
	return c, nil
}

// locate returns the result that a rule names for the element with the given index. A pattern comes last.
func locate(rule Rule, index int, e Element) (Input, error) {
	noDirs := func(string) bool { return false }
	targets, err := Plan{Rules: []Rule{rule}}.Targets(e, noDirs)
	if err != nil {
		return nil, err
	}
	_, folder := e.fill(Rule{Path: rule.Path})
	var input Input
	for _, t := range append(targets, targets[0].Else...) {
		input = append(input, Location{Element: index, Path: t.Path, Pattern: glob.Normalize(t.Pattern), Folder: folder})
	}
	slices.SortStableFunc(input, func(a, b Location) int { return cmp.Compare(len(a.Pattern), len(b.Pattern)) })
	return input, nil
}

// Select returns what --from takes for a PATH, which may be empty. Own is the line or the number of the element
// that takes it, or else the zero value.
func (c *Catalog) Select(word string, own items.Item) (Selection, error) {
	isOwn := own.Line != nil && own.Columns.Marked(word) || own.N > 0 && own.Fill(word) != word
	switch {
	case word == "":
		return Selection{Inputs: c.results}, nil
	case isOwn:
		return c.selectOwn(word, own)
	}
	named, _ := splitByFolder(c.containing(path.Clean(word)))
	switch isPattern := bundle.IsPattern(word); {
	case isPattern && len(named) > 0:
		named, _ = splitByFolder(c.overlapping(glob.Normalize(word), nil))
	case !isPattern && len(named) == 0:
		named, _ = splitByFolder(c.matching(path.Clean(word)))
	}
	if len(named) > 0 && len(c.elements) > 1 {
		return each(named), nil // it is the result of a line
	}
	inputs := make([]Input, len(c.elements))
	for i, e := range c.elements {
		var err error
		inputs[i], err = locate(Rule{Path: word}, i, e)
		if err != nil {
			return Selection{}, err
		}
	}
	return Selection{Inputs: inputs}, nil
}

// CheckSource returns an error if a line makes the PATH of a --from invalid.
func CheckSource(word string, own items.Item) error {
	if filled := own.Fill(word); checkPath(filled) != nil {
		return core.Faultf(core.CodeUsage, "line %d: --from needs a path inside the other task's directory, and not %q", own.N, filled).
			WithHint("{/} is the line without its directories")
	}
	return nil
}

// selectOwn is Select for a PATH that is filled with the line of the element that takes it. It looks for that
// path among the results of all elements, and in the directory of the element with the same line. If that
// element is among those which have the path as a result, it is the only one.
func (c *Catalog) selectOwn(word string, own items.Item) (Selection, error) {
	if err := CheckSource(word, own); err != nil {
		return Selection{}, err
	}
	twins := c.twinsOf(own)
	if strings.HasPrefix(word+"/", "{#}/") {
		twins = nil
	}
	if own.Line == nil { // an element of an array, for which a rule is not filled
		word = own.Fill(word)
	}
	wanted, err := locate(Rule{Path: word}, 0, Element{Item: own})
	if err != nil {
		return Selection{}, err
	}
	if len(c.elements) == 1 && c.elements[0].dir() == "" {
		return Selection{Inputs: []Input{wanted.in(0, "")}}, nil
	}
	var same Input // the path in the directories of the twins
	for _, twin := range twins {
		same = append(same, wanted.in(twin, "")...)
	}
	// The results that have the path: flat ones arrive in the directory itself, and those apart in an element's folder.
	flat, apart := splitByFolder(c.containing(wanted[0].Path))
	isTwins := func(l Location) bool { return slices.Contains(twins, l.Element) }
	switch {
	case slices.ContainsFunc(flat, isTwins) && len(wanted) == 1, c.isResultOf(twins, wanted[0].Path):
		return anyOf(same), nil
	case len(wanted) > 1:
		flat, apart = c.overlapping(wanted[1].Pattern, twins), nil
	case len(flat)+len(apart) == 0:
		if below := c.below(wanted[0].Path); len(below) > 0 {
			return Selection{Inputs: below}, nil
		}
		if len(twins) == 0 {
			flat, apart = splitByFolder(c.matching(wanted[0].Path))
		}
	}
	switch {
	case len(flat) > 0:
		return each(flat), nil
	case len(twins) > 1:
		return anyOf(same), nil
	case len(twins) == 1:
		return Selection{Inputs: []Input{slices.Concat(same, apart)}}, nil
	case len(apart) > 0:
		return each(apart), nil
	}
	return Selection{}, &NoResult{wanted[0].Path}
}

// splitByFolder returns the locations that arrive in no folder, and the others.
func splitByFolder(all Input) (flat, apart Input) {
	for _, l := range all {
		if l.Folder == "" {
			flat = append(flat, l)
		} else {
			apart = append(apart, l)
		}
	}
	return flat, apart
}

// isResultOf reports whether a rule of one of the given elements is exactly a path or a pattern.
func (c *Catalog) isResultOf(elements []int, name string) bool {
	return slices.ContainsFunc(c.at(name), func(l Location) bool { return l.Folder == "" && slices.Contains(elements, l.Element) })
}

// twinsOf returns the elements with the same line as an item. If one of them also has its number, twinsOf returns
// only that one. For an item without a line, it returns the element with the same number.
func (c *Catalog) twinsOf(item items.Item) []int {
	if item.Line == nil {
		return c.byNumber[item.N]
	}
	twins := c.byLine[string(item.Line)]
	i := slices.IndexFunc(twins, func(i int) bool { return c.elements[i].Item.N == item.N })
	if i >= 0 {
		return twins[i : i+1]
	}
	return twins
}

// NoResult is the error for a path that no element of a task has among its results.
type NoResult struct{ Path string }

// Error implements error.
func (e *NoResult) Error() string { return "no element has the result " + e.Path }

// in returns the location that l, a path among all results, has in an element whose results arrive in a folder.
func (l Location) in(element int, folder string) Location {
	l.Element, l.Folder = element, folder
	if folder != "" {
		l.Path = path.Join(".", strings.TrimPrefix(l.Path, folder))
	}
	return l
}

func (input Input) in(element int, folder string) Input {
	var moved Input
	for _, l := range input {
		moved = append(moved, l.in(element, folder))
	}
	return moved
}
