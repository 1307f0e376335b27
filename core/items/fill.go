package items

import (
	"strconv"
	"strings"
)

// marks returns the placeholders, as GNU parallel has them.
func marks() [6]string { return [...]string{"{}", "{.}", "{/}", "{//}", "{/.}", "{#}"} }

// Marked reports whether a word has a place for an item.
func Marked(word string) bool {
	_, mark, _ := nextMark(word)
	return mark != ""
}

// nextMark cuts a word around the first of its places for an item; without one all of it
// stands before.
func nextMark(word string) (before, mark, after string) {
	for from := 0; ; from++ {
		at := strings.IndexByte(word[from:], '{')
		if at < 0 {
			return word, "", ""
		}
		from += at
		for _, mark := range marks() {
			if strings.HasPrefix(word[from:], mark) {
				return word[:from], mark, word[from+len(mark):]
			}
		}
	}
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
// What is put in is not looked at again. Without a line only the number has a place.
func (i Item) Fill(word string) string {
	if !Marked(word) {
		return word
	}
	return i.Replacer().Replace(word)
}

// Replacer returns a replacer that does what Fill does. It is faster for many words.
func (i Item) Replacer() *strings.Replacer {
	var pairs []string
	line := string(i.Line)
	for _, mark := range marks() {
		pairs = append(pairs, mark, i.part(mark, line))
	}
	return strings.NewReplacer(pairs...)
}

// part returns what replaces a mark. The caller passes i.Line as line, to copy it only once.
func (i Item) part(mark, line string) string {
	switch {
	case mark == "{#}":
		return strconv.FormatUint(uint64(i.N), 10)
	case i.Line == nil:
		return mark
	case mark == "{.}":
		return bare(line)
	case mark == "{/}":
		return base(line)
	case mark == "{//}":
		return dirname(line)
	case mark == "{/.}":
		return bare(base(line))
	}
	return line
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
