package hostlist

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"hb/core/text/glob"
)

// A Machine is what a pattern can select.
type Machine struct {
	ID, Name string
	Addr     netip.AddrPort // only for hints; it may be unknown
}

// A NoMatchError is the error for a pattern that matches no machine.
type NoMatchError struct{ Pattern string }

// Error names the pattern.
func (e NoMatchError) Error() string { return fmt.Sprintf("no member's name matches %.80q", e.Pattern) }

// IsPattern reports whether a word is a pattern for names. An address like [fd00::1] is none,
// or it would select the machines d and f.
func IsPattern(word string) bool {
	_, isAddress := ParseAddress(word)
	return !isAddress && strings.ContainsAny(word, "*?[")
}

// isCharacterSet reports whether the text between brackets is a set like a-c or !1, and not numbers.
func isCharacterSet(text string) bool {
	return text != "" && (unicode.IsLetter(rune(text[0])) || text[0] == '!')
}

// Select returns the IDs of the machines that the words of an expanded list select, in the order of the
// words and each once. A pattern selects among machines, by name. Any other word is passed to find.
// A machine that such a word names takes that word's place, so "db*,db1" ends with db1.
//
// A word that begins with ! leaves machines out, wherever it stands. A list of only such words starts from
// all machines. They must match like the others, because a typing mistake would select too much.
func Select(words []string, machines []Machine, find func(word string) ([]string, error)) ([]string, error) {
	machines = slices.SortedStableFunc(slices.Values(machines), func(a, b Machine) int { return strings.Compare(a.Name, b.Name) })
	if !slices.ContainsFunc(words, func(word string) bool { return !strings.HasPrefix(word, "!") }) {
		words = append([]string{"*"}, words...)
	}
	var selected []string
	seen := map[string]bool{}
	named := map[string]bool{}
	excluded := map[string]bool{}
	for _, word := range words {
		word, excludes := strings.CutPrefix(word, "!")
		var ids []string
		var err error
		if IsPattern(word) {
			ids, err = Match(word, machines)
		} else {
			ids, err = find(word)
		}
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			switch {
			case excludes:
				excluded[id] = true
			case !seen[id]:
				seen[id] = true
				named[id] = !IsPattern(word)
				selected = append(selected, id)
			case !named[id] && !IsPattern(word):
				named[id] = true
				i := slices.Index(selected, id)
				selected = append(slices.Delete(selected, i, i+1), id)
			}
		}
	}
	return slices.DeleteFunc(selected, func(id string) bool { return excluded[id] }), nil
}

// Match returns the IDs of the machines whose names match a pattern of the shell, or a NoMatchError.
func Match(pattern string, machines []Machine) (ids []string, err error) {
	for _, m := range machines {
		if matches, _ := glob.Match(pattern, m.Name); matches { // a malformed pattern matches nothing
			ids = append(ids, m.ID)
		}
	}
	if len(ids) == 0 {
		return nil, NoMatchError{pattern}
	}
	return ids, nil
}
