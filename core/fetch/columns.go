package fetch

import (
	"hb/core"
	"hb/core/items"
)

// Marked reports whether the rule has a placeholder for lines with these columns, which may be nil.
func (r Rule) Marked(columns *items.Columns) bool {
	return columns.Marked(r.Path) || columns.Marked(r.To)
}

// checkColumns returns an error if the element's line lacks a column that a rule needs, or if a column
// is empty where the rule would then name the root directory or nothing.
func (e Element) checkColumns(r Rule) error {
	if e.Item.Columns == nil {
		return nil
	}
	words := []string{r.Path, r.To}
	if err := items.ExpansionFor(e.Item.Columns, words).CheckColumns(e.Item); err != nil {
		return core.Faultf(core.CodeBadInput, "%v", err)
	}
	for _, word := range words {
		if err := e.Item.CheckPath(word); err != nil {
			return core.Faultf(core.CodeBadInput, "%v", err)
		}
	}
	return nil
}
