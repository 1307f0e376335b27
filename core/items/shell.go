package items

import (
	"fmt"
	"slices"
	"strings"
)

// ShellArguments rewrites a line of shell code so that it reads the item from
// its positional parameters. It returns the new code, and the marks that are to
// follow $0 as arguments. The shell then never reads an item as code.
func ShellArguments(code string) (rewritten string, marks []string) {
	var b strings.Builder
	var quote byte // the open quote, or 0
	for {
		before, mark, after := nextMark(code)
		b.WriteString(before)
		if mark == "" {
			return b.String(), marks
		}
		if !slices.Contains(marks, mark) {
			marks = append(marks, mark)
		}
		quote = openQuote(before, quote)
		format := map[byte]string{0: `"${%d}"`, '"': `${%d}`, '\'': `'"${%d}"'`}[quote]
		fmt.Fprintf(&b, format, slices.Index(marks, mark)+1)
		code = after
	}
}

// openQuote returns the quote that is open after some code, given the one that
// was open before it.
func openQuote(code string, quote byte) byte {
	for i := 0; i < len(code); i++ {
		switch c := code[i]; {
		case c == '\\' && quote != '\'':
			i++
		case c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		}
	}
	return quote
}
