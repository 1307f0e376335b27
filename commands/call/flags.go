package call

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"

	"hb/core"
)

// List returns the words of a flag that may be repeated; see SplitLists.
func (c *Call) List(flag string) []string { return SplitLists(c.StringSlice(flag)) }

// SplitLists splits each value at commas and spaces, as the output of a loop has them.
func SplitLists(values []string) (words []string) {
	for _, list := range values {
		words = append(words, strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })...)
	}
	return words
}

// CheckChoice returns an error for a value that can never match, since an empty result would
// mislead.
func CheckChoice(c *Call, flag string, known ...string) error {
	words := c.List(flag)
	if c.IsSet(flag) && len(words) == 0 {
		return Usagef("--%s has no word", flag)
	}
	for _, word := range words {
		if slices.Contains(known, word) {
			continue
		}
		fault := Usagef("--%s %s: must be one of %s", flag, word, strings.Join(known, ", "))
		if near := core.Nearest(word, known); near != "" {
			return fault.WithHint("did you mean %s?", near)
		}
		return fault
	}
	return nil
}

// CheckNotEmpty returns an error for a flag with an empty value, as from --exclusive "$KEY" with
// KEY unset.
func CheckNotEmpty(c *Call, flags ...string) error {
	for _, flag := range flags {
		if c.IsSet(flag) && c.String(flag) == "" {
			return Usagef("--%s is given an empty word", flag).WithHint("leave it out, or give it a value")
		}
	}
	return nil
}

// CheckTags returns an error for a malformed tag.
func CheckTags(c *Call, flag string) error {
	for _, word := range c.StringSlice(flag) {
		if k, _, is := strings.Cut(word, "="); !is || k == "" {
			return Usagef("--%s %.80s: must be K=V, like disk=big", flag, word)
		}
	}
	return nil
}

// GroupFlags sorts flags into the groups of the help. Each group is a title and a list of flag
// names, which may include flags that the command lacks.
func GroupFlags(groups [][2]string, flags []cli.Flag) []cli.Flag {
	byName := make(map[string]cli.Flag, len(flags))
	for _, f := range flags {
		byName[f.Names()[0]] = f // Names runs a regexp
	}
	var sorted []cli.Flag
	for _, group := range groups {
		for name := range strings.FieldsSeq(group[1]) {
			if f := byName[name]; f != nil {
				reflect.ValueOf(f).Elem().FieldByName("Category").SetString(group[0])
				sorted = append(sorted, f)
			}
		}
	}
	if len(sorted) < len(flags) {
		panic(fmt.Sprintf("of %d flags only %d are in a group", len(flags), len(sorted)))
	}
	return sorted
}
