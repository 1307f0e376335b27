package shellwords

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Quote returns text that a POSIX shell reads as word. Every command that hb prints for the user
// to paste is quoted with it.
//
// The result is one line of printable characters, so the escaping that protects terminals and logs
// leaves it alone. A word with other characters is written as a call of printf, because dash does
// not know $'...'.
func Quote(word string) string {
	if utf8.ValidString(word) && !strings.ContainsFunc(word, isUnprintable) {
		return Literal(word)
	}
	// Command substitution drops final newlines. They are taken from the shell's default IFS,
	// which is a space, a tab and a newline.
	body := strings.TrimRight(word, "\n")
	newlines := strings.Repeat("${IFS#??}", len(word)-len(body))
	return `"$(printf '` + printfFormat(body) + `')` + newlines + `"`
}

// Join quotes each word with Quote, and separates them by spaces.
func Join(words ...string) string { return join(words, Quote) }

// Literal returns text that a shell reads as word, and that has line breaks and control characters
// as they are. It is for text that reaches a shell or a program without being shown.
func Literal(word string) string {
	if word != "" && !strings.ContainsAny(word, " \t\n\"'\\$&|;<>()*?[]#~`{}!") {
		return word
	}
	return SingleQuote(word)
}

// JoinLiteral quotes each word with Literal, and separates them by spaces.
func JoinLiteral(words ...string) string { return join(words, Literal) }

// SingleQuote is like Literal, but adds quotes even if the word needs none.
func SingleQuote(word string) string {
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

func join(words []string, quote func(string) string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

func isUnprintable(r rune) bool { return !unicode.IsPrint(r) }

// printfFormat returns a format for which printf(1) prints text, to be put in single quotes.
func printfFormat(text string) string {
	var b strings.Builder
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		invalid := r == utf8.RuneError && size == 1
		// A first dash would be an option of printf, and older versions of bash expand ! here.
		special := r == '\'' || r == '!' || r == '-' && i == 0
		switch {
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\t':
			b.WriteString(`\t`)
		case r == '\r':
			b.WriteString(`\r`)
		case r == '\\':
			b.WriteString(`\\`)
		case r == '%':
			b.WriteString("%%")
		case invalid, special, isUnprintable(r):
			for _, c := range []byte(text[i : i+size]) {
				fmt.Fprintf(&b, `\%03o`, c)
			}
		default:
			b.WriteRune(r)
		}
		i += size
	}
	return b.String()
}
