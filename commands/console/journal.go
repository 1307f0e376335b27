package console

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"syscall"
)

// The priorities of sd-daemon(3), which the journal reads off the beginning of a line.
const (
	journalError   = "<3>"
	journalWarning = "<4>"
)

// journal is a standard error that systemd's journal reads. Each Write is a line.
type journal struct{ w io.Writer }

// ForJournal returns the writer for standard error, which gives each line its priority
// if that is the journal's, as JOURNAL_STREAM says by the file's numbers.
func ForJournal(stderr io.Writer, stream string) io.Writer {
	if IsJournal(stderr, stream) {
		return journal{stderr}
	}
	return stderr
}

// IsJournal reports whether w is the file that stream, the value of JOURNAL_STREAM, names.
func IsJournal(w io.Writer, stream string) bool {
	own, is := w.(*os.File)
	if !is || stream == "" {
		return false
	}
	info, err := own.Stat()
	if err != nil {
		return false
	}
	file, ok := info.Sys().(*syscall.Stat_t)
	return ok && fmt.Sprintf("%d:%d", file.Dev, file.Ino) == stream
}

// Write writes a line with its priority: that of a notice is the journal's default.
func (j journal) Write(line []byte) (int, error) {
	priority := ""
	switch {
	case bytes.HasPrefix(line, []byte("warning: ")):
		priority = journalWarning
	case bytes.HasPrefix(line, []byte("hb: ")):
		priority = journalError
	}
	n, err := j.w.Write(append([]byte(priority), line...))
	return max(0, n-len(priority)), err
}
