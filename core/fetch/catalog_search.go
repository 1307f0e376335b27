package fetch

import (
	"path"
	"slices"
	"strings"

	"hb/core/bundle"
)

// This file finds the results of a catalog by their paths.

// from returns the results from the first whose arrival is not less than name.
func (c *Catalog) from(name string) []Location {
	i, _ := slices.BinarySearchFunc(c.byPath, name, func(l Location, name string) int { return strings.Compare(l.arrival(), name) })
	return c.byPath[i:]
}

// at returns the results whose path in the new directory is name.
func (c *Catalog) at(name string) []Location {
	rest := c.from(name)
	end := slices.IndexFunc(rest, func(l Location) bool { return l.arrival() != name })
	if end < 0 {
		return rest
	}
	return rest[:end]
}

// containing returns the locations of a path in the results that arrive at it or at a directory above it.
func (c *Catalog) containing(name string) (found Input) {
	for dir := name; dir != "." && dir != "/"; dir = path.Dir(dir) {
		for _, result := range c.at(dir) {
			found = append(found, Location{Path: name}.in(result.Element, result.Folder))
		}
	}
	return found
}

// below returns the results that arrive below a directory.
func (c *Catalog) below(dir string) (found []Input) {
	for _, result := range c.withPrefix(strings.TrimPrefix(dir+"/", "./")) {
		found = append(found, c.resultAt(result))
	}
	return found
}

// withPrefix returns the results whose arrival begins with a text.
func (c *Catalog) withPrefix(text string) []Location {
	rest := c.from(text)
	end := slices.IndexFunc(rest, func(l Location) bool { return !strings.HasPrefix(l.arrival(), text) })
	if end < 0 {
		return rest
	}
	return rest[:end]
}

// literalPrefix returns the text with which all matches of a pattern begin.
func literalPrefix(pattern string) string {
	pattern = path.Clean(pattern)
	if wild := strings.IndexAny(pattern, `*?[\`); wild >= 0 {
		return pattern[:wild]
	}
	return pattern
}

// overlapping returns a location in each result that may have files which match a pattern. Where the given elements
// have such a result, it leaves out those of other elements at the same path.
func (c *Catalog) overlapping(pattern string, preferred []int) (found Input) {
	prefix := literalPrefix(pattern)
	candidates := slices.Clone(c.withPrefix(prefix))
	for dir := path.Dir(prefix); dir != "." && dir != "/"; dir = path.Dir(dir) {
		candidates = append(candidates, c.at(dir)...)
	}
	filter := bundle.Filter{Pattern: pattern}
	candidates = slices.DeleteFunc(candidates, func(result Location) bool {
		_, below := filter.Takes(".", result.arrival())
		return !below
	})
	for _, result := range c.patterns {
		other := literalPrefix(path.Join(result.Folder, result.Pattern))
		if strings.HasPrefix(prefix, other) || strings.HasPrefix(other, prefix) {
			candidates = append(candidates, result)
		}
	}
	place := func(l Location) [2]string { return [2]string{l.arrival(), l.Pattern} }
	taken := map[[2]string]bool{}
	for _, result := range candidates {
		taken[place(result)] = taken[place(result)] || slices.Contains(preferred, result.Element)
	}
	for _, result := range candidates {
		if taken[place(result)] && !slices.Contains(preferred, result.Element) {
			continue
		}
		if l, ok := result.narrowed(pattern); ok {
			found = append(found, l)
		}
	}
	return found
}

// narrowed returns the part of a result that matches a pattern for the paths among all results.
func (l Location) narrowed(pattern string) (_ Location, ok bool) {
	filter := bundle.Filter{Pattern: pattern}
	takes, below := filter.Takes(".", l.arrival())
	if takes || !below {
		return l, takes
	}
	l.Pattern = pattern
	if first, rest, _ := strings.Cut(path.Clean(pattern), "/"); l.Folder != "" && first != "**" {
		l.Pattern = rest
	}
	return l, true
}

// resultAt returns the result that begins with a location.
func (c *Catalog) resultAt(first Location) Input {
	rules := len(c.results) / len(c.elements)
	own := c.results[first.Element*rules:][:rules]
	return own[slices.IndexFunc(own, func(input Input) bool { return input[0] == first })]
}

// matching returns the locations of a path in the results that are patterns, and match it.
func (c *Catalog) matching(name string) (found Input) {
	for _, result := range c.patterns {
		if result.Folder != "" && !strings.HasPrefix(name, result.Folder+"/") {
			continue
		}
		l := Location{Path: name}.in(result.Element, result.Folder)
		filter := bundle.Filter{Pattern: result.Pattern}
		if takes, _ := filter.Takes(".", l.Path); takes {
			found = append(found, l)
		}
	}
	return found
}
