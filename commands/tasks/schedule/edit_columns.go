package schedule

import (
	"encoding/csv"
	"slices"
	"strings"

	"hb/core/items"
)

// changesColumns reports whether the edit may need other columns than before, or read them in another
// way. Only the file can tell whether its lines have those.
func (e *edit) changesColumns() bool {
	usesOthers := e.old.Columns != nil && e.changes("command", "task", "args", "script", "fetch")
	return usesOthers || e.changes("colsep", "header")
}

// standInLines returns the text of a file that takes the place of the schedule's stored lines, and
// changes keys to fit it. The file has each column that the schedule uses.
func (e *edit) standInLines(keys map[string]any) string {
	if e.old.Columns == nil {
		return "line\n"
	}
	delete(keys, "null")
	keys["colsep"] = "," // no line can be built from a regular expression
	names := e.old.Columns.Names
	width := len(names)
	if columns, err := items.NewColumns(",", names); err == nil {
		words := slices.Concat(e.old.Argv, e.old.Args)
		if e.old.Fetch != nil {
			words = append(words, e.old.Fetch.Paths...)
		}
		width = max(width, min(columns.Needed(words), items.MaxLine), 1)
	}
	var text strings.Builder
	_ = csv.NewWriter(&text).WriteAll([][]string{names}) // a strings.Builder does not fail
	return text.String() + "x" + strings.Repeat(",x", width-1) + "\n"
}
