package core

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// EscapeBytes returns word as valid UTF-8: each invalid byte becomes \xNN, and a backslash is
// doubled.
func EscapeBytes(word string) string {
	var b strings.Builder
	for len(word) > 0 {
		r, size := utf8.DecodeRuneInString(word)
		switch {
		case r == utf8.RuneError && size == 1:
			b.WriteString(`\x` + strconv.FormatUint(uint64(word[0])|0x100, 16)[1:])
		case r == '\\':
			b.WriteString(`\\`)
		default:
			b.WriteString(word[:size])
		}
		word = word[size:]
	}
	return b.String()
}
