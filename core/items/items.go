package items

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

const (
	// MaxLine bounds a line: the kernel takes no word of a command or variable beyond
	// 128 KiB, and the line may be a part of one.
	MaxLine = 120 << 10
	// MaxBytes bounds a list, which members that run some of its items hold in memory.
	MaxBytes = 64 << 20
)

// Item is what one element of a task is for.
type Item struct {
	// N is its number, from 1.
	N uint32
	// Line is what was asked for; nil: the number is all there is.
	Line []byte
	// Size is how many bytes of the task's files are the item's own, and From where they
	// begin.
	From, Size uint64
	// Columns says how Line is split, and is nil if it is not. All items of a list have the same.
	Columns *Columns
}

// List is the items of a task, in the order of its elements: packed, for there may be very
// many. The zero value has none.
type List struct {
	// Common is how many bytes of the task's files, at their beginning, are for all items.
	Common uint64

	columns *Columns
	packed  []byte
	ends    []uint32 // of each item, in packed
}

// Add puts an item at the end. The list takes over the item's columns, if it has any.
func (l *List) Add(i Item) {
	l.columns = cmp.Or(i.Columns, l.columns)
	b := binary.AppendUvarint(l.packed, uint64(i.N))
	b = binary.AppendUvarint(b, i.From)
	b = binary.AppendUvarint(b, i.Size)
	if i.Line == nil {
		b = append(b, 0)
	} else {
		b = append(binary.AppendUvarint(b, uint64(len(i.Line))+1), i.Line...)
	}
	l.packed, l.ends = b, append(l.ends, uint32(len(b)))
}

// Len is how many there are.
func (l *List) Len() int { return len(l.ends) }

// Columns returns the columns of the items, or nil if their lines are not split.
func (l *List) Columns() *Columns { return l.columns }

// columnsPrefix begins a list with columns. To hb 0.12 it is the start of an item with the number 0. That
// release therefore refuses the list, and cannot run a command with {1} left in it.
const columnsPrefix = "\x00\x00"

// Bytes are those that Parse reads. All numbers in them are unsigned varints.
//
// A list with columns begins with two zero bytes and the number of the texts that follow: the
// separator, and then the names, each behind its length. Every list continues with Common and the
// items. An item is N, From, Size, the length of the line plus one (0 if there is none), and the line.
func (l *List) Bytes() []byte {
	var b []byte
	if l.columns != nil {
		texts := append([]string{l.columns.separator}, l.columns.names...)
		b = binary.AppendUvarint([]byte(columnsPrefix), uint64(len(texts)))
		for _, text := range texts {
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
		}
	}
	return append(binary.AppendUvarint(b, l.Common), l.packed...)
}

// Size is about how many bytes it takes.
func (l *List) Size() int { return len(l.packed) + 4*len(l.ends) }

// At gives the item of an element, by the element's number; false: there is none.
func (l *List) At(n uint32) (Item, bool) {
	if n == 0 || int(n) > len(l.ends) {
		return Item{}, false
	}
	begin := uint32(0)
	if n > 1 {
		begin = l.ends[n-2]
	}
	i, _, _ := parseItem(l.packed[begin:l.ends[n-1]])
	i.Columns = l.columns
	return i, true
}

// errMalformed says that bytes are no list.
var errMalformed = errors.New("these are no items of a task")

// Parse reads a list.
func Parse(b []byte) (*List, error) {
	if len(b) > MaxBytes {
		return nil, fmt.Errorf("%w: %d bytes", errMalformed, len(b))
	}
	columns, b, err := parseColumns(b)
	if err != nil {
		return nil, err
	}
	common, n := binary.Uvarint(b)
	if n <= 0 {
		return nil, errMalformed
	}
	b = b[n:]
	l := &List{Common: common, columns: columns, packed: b}
	for at := 0; at < len(b); {
		_, size, err := parseItem(b[at:])
		if err != nil {
			return nil, err
		}
		at += size
		l.ends = append(l.ends, uint32(at))
	}
	return l, nil
}

// maxColumnBytes bounds the separator and the names of a list together. A task has them in its spec, too,
// where the limit is lower.
const maxColumnBytes = 1 << 20

// parseColumns reads the columns at the start of a list, if it has any, and returns what follows them.
func parseColumns(b []byte) (_ *Columns, rest []byte, err error) {
	rest, found := bytes.CutPrefix(b, []byte(columnsPrefix))
	if !found {
		return nil, b, nil
	}
	count, n := binary.Uvarint(rest)
	if n <= 0 || count == 0 {
		return nil, nil, errMalformed
	}
	rest = rest[n:]
	var texts []string
	for range count {
		length, n := binary.Uvarint(rest)
		if n <= 0 || length > uint64(len(rest)-n) {
			return nil, nil, errMalformed
		}
		text := rest[n:][:length]
		rest = rest[n+len(text):]
		if len(b)-len(rest) > maxColumnBytes {
			return nil, nil, errMalformed
		}
		texts = append(texts, string(text))
	}
	columns, err := NewColumns(texts[0], texts[1:])
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %v", errMalformed, err)
	}
	return columns, rest, nil
}

// parseItem reads the first item of some bytes, and says how many it takes.
func parseItem(b []byte) (i Item, size int, err error) {
	var fields [4]uint64
	for f := range fields {
		v, n := binary.Uvarint(b[size:])
		if n <= 0 {
			return i, 0, errMalformed
		}
		fields[f], size = v, size+n
	}
	n, line := fields[0], fields[3]
	if n == 0 || n > math.MaxUint32 || line > MaxLine+1 || line > uint64(len(b)-size)+1 {
		return i, 0, errMalformed
	}
	i = Item{N: uint32(n), From: fields[1], Size: fields[2]}
	if line > 0 {
		i.Line = b[size : size+int(line)-1 : size+int(line)-1]
		size += int(line) - 1
	}
	return i, size, nil
}
