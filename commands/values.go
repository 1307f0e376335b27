package commands

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"

	"hb/core"
)

// checkValue says in our words what is wrong with the value of a flag.
func checkValue(f cli.Flag, shown, value string) error {
	switch f.(type) {
	case *cli.DurationFlag:
		d, err := core.ParseDuration(value)
		if err != nil {
			return usage("%s %s: must be a duration, like 10s, 5m, 1h30m, 7d or 2w", shown, value)
		}
		if d < 0 {
			return usage("%s %s: must be positive, like 30s", shown, value)
		}
	case *cli.StringSliceFlag:
		isList := slices.Contains([]string{"after", "after-ended", "status", "kind", "need"}, f.Names()[0])
		if isList && slices.ContainsFunc(strings.Split(value, ","), func(s string) bool { return strings.TrimSpace(s) == "" }) {
			return usage("%s %s: a member of the list is empty", shown, value).WithHint("is a variable empty?")
		}
	case *cli.IntFlag:
		if _, err := strconv.Atoi(value); err != nil {
			return usage("%s %s: must be a whole number", shown, value)
		}
	case *cli.UintFlag, *cli.Uint64Flag:
		if _, err := strconv.ParseUint(value, 10, 64); err != nil {
			return usage("%s %s: must be a whole number, 0 or more", shown, value)
		}
	case *cli.Float64Flag:
		if n, err := strconv.ParseFloat(value, 64); err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
			return usage("%s %s: must be a number, like 0.5 or 30", shown, value)
		}
	}
	return nil
}

// plainValue is the value of a flag in the words that the library reads; it has been
// checked before.
func plainValue(f cli.Flag, value string) string {
	if _, is := f.(*cli.DurationFlag); is {
		d, _ := core.ParseDuration(value)
		return d.String()
	}
	return value
}

// listed gives the words of a flag that may be repeated, and may have commas or spaces
// between them, as the output of a loop has.
func (c *call) listed(flag string) (words []string) {
	for _, list := range c.StringSlice(flag) {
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
