package items

import (
	"bufio"
	"bytes"
	"iter"
)

// Lines yields the lines of a text that are not empty, each with its number in the text. They end as
// bufio.ScanLines reads them, or with a zero byte if null is set. The last line needs no end.
func Lines(text []byte, null bool) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for number, rest := 1, text; len(rest) > 0; number++ {
			var line []byte
			if null {
				line, rest, _ = bytes.Cut(rest, []byte{0})
			} else {
				var length int
				length, line, _ = bufio.ScanLines(rest, true) // it returns no error
				rest = rest[length:]
			}
			if len(line) > 0 && !yield(number, line) {
				return
			}
		}
	}
}
