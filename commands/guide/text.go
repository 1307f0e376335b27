package guide

import (
	"strings"

	"hb/commands/render"
)

const (
	fence  = "```"
	indent = "    "
)

// Text renders Markdown for a terminal of the given width. Examples keep their lines, however long.
// Each row of a table becomes a paragraph, because few of the tables would fit.
func Text(markdown string, width int) string {
	p := &printer{width: width}
	for line := range strings.Lines(markdown) {
		p.read(strings.TrimSuffix(line, "\n"))
	}
	p.flush()
	return strings.TrimSpace(strings.Join(p.lines, "\n")) + "\n"
}

// A printer collects the lines of a page as it reads them.
type printer struct {
	width int
	lines []string

	fenced    bool
	columns   []string // the header of the table that is being read
	paragraph []string // lines of Markdown that are not printed yet
	first     string   // what precedes the paragraph's first line: spaces, or the mark of a list item
}

func (p *printer) read(line string) {
	level, title := heading(line)
	switch {
	case strings.HasPrefix(line, fence):
		p.blank()
		p.fenced = !p.fenced
	case p.fenced:
		p.lines = append(p.lines, strings.TrimRight(indent+line, " "))
	case strings.TrimSpace(line) == "":
		p.blank()
	case strings.HasPrefix(line, "<!--"), strings.HasPrefix(line, "!["):
		// Comments and pictures have no text.
	case level > 0:
		p.blank()
		p.lines = append(p.lines, inline(title))
	case strings.HasPrefix(line, indent) && len(p.paragraph) == 0:
		p.lines = append(p.lines, line)
	case strings.HasPrefix(line, "|"):
		p.row(line)
	default:
		p.prose(line)
	}
}

// prose adds a line to the paragraph. Two spaces at its end break the line.
func (p *printer) prose(line string) {
	mark := listMark(line)
	if mark != "" {
		p.flush()
		p.first = "  " + mark
	} else if p.first == "" {
		p.first = "  "
	}
	p.paragraph = append(p.paragraph, strings.TrimSpace(line[len(mark):]))
	if strings.HasSuffix(line, "  ") {
		margin := len(p.first)
		p.flush()
		p.first = strings.Repeat(" ", margin+2)
	}
}

// listMark returns the "- " or "1. " with which a line begins, or "".
func listMark(line string) string {
	if strings.HasPrefix(line, "- ") {
		return "- "
	}
	rest := strings.TrimLeft(line, "0123456789")
	if rest != line && strings.HasPrefix(rest, ". ") {
		return line[:len(line)-len(rest)+2]
	}
	return ""
}

// row prints a row of a table: its first cell, and below that the others. If there are several
// others, each gets the title of its column.
func (p *printer) row(line string) {
	p.flush()
	cells := splitRow(line)
	if p.columns == nil {
		p.columns = cells
		p.fill("  ", inline(strings.Join(cells, " / ")))
		return
	}
	if strings.Trim(line, "|-: ") == "" {
		return
	}
	p.fill("  - ", inline(cells[0]))
	for i := 1; i < len(cells) && i < len(p.columns); i++ {
		text := inline(cells[i])
		if text != "" && len(p.columns) > 2 {
			text = inline(p.columns[i]) + ": " + text
		}
		p.fill("      ", text)
	}
}

// splitRow returns the cells of a row. It returns at least one.
func splitRow(line string) []string {
	line = strings.ReplaceAll(line, `\|`, "\x00")
	line = strings.TrimPrefix(line, "|")
	line = strings.TrimSuffix(line, "|")
	cells := strings.Split(line, "|")
	for i, cell := range cells {
		cells[i] = strings.ReplaceAll(strings.TrimSpace(cell), "\x00", "|")
	}
	return cells
}

// blank ends the paragraph or table, and leaves one empty line after it.
func (p *printer) blank() {
	p.flush()
	p.columns = nil
	if n := len(p.lines); n > 0 && p.lines[n-1] != "" {
		p.lines = append(p.lines, "")
	}
}

func (p *printer) flush() {
	p.fill(p.first, inline(strings.Join(p.paragraph, " ")))
	p.paragraph = nil
	p.first = ""
}

// fill prints text behind a prefix, and aligns its further lines with the first.
func (p *printer) fill(prefix, text string) {
	if text != "" {
		p.lines = append(p.lines, render.BreakLine(prefix+text, len(prefix), p.width)...)
	}
}

// inline removes the marks of emphasis, code and links from a paragraph.
func inline(text string) string {
	var b strings.Builder
	for text != "" {
		inner, rest, ok := cutSpan(text)
		if !ok {
			inner, rest = text[:1], text[1:]
		}
		b.WriteString(inner)
		text = rest
	}
	return b.String()
}

// cutSpan returns the plain text of the escape, code, link or emphasis with which text begins.
func cutSpan(text string) (plain, rest string, ok bool) {
	switch {
	case len(text) > 1 && text[0] == '\\' && strings.ContainsRune("\\`*_[]<>|-#", rune(text[1])):
		return text[1:2], text[2:], true
	case text[0] == '`':
		return strings.Cut(text[1:], "`")
	case text[0] == '[':
		label, after, _ := strings.Cut(text[1:], "]")
		_, rest, ok = strings.Cut(after, ")")
		return inline(label), rest, ok && strings.HasPrefix(after, "(")
	case strings.HasPrefix(text, "**"):
		return cutEmphasis(text, "**")
	case text[0] == '*':
		return cutEmphasis(text, "*")
	}
	return "", "", false
}

// cutEmphasis cuts a span that begins and ends with mark. It cannot begin or end with a space.
func cutEmphasis(text, mark string) (plain, rest string, ok bool) {
	text = text[len(mark):]
	if strings.HasPrefix(text, " ") {
		return "", "", false
	}
	for i := 1; i < len(text); i++ {
		if strings.HasPrefix(text[i:], mark) && text[i-1] != ' ' && text[i-1] != '\\' {
			return inline(text[:i]), text[i+len(mark):], true
		}
	}
	return "", "", false
}
