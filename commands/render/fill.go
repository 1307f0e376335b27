package render

import (
	"strings"
	"unicode/utf8"
)

// Fill refills a paragraph if one of its lines is too wide.
func Fill(lines []string, width int) []string {
	wide := false
	for _, line := range lines {
		wide = wide || utf8.RuneCountInString(line) > width
		if strings.Contains(line, "  ") {
			return lines
		}
	}
	if !wide {
		return lines
	}
	return BreakLine(strings.Join(lines, " "), 0, width)
}

// BreakLine breaks a line at spaces, and indents the continuation lines. It never splits a word.
func BreakLine(line string, indent, width int) (lines []string) {
	for utf8.RuneCountInString(line) > width {
		at := -1
		for i, seen := indent, utf8.RuneCountInString(line[:min(indent, len(line))]); i < len(line); {
			_, size := utf8.DecodeRuneInString(line[i:])
			if line[i] == ' ' && i > indent && (seen <= width || at < 0) {
				at = i
			}
			if i, seen = i+size, seen+1; seen > width && at >= 0 {
				break
			}
		}
		if at < 0 {
			break
		}
		lines = append(lines, line[:at])
		line = strings.Repeat(" ", indent) + line[at+1:]
	}
	return append(lines, line)
}
