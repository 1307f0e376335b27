package taskopt

import (
	"bytes"
	"errors"
	"io"
	"os"

	"hb/commands/console"
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/linux"
	"hb/core/text/textfile"
)

// readLines returns the lines of a file, or of stdin for "-". With null, lines end with a zero
// byte. Empty lines are skipped, as by xargs.
func readLines(stdin io.Reader, file string, null bool) ([][]byte, error) {
	end := byte('\n')
	if null {
		end = 0
	}
	text, shown, err := readInput(stdin, file, &lineCounter{end: end, last: end})
	if err == nil && !null {
		text, err = decodeLines(textfile.Unmark, text, shown) // the name of a file need not be UTF-8
	}
	if err != nil {
		return nil, err
	}
	var lines [][]byte
	for n, line := range items.Lines(text, null) {
		if len(line) > items.MaxLine {
			return nil, core.Faultf(core.CodeBadInput, "line %d of %s has %d bytes: at most %d fit into a command", n, shown, len(line), items.MaxLine)
		}
		lines = append(lines, line)
	}
	if len(lines) > ledger.MaxItems {
		return nil, errTooManyLines
	}
	return lines, nil
}

// readInput returns the contents of a file, or of stdin for "-", and its name for messages. It reads
// through counter, unless that is nil.
func readInput(stdin io.Reader, file string, counter *lineCounter) (text []byte, shown string, err error) {
	from, shown := stdin, "the standard input"
	if file != "-" {
		shown = file
		f, err := os.Open(file)
		if err != nil {
			return nil, "", core.Faultf(core.CodeIO, "cannot read %s: %v", file, linux.Errno(err))
		}
		defer f.Close()
		from = f
	}
	if counter != nil {
		counter.from = from
		from = counter
	}
	text, err = textfile.ReadFrom(from, items.MaxBytes)
	var fault *core.Fault
	switch {
	case errors.As(err, &fault):
		return nil, "", fault
	case errors.As(err, new(*textfile.TooBig)):
		return nil, "", core.Faultf(core.CodeBadInput, "%s has more than %d MiB of lines", shown, items.MaxBytes>>20)
	case err != nil:
		return nil, "", core.Faultf(core.CodeIO, "cannot read %s: %v", shown, linux.Errno(err))
	}
	return text, shown, nil
}

// decodeLines returns what decode makes of a file, or the reason why that has no lines of text.
func decodeLines(decode func([]byte) ([]byte, error), saved []byte, shown string) ([]byte, error) {
	text, err := decode(saved)
	if err == nil {
		err = textfile.CheckLineEnds(text)
	}
	if err == nil {
		return text, nil
	}
	fault := core.Faultf(core.CodeBadInput, "%s: %v", shown, err)
	if bytes.Contains(saved, []byte{0}) {
		fault = fault.WithHint("--null reads lines that end with a zero byte, as find -print0 writes them")
	}
	return nil, fault
}

var errTooManyLines = core.Faultf(core.CodeBadInput, "there are more than %d lines, the most that one task can have", ledger.MaxItems).
	WithHint("split -l %d cuts the file into parts that are short enough", ledger.MaxItems)

// lineCounter ends a stream that has too many lines, instead of reading all of it.
type lineCounter struct {
	from      io.Reader
	end, last byte
	lines     int // that are not empty, and have ended
}

// Read implements io.Reader.
func (l *lineCounter) Read(b []byte) (int, error) {
	n, err := l.from.Read(b)
	for _, c := range b[:n] {
		if c == l.end && l.last != l.end && l.last != '\r' {
			l.lines++
		}
		l.last = c
	}
	if l.lines > ledger.MaxItems {
		return 0, errTooManyLines
	}
	return n, err
}

// warnOfReturns warns of lines that still end with a carriage return, because they had two. A file
// gets those when it is converted for Windows twice.
func warnOfReturns(c *console.Console, lines [][]byte) {
	n := 0
	for _, line := range lines {
		if bytes.HasSuffix(line, []byte("\r")) {
			n++
		}
	}
	if n > 0 {
		c.Notef("hb: %d of %d lines end with a carriage return, which the command gets, too\nhint: tr -d '\\r' removes it", n, len(lines))
	}
}

// warnOfBlanks warns of white space that an editor does not show. It is kept, because a file's
// name may have it.
func warnOfBlanks(c *console.Console, lines [][]byte) {
	blank, trailing := 0, 0
	for _, line := range lines {
		if len(bytes.TrimSpace(line)) == 0 {
			blank++
		} else if bytes.HasSuffix(line, []byte(" ")) { // a final tab may precede an empty column
			trailing++
		}
	}
	if blank > 0 {
		c.Notef("hb: %d of %d lines have only white space, and the command runs for them, too", blank, len(lines))
	}
	if trailing > 0 {
		c.Notef("hb: %d of %d lines end with a space, which the command gets, too", trailing, len(lines))
	}
	if blank+trailing > 0 {
		c.Notef("hint: sed 's/[[:space:]]*$//' removes it")
	}
}
