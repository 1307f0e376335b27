package render

import (
	"strings"

	"hb/core"
)

// Hint formats a hint for the standard error, with a line for each remedy and no final newline.
func Hint(hint string) string {
	clauses := core.Clauses(hint)
	for i, clause := range clauses {
		clauses[i] = "hint: " + Safe(clause)
	}
	return strings.Join(clauses, "\n")
}

// Warning is like Hint, for a text whose first clause says what has happened.
func Warning(text string) string {
	return "hb: " + strings.TrimPrefix(Hint(text), "hint: ")
}
