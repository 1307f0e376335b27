package bundle

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/text/glob"
)

// Filter selects files by their paths in a task's directory. Patterns are those of glob.Match,
// and the name ** stands for any number of directories. A nil Filter takes everything.
type Filter struct {
	// Pattern, unless empty, takes only what matches it and what lies below a match.
	Pattern string
	// Exclude leaves out what matches. A pattern without a slash matches a name at any depth.
	// A final slash limits a pattern to directories, as in rsync.
	Exclude []string
}

// IsPattern reports whether a word has a wildcard and is a well-formed pattern.
func IsPattern(word string) bool {
	return strings.ContainsAny(word, "*?[") && CheckPattern(word) == nil
}

// CheckPattern returns an error if a pattern is malformed or can match no path.
func CheckPattern(pattern string) error {
	names := split(pattern)
	if len(names) == 0 || slices.Contains(names, "..") {
		return core.Faultf(core.CodeUsage, "%q matches nothing inside the task's directory", pattern)
	}
	for _, name := range names {
		if _, err := glob.Match(name, ""); err != nil {
			return core.Faultf(core.CodeUsage, "%q is not a valid pattern", pattern).WithHint(`write \[ for a bracket`)
		}
	}
	return nil
}

// QuoteMeta returns a pattern that matches only text.
func QuoteMeta(text string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(text)
}

// Takes reports whether the filter takes a path, and whether it may take something below it.
// Root is the directory that was asked for by name: Exclude applies only below it.
// Takes assumes that the path is a directory.
func (f *Filter) Takes(root, name string) (takes, below bool) { return f.TakesEntry(root, name, true) }

// TakesEntry is like Takes for a path that may also be a file or a link.
func (f *Filter) TakesEntry(root, name string, isDir bool) (takes, below bool) {
	if f == nil || f.Pattern == "" && len(f.Exclude) == 0 {
		return true, true
	}
	names := split(name)
	for n := len(split(root)) + 1; n <= len(names); n++ {
		matches := func(pattern string) bool { return excludes(pattern, names[:n], isDir || n < len(names)) }
		if slices.ContainsFunc(f.Exclude, matches) {
			return false, false
		}
	}
	matches, below := match(split(f.Pattern), names)
	takes = slices.Contains(matches, true)
	return takes, takes || below
}

func excludes(pattern string, names []string, isDir bool) bool {
	if strings.HasSuffix(pattern, "/") && !isDir {
		return false
	}
	if !strings.Contains(strings.TrimRight(pattern, "/"), "/") {
		names = names[len(names)-1:]
	}
	matches, _ := match(split(pattern), names)
	return matches[len(names)]
}

// match reports for each n whether pattern matches the first n names, and whether it could match
// if more names followed.
func match(pattern, names []string) (matches []bool, longer bool) {
	matches = make([]bool, len(names)+1)
	matches[0] = true
	for _, word := range pattern {
		next := make([]bool, len(names)+1)
		for n := range next {
			switch {
			case word == "**":
				next[n] = matches[n] || n > 0 && next[n-1]
			case n > 0 && matches[n-1]:
				next[n], _ = glob.Match(word, names[n-1]) // a malformed pattern matches nothing
			}
		}
		longer = longer || matches[len(names)] || word == "**" && next[len(names)]
		matches = next
	}
	return matches, longer
}

func split(name string) []string {
	return slices.DeleteFunc(strings.Split(name, "/"), func(s string) bool { return s == "" || s == "." })
}
