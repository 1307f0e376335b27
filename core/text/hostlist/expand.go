package hostlist

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// mostExpanded bounds how many names a list may stand for.
const mostExpanded = 10_000

var errTooMany = fmt.Errorf("the list has more than %d names", mostExpanded)

// IsList reports whether a word is written as a list, and not as one name.
func IsList(word string) bool { return strings.ContainsAny(word, ",[\n*?!") }

// Clean returns what "$(cat FILE)" would have been if FILE had been saved on Unix: without a byte
// order mark, and with line feeds for carriage returns. The shell has already dropped the zero
// bytes of UTF-16. Clean also removes comments. A word without a name stays as it is, since an
// empty one means any member.
func Clean(word string) string {
	text := word
	for _, mark := range []string{"\ufeff", "\xff\xfe", "\xfe\xff"} {
		text = strings.TrimPrefix(text, mark)
	}
	text = strings.TrimRight(text, "\r")
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	text = withoutComments(text)
	if text == "" {
		return word
	}
	return text
}

// withoutComments returns what "$(cat FILE)" would have been if FILE had no comments. It drops a
// line that holds only a comment, so that one name below a heading is still a name, and not a list.
func withoutComments(text string) string {
	if !strings.Contains(text, "#") {
		return text
	}
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		if at := commentStart(line); at >= 0 {
			line = strings.TrimSpace(line[:at])
			if line == "" {
				continue
			}
		}
		lines = append(lines, line)
	}
	return strings.TrimRightFunc(strings.Join(lines, "\n"), unicode.IsSpace)
}

// commentStart returns the index of the # that begins a line's comment, or -1. As in the shell, a #
// within a word begins none, so that a mistyped name does not select another machine.
func commentStart(line string) int {
	for i := range len(line) {
		startsWord := i == 0 || strings.IndexByte(" \t,", line[i-1]) >= 0
		if line[i] == '#' && startsWord {
			return i
		}
	}
	return -1
}

// Expand returns the names of a list such as web[01-03,7].lan,db1, in order and
// each once. A range keeps the width of its first number. Patterns and exclusions are left to Select.
func Expand(list string) ([]string, error) {
	var names []string
	seen := map[string]bool{}
	for _, word := range Split(list) {
		some, err := expandWord(word, mostExpanded-len(names))
		if err != nil {
			return nil, err
		}
		for _, name := range some {
			if !seen[name] {
				seen[name], names = true, append(names, name)
			}
		}
	}
	return names, nil
}

// Split returns the parts of a list as they were written: names, ranges, patterns and exclusions.
func Split(list string) (parts []string) {
	list = Clean(list)
	if strings.Contains(list, "\n") { // the contents of a file
		list = strings.Join(strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }), ",")
	}
	for more := true; more; {
		var part string
		part, list, more = cutWord(list)
		parts = append(parts, strings.TrimSpace(part))
	}
	return parts
}

// Singles returns the parts of a list that name one machine each, without a range or pattern.
func Singles(list string) []string { return slices.DeleteFunc(Split(list), IsList) }

// cutWord cuts a list at its first comma outside of brackets.
func cutWord(list string) (word, rest string, more bool) {
	open := false
	for i := range len(list) {
		switch list[i] {
		case '[', ']':
			open = list[i] == '['
		case ',':
			if !open {
				return list[:i], list[i+1:], true
			}
		}
	}
	return list, "", false
}

// expandWord returns the names of one member of a list, which may be at most room.
func expandWord(word string, room int) ([]string, error) {
	prefix, rest, ranged := strings.Cut(word, "[")
	ranges, suffix, closed := strings.Cut(rest, "]")
	_, isAddress := ParseAddress(strings.TrimPrefix(word, "!"))
	switch {
	case word == "":
		return nil, fmt.Errorf("a member of the list is empty")
	case ranged != closed || strings.ContainsAny(prefix+suffix, "[],"):
		return nil, fmt.Errorf("%q: expected one pair of brackets, as in web[1-3]", word)
	case word == "!":
		return nil, fmt.Errorf("a ! must be followed by a name")
	case (!ranged || isAddress || isCharacterSet(ranges)) && room > 0:
		return []string{word}, nil
	}
	if room <= 0 {
		return nil, errTooMany
	}
	var names []string
	for span := range strings.SplitSeq(ranges, ",") {
		first, last, is := strings.Cut(span, "-")
		if !is {
			last = first
		}
		from, to, err := parseRange(first, last)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", span, err)
		}
		if to-from >= uint64(room-len(names)) {
			return nil, errTooMany
		}
		for n := from; n <= to; n++ {
			names = append(names, fmt.Sprintf("%s%0*d%s", prefix, len(first), n, suffix))
		}
	}
	return names, nil
}

// parseRange returns the two ends of a range. They have at most 63 bits, so that a loop up to the end
// cannot overflow.
func parseRange(first, last string) (from, to uint64, _ error) {
	from, firstErr := strconv.ParseUint(first, 10, 63)
	to, lastErr := strconv.ParseUint(last, 10, 63)
	switch err := cmp.Or(firstErr, lastErr); {
	case errors.Is(err, strconv.ErrRange):
		return 0, 0, fmt.Errorf("a number is too large; a list may have up to %d names", mostExpanded)
	case err != nil || to < from:
		return 0, 0, errors.New("expected a number or a rising range, as in web[1-3,7]")
	}
	return from, to, nil
}
