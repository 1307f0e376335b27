package cluster

import (
	"slices"
	"strings"
	"unicode/utf8"

	"hb/commands/render"
)

var (
	// detailRows are the rows of hb status that give way on a small screen, in this order.
	detailRows = []string{effectLabel, "no cgroups", "no limits", "detector", "kept", "files", "stress", "log", "uptime", "role", "cluster"}
	// stateRows are the rows that must stay visible.
	stateRows = []string{"health", "members", "workers", "leader", "voters"}
)

// fitScreen shortens a page that would scroll off a terminal. No problem is left out: if there are
// too many, they scroll, and the state of the cluster stays visible below them.
func fitScreen(page [][2]string, width, height int) [][2]string {
	if width == 0 || height == 0 || screenLines(page, width) < height { // the prompt takes a line
		return page
	}
	var short, state [][2]string
	for _, row := range page {
		if slices.Contains(stateRows, row[0]) {
			state = append(state, row)
		} else {
			short = append(short, row)
		}
	}
	short = append(short, state...)
	short = append(short, [2]string{"details", "hb status | less"})
	for _, name := range detailRows {
		if screenLines(short, width) < height {
			break
		}
		short = slices.DeleteFunc(short, func(row [2]string) bool { return row[0] == name })
	}
	return short
}

// screenLines returns how many lines of a terminal a page takes.
func screenLines(page [][2]string, width int) (n int) {
	var text strings.Builder
	_ = render.Pairs(&text, page, width, false, remedyLabel) // a Builder cannot fail
	for line := range strings.Lines(text.String()) {
		columns := utf8.RuneCountInString(line) - 1
		n += max(1, (columns+width-1)/width)
	}
	return n
}
