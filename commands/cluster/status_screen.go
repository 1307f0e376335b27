package cluster

import (
	"slices"
	"strings"
	"unicode/utf8"

	"hb/commands/render"
	"hb/core/api"
)

// wholePage is the command that shows what a small screen leaves out.
const wholePage = "hb status | less"

var (
	// detailRows are the rows of hb status that give way on a small screen, in this order.
	detailRows = []string{
		effectLabel, "no cgroups", "no limits", "detector", "kept", "files", "stress", "log", "uptime", "role", "cluster",
		"state machine", "pool", "run once", "features",
	}
	// stateRows are the rows that must stay visible.
	stateRows = []string{"health", "members", "workers", "leader", "voters"}
)

// fitScreen shortens a page that would scroll off a terminal. It leaves out details, then notes,
// and then the ends of long explanations. No other problem is left out: if there are too many, they
// scroll, and the state of the cluster stays visible below them.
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
	short = append(short, [2]string{"details", wholePage})
	for _, name := range detailRows {
		if screenLines(short, width) < height {
			break
		}
		short = slices.DeleteFunc(short, func(row [2]string) bool { return row[0] == name })
	}
	for hidden := 1; screenLines(short, width) >= height; hidden++ {
		start, end := lastNote(short)
		if start == end {
			break
		}
		short = slices.Delete(short, start, end)
		short[len(short)-1][1] = wholePage + " (" + render.Plural(hidden, "more note") + ")"
	}
	if screenLines(short, width) >= height {
		return fitExplanations(short, width, height)
	}
	return short
}

// fitExplanations leaves out the last remedies and causes of each problem, as few as it can. The
// last row of the page says so. If the page does not fit even then, it is returned whole.
func fitExplanations(page [][2]string, width, height int) [][2]string {
	if screenLines(slices.DeleteFunc(slices.Clone(page), explains), width) >= height {
		return page // It cannot fit, and the loop below is quadratic.
	}
	short := slices.Clone(page)
	short[len(short)-1][1] += " (more to do)"
	for screenLines(short, width) >= height {
		i := lastExplanation(short)
		if i < 0 {
			return page
		}
		short = slices.Delete(short, i, i+1)
	}
	return short
}

// lastExplanation returns the index of the last row of the longest explanation, or -1 if the page
// has none. A tie goes to the later problem, which is the less urgent one.
func lastExplanation(page [][2]string) int {
	last, longest, length := -1, 1, 0
	for i, row := range page {
		length++
		if !explains(row) {
			length = 0
		}
		if length >= longest {
			last, longest = i, length
		}
	}
	return last
}

// explains reports whether a row holds the cause or a remedy of the problem above it.
func explains(row [2]string) bool { return row[0] == causeLabel || row[0] == remedyLabel }

// lastNote returns the range of rows that describe the last note. It is empty if there is none.
func lastNote(page [][2]string) (start, end int) {
	for i, row := range page {
		switch {
		case row[0] == string(api.Note):
			start, end = i, i+1
		case i == end && explains(row):
			end++
		}
	}
	return start, end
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
