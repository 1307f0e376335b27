package items

import "fmt"

// MaxCommand is the most bytes that a command may have once its placeholders are filled. No
// larger one can be passed to the runner process. Linux starts at most 6 MiB, and usually 2 MiB.
const MaxCommand = 16 << 20

// An Expansion computes how long a command becomes for an item, without building it.
type Expansion struct {
	text  int64            // bytes outside of placeholders
	marks map[string]int64 // how often each placeholder occurs
}

// NewExpansion returns the expansion of a command's words.
func NewExpansion(words []string) Expansion {
	e := Expansion{marks: map[string]int64{}}
	for _, word := range words {
		for word != "" {
			before, mark, after := nextMark(word)
			e.text += int64(len(before))
			if mark != "" {
				e.marks[mark]++
			}
			word = after
		}
	}
	return e
}

// Check returns an error if the command for an item would exceed MaxCommand.
func (e Expansion) Check(i Item) error {
	size := e.text
	line := string(i.Line)
	for mark, count := range e.marks {
		size += count * int64(len(i.part(mark, line)))
	}
	if size > MaxCommand {
		return fmt.Errorf("the command for line %d would have %d bytes, and the limit is %d MiB", i.N, size, MaxCommand>>20)
	}
	return nil
}
