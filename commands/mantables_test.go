package commands

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// This file makes the manual's tables fit a terminal of 80 columns.

var (
	roffTable  = lazyRegexp(`(?ms)^\.TS\nallbox;\n.*? \.\n(.*?)\n\.TE$`)
	roffFont   = lazyRegexp(`\\f.|\\&|\\`)
	broadTable = lazyRegexp(`(?m)^\|.*\n(?:\|-+){5,}\|\n(?:\|.*\n)+`)
)

// tableWidth is the room that man leaves for a table.
const tableWidth = 70

// wrapTables narrows the widest columns of md2man's tables until they fit, and wraps their cells.
func wrapTables(roff string) string {
	return roffTable().ReplaceAllStringFunc(roff, func(table string) string {
		body := strings.NewReplacer("T{\n", "", "\nT}", "").Replace(roffTable().FindStringSubmatch(table)[1])
		rows := strings.Split(body, "\n")
		widths := make([]int, strings.Count(rows[0], "\t")+1)
		for n, row := range rows {
			cells := strings.Split(row, "\t")
			for i, cell := range cells {
				widths[i] = max(widths[i], len(roffFont().ReplaceAllString(cell, "")))
			}
			rows[n] = "T{\n\\&" + strings.Join(cells, "\nT}\tT{\n\\&") + "\nT}"
		}
		total := 0
		for _, w := range widths {
			total += w + len(" | ")
		}
		for ; total > tableWidth; total-- {
			widths[slices.Index(widths, slices.Max(widths))]--
		}
		format := ""
		for _, w := range widths {
			format += fmt.Sprintf("lw(%dn) ", w)
		}
		return ".na\n.TS\nallbox;\n" + format + ".\n" + strings.Join(rows, "\n") + "\n.TE\n.ad"
	})
}

// listBroadTables turns each Markdown table of five or more columns into a definition list.
func listBroadTables(text string) string {
	cells := func(row string) []string { return strings.Split(strings.Trim(row, "| "), " | ") }
	return broadTable().ReplaceAllStringFunc(text, func(table string) (list string) {
		rows := strings.Split(strings.TrimSpace(table), "\n")
		heads := cells(rows[0])
		for _, row := range rows[2:] {
			list += cells(row)[0] + "\n:  "
			for i, cell := range cells(row)[1:] {
				if cell != "-" {
					list += fmt.Sprintf(" *%s:* %s.", heads[i+1], cell)
				}
			}
			list += "\n\n"
		}
		return list
	})
}

func TestManBroadTablesBecomeLists(t *testing.T) {
	const narrow = "| a | b |\n|---|---|\n| 1 | 2 |\n\n"
	got := listBroadTables(narrow + "| a | b | c | d | e |\n|---|---|---|---|---|\n| 1 | 2 | - | 4 | 5 |\n")
	if want := narrow + "1\n:   *b:* 2. *d:* 4. *e:* 5.\n\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
