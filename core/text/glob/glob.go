// Package glob matches names against the patterns of the shell and rsync.
package glob

import (
	"path"
	"strings"
	"unicode/utf8"
)

// Match is like path.Match, but reads brackets as the shell does; see Normalize.
func Match(pattern, name string) (bool, error) { return path.Match(Normalize(pattern), name) }

// Normalize rewrites a pattern so that path.Match reads it as the
// shell does: [!a] negates, a leading ] and an outer - stand for themselves, and [[:digit:]] is a
// class of ASCII characters. An unknown class makes the pattern malformed.
func Normalize(pattern string) string {
	var out strings.Builder
	for rest := pattern; rest != ""; {
		n := 1
		if rest[0] == '\\' {
			n = min(2, len(rest))
		} else if rest[0] == '[' {
			set, after := cutSet(rest[1:])
			out.WriteString(set)
			rest = after
			continue
		}
		out.WriteString(rest[:n])
		rest = rest[n:]
	}
	return out.String()
}

// cutSet converts the bracket expression at the start of text, which lacks its opening bracket.
// If it is malformed, so is the result.
func cutSet(text string) (set, rest string) {
	set = "["
	if strings.HasPrefix(text, "!") || strings.HasPrefix(text, "^") {
		set, text = "[^", text[1:]
	}
	for first := true; first || !strings.HasPrefix(text, "]"); first = false {
		if name, after, found := strings.Cut(text, ":]"); found && strings.HasPrefix(name, "[:") {
			ranges, known := class(name[2:])
			if !known {
				return "[", ""
			}
			set, text = set+ranges, after
			continue
		}
		if text == "" || text[0] == '/' {
			return "[", ""
		}
		low, after := cutChar(text)
		if set, text = set+low, after; len(text) > 1 && text[0] == '-' && text[1] != ']' {
			high, after := cutChar(text[1:])
			set, text = set+"-"+high, after
		}
	}
	return set + "]", text[1:]
}

// cutChar returns the first character of a set, escaped if path.Match needs that.
func cutChar(text string) (char, rest string) {
	if text[0] == ']' || text[0] == '-' {
		return `\` + text[:1], text[1:]
	}
	_, n := utf8.DecodeRuneInString(strings.TrimPrefix(text, `\`))
	if text[0] == '\\' {
		n++
	}
	return text[:n], text[n:]
}

// class returns the ranges of a POSIX class.
func class(name string) (ranges string, ok bool) {
	ranges, ok = map[string]string{
		"alpha": "a-zA-Z", "digit": "0-9", "alnum": "a-zA-Z0-9", "lower": "a-z", "upper": "A-Z", "xdigit": "0-9a-fA-F",
		"space": " \t-\r", "blank": " \t", "punct": ":-@!-.\\[-`{-~", "graph": "0-~!-.", "print": " -.0-~", "cntrl": "\x01-\x1f\x7f",
	}[name]
	return ranges, ok
}
