// Package guide finds the guides of the manual, and turns their Markdown into text for a terminal.
//
// It knows only the Markdown that the manual uses. A complete parser would add to the start of every
// hb command, so only the tests use one, to check that both read each page alike.
package guide

import (
	"io/fs"
	"slices"
	"strings"

	"hb/man"
)

// Names returns the short names of the guides, such as jobs and hb.toml, in alphabetical order.
func Names() []string {
	files, _ := fs.Glob(man.Guides, "*.md") // fails only for a bad pattern
	names := make([]string, len(files))
	for i, file := range files {
		names[i] = shortName(file)
	}
	names = append(names, faqName)
	slices.Sort(names)
	return names
}

// Find returns the Markdown of a guide. The name may be written as jobs, hb-jobs or hb-jobs(7).
func Find(name string) (markdown string, ok bool) {
	name = shortName(name)
	if strings.EqualFold(name, faqName) {
		return faq(), true
	}
	for _, file := range []string{"hb-" + name + ".7.md", name + ".5.md"} {
		text, err := man.Guides.ReadFile(file)
		if err == nil {
			return string(text), true
		}
	}
	return "", false
}

func shortName(name string) string {
	for _, suffix := range []string{".md", ".5", ".7", "(5)", "(7)"} {
		name = strings.TrimSuffix(name, suffix)
	}
	return strings.TrimPrefix(name, "hb-")
}

// Sections returns those sections of a page whose headings contain all of the words, in any case.
// A section includes its subsections. The result is empty if no heading matches.
func Sections(markdown string, words []string) string {
	var found strings.Builder
	fenced := false
	depth := 0 // of the heading that has matched, or 0 outside its section
	for line := range strings.Lines(markdown) {
		if strings.HasPrefix(line, fence) {
			fenced = !fenced
		}
		level, title := heading(line)
		if !fenced && level > 1 && (depth == 0 || level <= depth) {
			depth = 0
			if containsAll(title, words) {
				depth = level
			}
		}
		if depth > 0 {
			found.WriteString(line)
		}
	}
	return found.String()
}

func containsAll(title string, words []string) bool {
	title = strings.ToLower(title)
	for _, word := range words {
		if !strings.Contains(title, strings.ToLower(word)) {
			return false
		}
	}
	return true
}

// heading returns the level and text of a heading, or 0 for another line.
func heading(line string) (level int, title string) {
	rest := strings.TrimLeft(line, "#")
	title, ok := strings.CutPrefix(rest, " ")
	if !ok {
		return 0, ""
	}
	return len(line) - len(rest), strings.TrimSpace(title)
}
