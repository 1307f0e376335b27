package commands

import (
	"strings"
	"unicode/utf8"

	"hb/commands/render"
)

// wrap breaks the lines of a help text that are wider than the terminal. It refills paragraphs,
// continues lists in their second column, and leaves indented examples alone.
func wrap(text string, width int) string {
	var out, paragraph []string
	flush := func() {
		out = append(out, render.Fill(paragraph, width)...)
		paragraph = nil
	}
	for _, line := range strings.Split(text, "\n") {
		lead := len(line) - len(strings.TrimLeft(line, " "))
		if line != "" && lead == 0 && !strings.HasPrefix(line, "Usage:") {
			paragraph = append(paragraph, line)
			continue
		}
		flush()
		switch {
		case lead == 2:
			lead = secondColumn(line)
		case lead != flagColumn:
			lead = -1
		}
		if lead < 0 || utf8.RuneCountInString(line) <= width {
			out = append(out, line)
			continue
		}
		out = append(out, render.BreakLine(line, lead, width)...)
	}
	flush()
	return strings.Join(out, "\n")
}

// flagColumn is where the meaning of a flag begins, commandColumn that of a command.
const (
	flagColumn    = 25
	commandColumn = 13
)

// secondColumn returns where the second column of a list's line begins, or -1 for other lines.
func secondColumn(line string) int {
	for _, at := range []int{flagColumn, commandColumn} {
		if len(line) > at && line[at] != ' ' && line[at-1] == ' ' && (at == commandColumn || strings.HasPrefix(line, "  -")) {
			return at
		}
	}
	return -1
}
