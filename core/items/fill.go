package items

import (
	"slices"
	"strconv"
	"strings"
)

// A mark is a placeholder, as GNU parallel has them. The zero value stands for none.
type mark struct {
	text     string // as it is written, with its braces
	modifier string // one of modifiers, or "#"
	isColumn bool
	position int // of the column, as Columns.lookUp returns it
}

// modifiers returns the endings of placeholders, each before those with which it ends. The empty one
// is first, because the name of a column may end like a modifier.
func modifiers() [5]string { return [...]string{"", "//", "/.", "/", "."} }

// column returns the value of a mark's column, if there is one.
func (m mark) column(values []string) (value string, ok bool) {
	n := m.position
	if n < 0 {
		n += len(values) + 1
	}
	if n < 1 || n > len(values) {
		return "", false
	}
	return values[n-1], true
}

// Marked reports whether a word has a place for an item without columns.
func Marked(word string) bool { return (*Columns)(nil).Marked(word) }

// Marked reports whether a word has a place for an item with these columns.
func (c *Columns) Marked(word string) bool {
	_, m, _ := c.nextMark(word)
	return m.text != ""
}

// nextMark cuts a word around the first of its places for an item; without one all of it
// stands before.
func (c *Columns) nextMark(word string) (before string, m mark, after string) {
	for from := 0; ; from++ {
		at := strings.IndexByte(word[from:], '{')
		if at < 0 {
			return word, mark{}, ""
		}
		from += at
		if m := c.markAt(word, from); m.text != "" {
			return word[:from], m, word[from+len(m.text):]
		}
	}
}

// markAt returns the mark that begins at an offset of a word, if any.
func (c *Columns) markAt(word string, at int) mark {
	rest, found := strings.CutPrefix(word[at:], "{")
	if !found {
		return mark{}
	}
	end := strings.IndexAny(rest, "{}")
	if end < 0 || rest[end] != '}' {
		return mark{}
	}
	inner := rest[:end]
	text := word[at : at+end+len("{}")]
	endings := modifiers()
	if inner == "#" || slices.Contains(endings[:], inner) {
		return mark{text: text, modifier: inner}
	}
	if c == nil || strings.HasSuffix(word[:at], "$") {
		return mark{}
	}
	for _, modifier := range endings {
		column, found := strings.CutSuffix(inner, modifier)
		if !found {
			continue
		}
		if position, ok := c.lookUp(column); ok {
			return mark{text: text, modifier: modifier, isColumn: true, position: position}
		}
	}
	return mark{}
}

// Fill puts an item into its places in a word:
//
//	{}    the line
//	{.}   without its extension
//	{/}   without its directory
//	{//}  its directory
//	{/.}  without both
//	{#}   its number
//
// If the item has Columns, Fill also fills their placeholders. It leaves that of a column which the
// line lacks, so the caller checks the word with an Expansion first.
//
// What is put in is not looked at again. Without a line only the number has a place.
func (i Item) Fill(word string) string { return (&filler{Item: i}).fill(word) }

// FillQuoted is like Fill, but passes each value through quote.
func (i Item) FillQuoted(word string, quote func(string) string) string {
	return (&filler{Item: i, quote: quote}).fill(word)
}

// FillAll replaces each word by what Fill returns for it. It splits the line only once.
func (i Item) FillAll(words []string) {
	f := filler{Item: i}
	for n, word := range words {
		words[n] = f.fill(word)
	}
}

// Replacer returns a replacer that does what Fill does for an item without columns.
//
// Deprecated: Use FillAll, which also fills the placeholders of columns.
func (i Item) Replacer() *strings.Replacer {
	pairs := []string{"{#}", i.Fill("{#}")}
	for _, modifier := range modifiers() {
		text := "{" + modifier + "}"
		pairs = append(pairs, text, i.Fill(text))
	}
	return strings.NewReplacer(pairs...)
}

// A filler fills the marks of one item. It copies and splits the line when a mark first needs that.
type filler struct {
	Item
	quote func(string) string // may be nil

	line    string
	values  []string
	isSplit bool
}

func (f *filler) fill(word string) string {
	var filled strings.Builder
	for {
		before, m, after := f.Columns.nextMark(word)
		if m.text == "" {
			return filled.String() + word
		}
		value, ok := f.value(m)
		if ok && f.quote != nil {
			value = f.quote(value)
		}
		filled.WriteString(before)
		filled.WriteString(value)
		word = after
	}
}

// value returns what replaces a mark. If the item has nothing for it, that is the mark itself, and ok is false.
func (f *filler) value(m mark) (value string, ok bool) {
	switch {
	case m.modifier == "#":
		return strconv.FormatUint(uint64(f.N), 10), true
	case f.Line == nil:
		return m.text, false
	case !m.isColumn:
		if f.line == "" {
			f.line = string(f.Line)
		}
		return modify(f.line, m.modifier), true
	case !f.isSplit:
		f.values, _ = f.Columns.Split(f.Line) // a line that cannot be split lacks all columns
		f.isSplit = true
	}
	if value, ok = m.column(f.values); !ok {
		return m.text, false
	}
	return modify(value, m.modifier), true
}

// modify returns the part of a path that a modifier selects.
func modify(path, modifier string) string {
	switch modifier {
	case ".":
		return bare(path)
	case "/":
		return base(path)
	case "//":
		return dirname(path)
	case "/.":
		return bare(base(path))
	}
	return path
}

// base returns what follows the last slash.
func base(line string) string { return line[strings.LastIndexByte(line, '/')+1:] }

// dirname returns what dirname(1) prints. Unlike path.Dir it cleans nothing, so
// that a URL stays one.
func dirname(line string) string {
	name := strings.TrimRight(line, "/")
	dir := strings.TrimRight(name[:strings.LastIndexByte(name, '/')+1], "/")
	switch {
	case dir != "":
		return dir
	case strings.HasPrefix(line, "/"):
		return "/"
	}
	return "."
}

// bare is a path without its extension.
func bare(line string) string {
	if dot := strings.LastIndexByte(line, '.'); dot > strings.LastIndexByte(line, '/') {
		return line[:dot]
	}
	return line
}
