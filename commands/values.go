package commands

import (
	"slices"
	"strings"
	"unicode"

	"hb/core"
)

// listed returns the words of a flag that may be repeated; see splitLists.
func (c *call) listed(flag string) []string { return splitLists(c.StringSlice(flag)) }

// splitLists splits each value at commas and spaces, as the output of a loop has them.
func splitLists(values []string) (words []string) {
	for _, list := range values {
		words = append(words, strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })...)
	}
	return words
}

// checkChoice refuses words that can never match: an empty list would look as
// if nothing of that kind were there.
func checkChoice(c *call, flag string, known ...string) error {
	words := c.listed(flag)
	if c.IsSet(flag) && len(words) == 0 {
		return usage("--%s has no word", flag)
	}
	for _, word := range words {
		if slices.Contains(known, word) {
			continue
		}
		fault := usage("--%s %s: must be one of %s", flag, word, strings.Join(known, ", "))
		if near := core.Nearest(word, known); near != "" {
			return fault.WithHint("did you mean %s?", near)
		}
		return fault
	}
	return nil
}

// checkGiven refuses flags with an empty word: --exclusive "$KEY" without a KEY would
// be as if there were no flag.
func checkGiven(c *call, flags ...string) error {
	for _, flag := range flags {
		if c.IsSet(flag) && c.String(flag) == "" {
			return usage("--%s is given an empty word", flag).WithHint("leave it out, or give it a value")
		}
	}
	return nil
}

// checkTags refuses what is no tag.
func checkTags(c *call, flag string) error {
	for _, word := range c.StringSlice(flag) {
		if k, _, is := strings.Cut(word, "="); !is || k == "" {
			return usage("--%s %s: must be K=V, like disk=big", flag, word)
		}
	}
	return nil
}
