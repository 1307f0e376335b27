package items

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// Columns says how the lines of a list are split, and what their columns are called. It does not
// change once it is made. A nil *Columns stands for lines that are not split, and all methods accept it.
//
// A column's placeholder has its number or its name, and may end like the placeholders of the line:
//
//	{2} {2.} {2/} {2//} {2/.}   the second column, and its parts
//	{-1}                        the last column
//	{size} {size/.}             the column with that name
//
// Braces behind a dollar sign belong to a shell, as in ${1}, and are no such placeholder. Neither are
// braces with any other word, like the {print} of awk.
type Columns struct {
	separator string
	pattern   *regexp.Regexp // nil if the separator is one character
	names     []string
	positions map[string]int // by name, from 1; ambiguous if several columns have the name
}

// ambiguous is the position of a name that several columns have. No line has a column there.
const ambiguous = 0

// maxSeparator bounds the bytes of a separator, because every machine that runs a line compiles it.
const maxSeparator = 100

// NewColumns returns the columns for a separator, which is one character or else a regular
// expression, like `\t` or ` +`. With a comma or a semicolon, a line is a record of encoding/csv.
// Names is empty if the columns have only numbers.
func NewColumns(separator string, names []string) (*Columns, error) {
	c := &Columns{separator: separator, names: slices.Clone(names), positions: map[string]int{}}
	if !utf8.ValidString(separator) {
		return nil, errors.New("the separator is not UTF-8")
	}
	if len(separator) > maxSeparator {
		return nil, fmt.Errorf("the separator is longer than %d bytes", maxSeparator)
	}
	if utf8.RuneCountInString(separator) != 1 {
		var err error
		if c.pattern, err = regexp.Compile(separator); err != nil {
			return nil, err
		}
		if c.pattern.MatchString("") {
			return nil, errors.New("the separator matches the empty text")
		}
	}
	for i, name := range names {
		_, isTaken := c.positions[name]
		switch {
		case !utf8.ValidString(name):
			return nil, fmt.Errorf("the name of column %d is not UTF-8", i+1)
		case !canBePlaceholder(name):
		case isTaken:
			c.positions[name] = ambiguous
		default:
			c.positions[name] = i + 1
		}
	}
	return c, nil
}

// canBePlaceholder reports whether a name may stand in braces. ShellCommand adds backslashes, "<<" and "$("
// to a script, and must not form a new placeholder by that.
func canBePlaceholder(name string) bool {
	return name != "" && !strings.ContainsAny(name, "{}\\<\n") && !strings.Contains(name, "$(")
}

// Separator returns the separator as NewColumns got it, or "" if c is nil.
func (c *Columns) Separator() string {
	if c == nil {
		return ""
	}
	return c.separator
}

// Names returns the names of the columns, if they have any.
func (c *Columns) Names() []string {
	if c == nil {
		return nil
	}
	return slices.Clone(c.names)
}

// Matches reports whether c has the given separator and names. A nil c has neither.
func (c *Columns) Matches(separator string, names []string) bool {
	if c == nil {
		return separator == "" && len(names) == 0
	}
	return c.separator == separator && slices.Equal(c.names, names)
}

// ReadsQuotes reports whether a column may stand in quotes, as in CSV.
func (c *Columns) ReadsQuotes() bool { return c != nil && (c.separator == "," || c.separator == ";") }

// Split returns the columns of a line. Like GNU parallel, it removes the white space around each,
// unless that is inside quotes. It fails only for quotes that encoding/csv refuses.
func (c *Columns) Split(line []byte) ([]string, error) {
	text := string(line)
	var values []string
	switch {
	case c == nil:
		return nil, nil
	case c.ReadsQuotes() && strings.Contains(text, `"`):
		return c.splitQuoted(text)
	case c.pattern != nil:
		values = c.pattern.Split(text, -1)
	default:
		values = strings.Split(text, c.separator)
	}
	for i, value := range values {
		values[i] = strings.TrimSpace(value)
	}
	return values, nil
}

// buffers spares each line a new buffer, which would take most of the time for a long list.
var buffers = sync.Pool{New: func() any { return bufio.NewReader(nil) }}

// splitQuoted is Split for a line that has quotes.
func (c *Columns) splitQuoted(line string) ([]string, error) {
	buffer := buffers.Get().(*bufio.Reader)
	defer buffers.Put(buffer)
	r := c.newRecordReader(line, buffer)
	values, _, err := r.read()
	if syntax, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, syntax.Err
	}
	if _, _, err := r.read(); !errors.Is(err, io.EOF) {
		return nil, errors.New("a line break is outside of the quotes")
	}
	return values, nil
}

// A recordReader reads the records of a text with encoding/csv.
type recordReader struct {
	csv  *csv.Reader
	rest string // the text, from the start of the line with the number below
	line int
}

func (c *Columns) newRecordReader(text string, buffer *bufio.Reader) *recordReader {
	buffer.Reset(strings.NewReader(text))
	r := csv.NewReader(buffer)
	r.Comma = rune(c.separator[0])
	r.FieldsPerRecord = -1
	r.TrimLeadingSpace = true
	return &recordReader{csv: r, rest: text, line: 1}
}

// read returns the next record and the number of its first line. It trims the fields without quotes.
func (r *recordReader) read() (values []string, line int, err error) {
	if values, err = r.csv.Read(); err != nil {
		return nil, 0, err
	}
	for i, value := range values {
		if trimmed := strings.TrimSpace(value); trimmed != value && !r.isQuoted(i) {
			values[i] = trimmed
		}
	}
	line, _ = r.csv.FieldPos(0)
	return values, line, nil
}

// isQuoted reports whether a field of the last record stood in quotes. The caller asks in the
// order of the text.
func (r *recordReader) isQuoted(field int) bool {
	line, column := r.csv.FieldPos(field)
	for ; r.line < line; r.line++ {
		_, r.rest, _ = strings.Cut(r.rest, "\n")
	}
	return r.rest[column-1] == '"'
}

// record returns the CSV record of some values. It quotes only the values that need it, so that the
// same values make the same line, however a program has saved them.
func (c *Columns) record(values []string) []byte {
	var line []byte
	for i, value := range values {
		if i > 0 {
			line = append(line, c.separator...)
		}
		if strings.ContainsAny(value, c.separator+"\"\r\n") || strings.TrimSpace(value) != value {
			value = `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
		}
		line = append(line, value...)
	}
	return line
}

// lookUp returns the position of the column that a word in braces means. It is negative if it counts
// from the end. As in GNU parallel, a name takes precedence over a number.
func (c *Columns) lookUp(word string) (position int, ok bool) {
	if position, ok := c.positions[word]; ok {
		return position, true
	}
	position, err := strconv.Atoi(word)
	return position, err == nil && position != 0 && word[0] != '+'
}

// Placeholders returns the placeholders of the first n columns.
func (c *Columns) Placeholders(n int) []string {
	if c == nil {
		return nil
	}
	marks := make([]string, n)
	for i := range marks {
		word := strconv.Itoa(i + 1)
		for position, _ := c.lookUp(word); position != i+1; position, _ = c.lookUp(word) {
			word = "0" + word // another column has this number as its name
		}
		marks[i] = "{" + word + "}"
	}
	return marks
}

// Needed returns how many columns a line must have to fill the placeholders in words.
func (c *Columns) Needed(words []string) int {
	needed := 0
	for _, m := range ExpansionFor(c, words).marks {
		needed = max(needed, m.position, -m.position)
	}
	return needed
}

// FirstPlaceholder returns the first placeholder of a column in words, or "".
func (c *Columns) FirstPlaceholder(words ...string) string {
	for _, m := range ExpansionFor(c, words).marks {
		if m.isColumn {
			return m.text
		}
	}
	return ""
}

// A ColumnError says that a line cannot fill a placeholder, because it lacks that column or cannot
// be split.
type ColumnError struct {
	Line    int    // the number of the line, from 1
	Problem string // the rest of the sentence

	kind error
}

// The kinds of a ColumnError that callers can tell apart with errors.Is.
var (
	ErrQuotes  = errors.New("a line has quotes that CSV does not allow")
	ErrTooWide = errors.New("a line has more columns than the header")
)

// Unwrap returns the kind of the error, or nil.
func (e *ColumnError) Unwrap() error { return e.kind }

// lineError returns an error about a line. Its kind may be nil.
func lineError(line int, kind error, format string, args ...any) *ColumnError {
	return &ColumnError{Line: line, Problem: fmt.Sprintf(format, args...), kind: kind}
}

// Error returns a sentence like "line 3 has 1 column, so it lacks {2}".
func (e *ColumnError) Error() string { return fmt.Sprintf("line %d %s", e.Line, e.Problem) }

// countColumns returns a text like "2 columns".
func countColumns(n int) string {
	if n == 1 {
		return "1 column"
	}
	return fmt.Sprint(n, " columns")
}
