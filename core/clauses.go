package core

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Clauses splits a hint or an explanation at each semicolon that a space follows, so that its parts
// can stand on lines of their own. Such a text is one line in the API and between nodes.
//
// A command stays whole: Clauses does not split within quotes or parentheses, after a backslash,
// or after a command substitution.
func Clauses(text string) []string {
	if text == "" {
		return nil
	}
	var clauses []string
	var quote byte // the quotation mark that is open, or 0
	start := 0
	depth := 0 // of parentheses
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && quote != '\'':
			i++
		case quote != '\'' && strings.HasPrefix(text[i:], "$("):
			i = len(text)
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"', c == '\'' && !endsInWord(text[:i]):
			quote = c
		case c == '(':
			depth++
		case c == ')':
			depth = max(depth-1, 0)
		case depth == 0 && strings.HasPrefix(text[i:], "; "):
			clauses = append(clauses, text[start:i])
			start = i + len("; ")
		}
	}
	return append(clauses, text[start:])
}

// endsInWord reports whether text ends in a letter or digit, after which ' is an apostrophe.
func endsInWord(text string) bool {
	r, _ := utf8.DecodeLastRuneInString(text)
	return unicode.IsLetter(r) || unicode.IsDigit(r)
}
