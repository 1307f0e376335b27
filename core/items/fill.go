package items

import (
	"strconv"
	"strings"
)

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
		for _, mark := range [...]string{"{}", "{.}", "{/}", "{//}", "{/.}", "{#}"} { // as GNU parallel has them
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
	var b strings.Builder
	for {
		before, mark, after := nextMark(word)
		if mark == "" && b.Len() == 0 {
			return word
		}
		b.WriteString(before)
		b.WriteString(i.part(mark))
		if mark == "" {
			return b.String()
		}
		word = after
	}
}

// part is what takes the place of a mark.
func (i Item) part(mark string) string {
	line := string(i.Line)
	last := line[strings.LastIndexByte(line, '/')+1:]
	switch {
	case mark == "{#}":
		return strconv.FormatUint(uint64(i.N), 10)
	case i.Line == nil:
		return mark
	case mark == "{}":
		return line
	case mark == "{.}":
		return bare(line)
	case mark == "{/}":
		return last
	case mark == "{//}":
		return dirname(line)
	case mark == "{/.}":
		return bare(last)
	}
	return ""
}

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
