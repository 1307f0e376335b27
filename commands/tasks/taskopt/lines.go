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
	from, shown, end := stdin, "the standard input", byte('\n')
	if file != "-" {
		shown = file
		f, err := os.Open(file)
		if err != nil {
			return nil, core.Faultf(core.CodeIO, "cannot read %s: %v", file, linux.Errno(err))
		}
		defer f.Close()
		from = f
	}
	if null {
		end = 0
	}
	text, err := textfile.ReadFrom(&lineCounter{from: from, end: end, last: end}, items.MaxBytes)
	var fault *core.Fault
	switch {
	case errors.As(err, &fault):
		return nil, fault
	case errors.As(err, new(*textfile.TooBig)):
		return nil, core.Faultf(core.CodeBadInput, "%s has more than %d MiB of lines", shown, items.MaxBytes>>20)
	case err != nil:
		return nil, core.Faultf(core.CodeIO, "cannot read %s: %v", shown, linux.Errno(err))
	}
	if !null {
		if text, err = textfile.Unmark(text); err != nil {
			return nil, core.Faultf(core.CodeBadInput, "%s: %v", shown, err).WithHint("--null reads lines that end with a zero byte, as find -print0 writes them")
		}
		text = textfile.UnixLines(text)
	}
	return splitLines(text, end, shown)
}

// splitLines splits the input at each terminator. The last line needs none.
func splitLines(text []byte, end byte, shown string) (lines [][]byte, err error) {
	for n := 1; len(text) > 0; n++ {
		line, rest, _ := bytes.Cut(text, []byte{end})
		text = rest
		switch {
		case len(line) == 0:
		case len(line) > items.MaxLine:
			return nil, core.Faultf(core.CodeBadInput, "line %d of %s has %d bytes: at most %d fit into a command", n, shown, len(line), items.MaxLine)
		default:
			lines = append(lines, line)
		}
	}
	if len(lines) > ledger.MaxItems {
		return nil, errTooManyLines
	}
	return lines, nil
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

// warnOfReturns warns if only some lines end with a carriage return. If all do, it is stripped;
// here it may be intended.
func warnOfReturns(c *console.Console, lines [][]byte) {
	n := 0
	for _, line := range lines {
		if bytes.HasSuffix(line, []byte("\r")) {
			n++
		}
	}
	if n > 0 {
		c.Notef("hb: %d of %d lines end with a carriage return, as on Windows, which the command gets, too\nhint: dos2unix removes them", n, len(lines))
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
