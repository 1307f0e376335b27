package items

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"iter"
	"regexp"
	"slices"
	"strings"
)

// A Table has the lines of a file with columns, without its header and its empty rows.
type Table struct {
	Columns *Columns
	Lines   [][]byte
	// Numbers has the number of each line in the file.
	Numbers []int
	// Width is the most columns that a line has.
	Width int

	used int // the number of the last column that has a name, or a value in some line
}

// TableFormat says how ReadTable reads a file.
type TableFormat struct {
	Separator string // as for NewColumns
	Header    bool   // the first row has the names of the columns
	Null      bool   // rows end with a zero byte
	MaxLines  int
}

// ErrTooManyLines is the error of a table that exceeds TableFormat.MaxLines.
var ErrTooManyLines = errors.New("there are too many lines")

// A row is a line of a file, or several if a quoted column has a line break.
type row struct {
	number int
	line   []byte
	values []string
}

// ReadTable splits a text in UTF-8 into the lines of a list. It skips the rows in which all columns
// are empty. With a header, each row must have the columns that the header names, and no value
// behind them. An error about one row is a *ColumnError with the row's number in the file.
func ReadTable(text []byte, format TableFormat) (*Table, error) {
	columns, err := NewColumns(format.Separator, nil)
	if err != nil {
		return nil, err
	}
	if text, err = columns.skipSeparatorLine(text); err != nil {
		return nil, err
	}
	t := &Table{Columns: columns}
	var header *row
	for r, err := range columns.rows(text, format.Null) {
		if err != nil {
			return nil, err
		}
		used := usedColumns(r.values)
		t.used = max(t.used, used)
		switch {
		case used == 0:
			continue
		case format.Header && header == nil:
			r.values = r.values[:used]
			header = &r
			if t.Columns, err = NewColumns(format.Separator, r.values); err != nil {
				return nil, err
			}
			continue
		case len(r.line) > MaxLine:
			return nil, lineError(r.number, nil, "has %d bytes: at most %d fit into a command", len(r.line), MaxLine)
		case len(t.Lines) == format.MaxLines:
			return nil, ErrTooManyLines
		}
		if err := r.checkAgainst(header); err != nil {
			return nil, err
		}
		t.Lines = append(t.Lines, r.line)
		t.Numbers = append(t.Numbers, r.number)
		t.Width = max(t.Width, len(r.values))
	}
	return t, nil
}

// usedColumns returns the number of the last value that is not empty, or 0.
func usedColumns(values []string) int {
	n := len(values)
	for n > 0 && values[n-1] == "" {
		n--
	}
	return n
}

// checkAgainst returns an error if a row does not fit a header, which may be nil. Its values would
// probably get the wrong names.
func (r row) checkAgainst(header *row) error {
	if header == nil {
		return nil
	}
	has := countColumns(len(r.values))
	switch named := len(header.values); {
	case len(r.values) < named:
		return lineError(r.number, nil, "has %s, so it lacks the column %q", has, header.values[len(r.values)])
	case usedColumns(r.values) > named:
		return lineError(r.number, ErrTooWide, "has %s, but the header in line %d names only %d", has, header.number, named)
	}
	return nil
}

// skipSeparatorLine empties a first line like "sep=;", by which Excel learns the separator. It returns
// an error if that is not the separator of c.
func (c *Columns) skipSeparatorLine(text []byte) ([]byte, error) {
	m := regexp.MustCompile(`^"?(?i:sep)=([^\w\r\n"])"?\r?\n`).FindSubmatch(text)
	if m == nil {
		return text, nil
	}
	if values, _ := c.Split(m[1]); len(values) != 2 {
		return nil, lineError(1, nil, "says that the separator is %q", m[1])
	}
	return text[len(m[0])-1:], nil // the end of the line stays, and with it the numbers of the others
}

// rows yields the rows of a text. It stops after an error.
func (c *Columns) rows(text []byte, null bool) iter.Seq2[row, error] {
	if c.ReadsQuotes() && !null {
		return c.records(text)
	}
	return func(yield func(row, error) bool) {
		for number, line := range Lines(text, null) {
			values, err := c.Split(line)
			if err != nil {
				yield(row{}, unsplittable(number, err))
				return
			}
			if !yield(row{number, line, values}, nil) {
				return
			}
		}
	}
}

// records yields the rows of a CSV file. It stops after an error.
func (c *Columns) records(text []byte) iter.Seq2[row, error] {
	return func(yield func(row, error) bool) {
		r := c.newRecordReader(string(text), bufio.NewReader(nil))
		for {
			values, number, err := r.read()
			if errors.Is(err, io.EOF) {
				return
			}
			if syntax, ok := errors.AsType[*csv.ParseError](err); ok {
				err = unsplittable(syntax.StartLine, syntax.Err)
			}
			if !yield(row{number, c.record(values), values}, err) || err != nil {
				return
			}
		}
	}
}

func unsplittable(line int, cause error) *ColumnError {
	return lineError(line, ErrQuotes, "cannot be split: %v", cause)
}

// DropEmptyColumns removes the columns at the end that are empty in all lines and have no name, as a
// spreadsheet saves them for cells that were once used. It keeps those that words name by a positive number.
func (t *Table) DropEmptyColumns(words []string) {
	keep := t.used
	for _, m := range ExpansionFor(t.Columns, words).marks {
		keep = max(keep, m.position)
	}
	if keep >= t.Width {
		return
	}
	t.Width = keep
	for i, line := range t.Lines {
		t.Lines[i] = t.Columns.firstColumns(line, keep)
	}
}

// firstColumns returns a line without what follows its first n columns. The others must be empty.
func (c *Columns) firstColumns(line []byte, n int) []byte {
	values, _ := c.Split(line) // ReadTable has split it before
	if len(values) <= n {
		return line
	}
	if c.pattern == nil {
		for range len(values) - n {
			line = line[:bytes.LastIndex(line, []byte(c.separator))]
		}
		return line
	}
	// An expression like \b depends on what follows it, and may split the shorter line in another way.
	short := line[:c.pattern.FindAllIndex(line, n)[n-1][0]]
	if kept, _ := c.Split(short); !slices.Equal(kept, values[:n]) {
		return line
	}
	return short
}

// OtherSeparator returns a comma, a semicolon or a tab that is not the separator of c, if each of the
// first lines of a text has it outside of quotes. The text was probably saved with that separator.
// Otherwise it returns "".
func (c *Columns) OtherSeparator(text []byte) string {
	const sampleLines = 20
	sample := regexp.MustCompile(`"[^"]*"`).ReplaceAll(text[:min(len(text), MaxLine)], []byte("x"))
	var lines []string
	for number, line := range Lines(sample, false) {
		if number > sampleLines {
			break
		}
		lines = append(lines, string(line))
	}
	for _, other := range []string{"\t", ";", ","} {
		values, _ := c.Split([]byte(other))
		lacksIt := func(line string) bool { return !strings.Contains(line, other) }
		if len(values) == 1 && len(lines) > 0 && !slices.ContainsFunc(lines, lacksIt) {
			return other
		}
	}
	return ""
}
