package guide

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hb/man"
)

// faqName is the name of the guide that lists the common questions.
const faqName = "faq"

// faq returns the common questions of the manual's index. Each is a section, and has the command
// that prints its answer in place of the link.
func faq() string {
	question := regexp.MustCompile(`(?m)^- \[(.*)\]\((.*)#(.*)\)$`)
	var page strings.Builder
	for _, link := range question.FindAllStringSubmatch(Sections(man.Index, []string{faqName}), -1) {
		name := shortName(link[2])
		words := selectingWords(name, link[3])
		fmt.Fprintf(&page, "## %s\nhb help %s %s\n\n", link[1], name, strings.Join(words, " "))
	}
	return page.String()
}

// selectingWords returns a few words that select the section of a guide to which an anchor leads.
func selectingWords(name, anchor string) []string {
	page, _ := Find(name)
	// An anchor has lost its apostrophes, so some of its words are in no heading.
	words := slices.DeleteFunc(strings.Split(anchor, "-"), func(word string) bool {
		return Sections(page, []string{word}) == ""
	})
	section := Sections(page, words)
	slices.SortStableFunc(words, func(a, b string) int { return len(b) - len(a) })
	for n := 1; n < len(words); n++ {
		if Sections(page, words[:n]) == section {
			return words[:n]
		}
	}
	return words
}
