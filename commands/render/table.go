package render

import (
	"bytes"
	"cmp"
	"io"
	"slices"

	"github.com/olekukonko/ll"
	"github.com/olekukonko/tablewriter/pkg/twwidth"
	"github.com/olekukonko/tablewriter/renderer"
	"github.com/olekukonko/tablewriter/tw"
)

// NoTables gives back the 640 KiB that the library keeps for tables, in a process that prints none.
func NoTables() { twwidth.SetCacheCapacity(0) }

// Table is rows under a header. Cells may hold anything; they are made safe
// when written. An empty cell is shown as "-".
type Table struct {
	// Header names the columns.
	Header []string
	Rows   [][]string
	// Shrink names the columns that may be cut to fit a terminal, Drop those
	// that may be left out, in that order.
	Shrink, Drop []string
	// ShrinkTo is the width below which no column is cut; 0 means minWidth.
	ShrinkTo int
	// Cuts are made in order, and only as far as needed, before any of Shrink.
	Cuts []Cut
	// KeepEnd names the columns whose cells are cut in the middle, because they often differ at the end.
	KeepEnd []string
	// Paint names the column whose words are coloured by what they mean, if any.
	Paint string
	// Least are the widths that the columns have also where nothing so wide stands in them;
	// nil: none.
	Least []int
	// Bare leaves the header out: the rows go on where another table ended.
	Bare bool
}

// A Cut narrows a column, down to a width.
type Cut struct {
	Column string
	To     int
}

const (
	gap      = 2 // spaces between columns
	minWidth = 8 // a column is not cut below
)

// Write prints the table. A width of 0 cuts nothing; color paints.
func (t *Table) Write(w io.Writer, width int, color bool) error {
	rows := [][]string{t.Header}
	for _, row := range t.Rows {
		cells := make([]string, len(t.Header))
		for i := range cells {
			cells[i] = "-"
			if i < len(row) && row[i] != "" {
				cells[i] = Safe(row[i])
			}
		}
		rows = append(rows, cells)
	}
	paintAt := t.painted()
	var widths []int
	if width > 0 {
		rows, widths, paintAt = t.fit(rows, width)
	} else {
		for i := range t.Header {
			widths = append(widths, t.widest(rows, i))
		}
	}
	if color && paintAt >= 0 {
		for _, row := range rows[1:] {
			row[paintAt] = paint(row[paintAt])
		}
	}
	text, err := lay(rows, widths)
	if err != nil {
		return err
	}
	if t.Bare {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	_, err = w.Write(text)
	return err
}

// painted returns the index of the column to paint, or -1.
func (t *Table) painted() int {
	if t.Paint == "" {
		return -1
	}
	return slices.Index(t.Header, t.Paint)
}

// Plain prints one record a line, tab-separated, no header; an empty cell is
// empty.
func (t *Table) Plain(w io.Writer) error {
	var b bytes.Buffer
	for _, row := range t.Rows {
		for i, cell := range row {
			if i > 0 {
				b.WriteByte('\t')
			}
			b.WriteString(Safe(cell))
		}
		b.WriteByte('\n')
	}
	_, err := w.Write(b.Bytes())
	return err
}

// fit makes the lines as narrow as the terminal, if it can: it cuts the cells
// of the widest shrinkable column, again and again; where that does not suffice
// it leaves out columns, and cuts the rest less. It also says how wide the columns
// are, and where the one to paint is now.
func (t *Table) fit(rows [][]string, width int) (fitted [][]string, widths []int, paintAt int) {
	var left []int // the columns that stay
	for i := range t.Header {
		left = append(left, i)
	}
	widths, ok := t.widths(rows, left, width)
	for _, drop := range t.Drop {
		if ok {
			break
		}
		left = slices.DeleteFunc(left, func(i int) bool { return t.Header[i] == drop })
		widths, ok = t.widths(rows, left, width)
	}
	for _, row := range rows {
		var cells []string
		for j, i := range left {
			if slices.Contains(t.KeepEnd, t.Header[i]) {
				cells = append(cells, clipMiddle(row[i], widths[j]))
			} else {
				cells = append(cells, Clip(row[i], widths[j]))
			}
		}
		fitted = append(fitted, cells)
	}
	return fitted, widths, slices.Index(left, t.painted())
}

// clipMiddle is like Clip, but keeps the end of the text in up to half of the width.
func clipMiddle(text string, width int) string {
	if twwidth.Width(text) <= width {
		return text
	}
	end := ""
	for i := range text {
		if twwidth.Width(text[i:]) <= (width-1)/2 {
			end = text[i:]
			break
		}
	}
	return Clip(text, width-twwidth.Width(end)) + end
}

// widths says how wide each of the columns may be, and whether they fit then.
func (t *Table) widths(rows [][]string, columns []int, width int) (widths []int, ok bool) {
	total := -gap
	for _, i := range columns {
		needed := t.widest(rows, i)
		widths = append(widths, needed)
		total += needed + gap
	}
	for _, cut := range t.Cuts {
		if j := slices.Index(columns, slices.Index(t.Header, cut.Column)); j >= 0 {
			by := max(0, min(total-width, widths[j]-cut.To))
			widths[j] -= by
			total -= by
		}
	}
	floor := cmp.Or(t.ShrinkTo, minWidth)
	for total > width {
		most := -1
		for j, i := range columns {
			if slices.Contains(t.Shrink, t.Header[i]) && widths[j] > floor && (most < 0 || widths[j] > widths[most]) {
				most = j
			}
		}
		if most < 0 {
			return widths, false
		}
		widths[most]--
		total--
	}
	return widths, true
}

// lay lets tablewriter's renderer put the cells of a column below each other, and takes
// away what it leaves at the ends of lines. What a table of tablewriter does before, to
// wrap, merge and log, is of no use here, and takes longer than the node's answer.
func lay(rows [][]string, columns []int) ([]byte, error) {
	var b bytes.Buffer
	r := renderer.NewBlueprint(tw.Rendition{
		Borders:  tw.BorderNone,
		Symbols:  tw.NewSymbols(tw.StyleNone),
		Settings: tw.Settings{Lines: tw.LinesNone, Separators: tw.SeparatorsNone},
	})
	r.Logger(ll.New("").Suspend()) // or it formats what it would log, and then does not
	if err := r.Start(&b); err != nil {
		return nil, err
	}
	for _, row := range rows {
		cells := map[int]tw.CellContext{}
		widths := tw.NewMapper[int, int]()
		for i, cell := range row {
			cells[i] = tw.CellContext{Data: cell, Align: tw.AlignLeft}
			widths.Set(i, max(columns[i], twwidth.Width(cell))+gap)
		}
		r.Row(row, tw.Formatting{Row: tw.RowContext{Position: tw.Row, Current: cells, Widths: widths}})
	}
	if err := r.Close(); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	for line := range bytes.Lines(b.Bytes()) {
		out.Write(bytes.TrimRight(line, " \n"))
		out.WriteByte('\n')
	}
	return out.Bytes(), nil
}

// longCell is the width above which a cell may be an outlier.
const longCell = 40

// widest returns the width of a column. Outliers do not count if another column follows and this
// one may be cut: they are cut on a terminal, and elsewhere shift only their own row.
func (t *Table) widest(rows [][]string, column int) (width int) {
	if column < len(t.Least) {
		width = t.Least[column]
	}
	var all []int
	for _, row := range rows {
		if column < len(row) {
			all = append(all, twwidth.Width(row[column]))
		}
	}
	slices.Sort(all)
	mayCut := column < len(t.Header)-1 && slices.Contains(t.Shrink, t.Header[column])
	for _, w := range all {
		if mayCut && w > max(longCell, 2*all[len(all)*3/4]) {
			return max(width, longCell/2)
		}
		width = max(width, w)
	}
	return width
}
