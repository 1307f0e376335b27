package commands

import (
	"bytes"
	"io"
)

// lastLinesWriter holds back all but the last lines of what is written to it.
type lastLinesWriter struct {
	out   io.Writer
	most  int
	lines [][]byte // the last one may lack its line break
}

// Write keeps the lines of p.
func (w *lastLinesWriter) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		if n := len(w.lines); n > 0 && !bytes.HasSuffix(w.lines[n-1], []byte("\n")) {
			w.lines[n-1] = append(w.lines[n-1], line...)
			continue
		}
		w.lines = append(w.lines, bytes.Clone(line))
		w.lines = w.lines[max(0, len(w.lines)-w.most):]
	}
	return len(p), nil
}

// flush writes the lines that are kept.
func (w *lastLinesWriter) flush() error {
	_, err := w.out.Write(bytes.Join(w.lines, nil))
	return err
}
