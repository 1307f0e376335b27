package items

import (
	"fmt"
	"slices"
)

// MaxCommand is the most bytes that a command may have once its placeholders are filled. No
// larger one can be passed to the runner process. Linux starts at most 6 MiB, and usually 2 MiB.
const MaxCommand = 16 << 20

// An Expansion checks whether an item can fill the placeholders of some words, without filling them.
type Expansion struct {
	text   int64   // bytes outside of placeholders
	marks  []mark  // each placeholder once, in the order of the words
	counts []int64 // how often each of them occurs
}

// NewExpansion returns the expansion of a command's words, for lines without columns.
func NewExpansion(words []string) Expansion { return ExpansionFor(nil, words) }

// ExpansionFor is like NewExpansion for lines with the given columns, which may be nil.
func ExpansionFor(c *Columns, words []string) Expansion {
	var e Expansion
	indexes := map[string]int{}
	for _, word := range words {
		for word != "" {
			before, m, after := c.nextMark(word)
			e.text += int64(len(before))
			word = after
			if m.text == "" {
				continue
			}
			if _, seen := indexes[m.text]; !seen {
				indexes[m.text] = len(e.marks)
				e.marks = append(e.marks, m)
				e.counts = append(e.counts, 0)
			}
			e.counts[indexes[m.text]]++
		}
	}
	return e
}

// Check returns an error if CheckColumns does, or if the command for an item would exceed MaxCommand.
func (e Expansion) Check(i Item) error {
	if err := e.CheckColumns(i); err != nil {
		return err
	}
	size := e.text
	f := filler{Item: i}
	for n, m := range e.marks {
		value, _ := f.value(m)
		size += e.counts[n] * int64(len(value))
	}
	if size > MaxCommand {
		return fmt.Errorf("the command for line %d would have %d bytes, and the limit is %d MiB", i.N, size, MaxCommand>>20)
	}
	return nil
}

// CheckPath returns a *ColumnError if an item with columns leaves the first element of a path empty.
// The path would then name nothing, or begin at the root directory.
func (i Item) CheckPath(word string) error {
	if i.Columns == nil {
		return nil
	}
	for rest := word; ; {
		before, m, after := i.Columns.nextMark(rest)
		if m.text == "" || before != "" || i.Fill(m.text) != "" {
			return nil
		}
		if rest = after; rest == "" || rest[0] == '/' {
			return lineError(int(i.N), nil, "has nothing for %s, with which the path %s begins", m.text, word)
		}
	}
}

// CheckColumns returns a *ColumnError if an item lacks a column that the words need. It returns
// another error if they use a name that several columns have.
func (e Expansion) CheckColumns(i Item) error {
	if !slices.ContainsFunc(e.marks, func(m mark) bool { return m.isColumn }) {
		return nil
	}
	values, err := i.Columns.Split(i.Line)
	if err != nil {
		return unsplittable(int(i.N), err)
	}
	for _, m := range e.marks {
		switch _, ok := m.column(values); {
		case ok, !m.isColumn:
		case m.position == ambiguous:
			return fmt.Errorf("%s is ambiguous, because several columns have that name", m.text)
		default:
			return lineError(int(i.N), nil, "has %s, so it lacks %s", countColumns(len(values)), m.text)
		}
	}
	return nil
}
