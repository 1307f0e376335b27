package daemon

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"

	"hb/core/daemon/service"
)

// maxLines bounds the lines that wait for a log nobody reads: it must not hold
// the node up, nor fill its memory.
const maxLines = 1000

// logger writes the operator's lines from a goroutine of its own.
type logger struct {
	box     *service.Mailbox[string]
	dropped atomic.Int64
}

func newLogger() *logger { return &logger{box: service.NewMailbox[string]()} }

// line queues one line.
func (l *logger) line(warn bool, text string) {
	if warn {
		text = "warning: " + text
	}
	if l.dropped.Load() > 0 {
		l.dropped.Add(1)
		return
	}
	if l.box.Put(strings.Map(visible, strings.ToValidUTF8(text, "\uFFFD"))+"\n") >= maxLines {
		l.dropped.Add(1)
	}
}

// visible replaces what would do something to a terminal but show: names in a line
// are others', and one with a line break would look like a line of ours.
func visible(r rune) rune {
	if unicode.IsControl(r) || unicode.Is(unicode.Cf, r) {
		return unicode.ReplacementChar
	}
	return r
}

// run writes until the box is closed and empty.
func (l *logger) run(w io.Writer) {
	for {
		lines, ok := l.box.Take(nil)
		if !ok {
			return
		}
		for _, line := range lines {
			io.WriteString(w, line) // whom to tell that the log fails?
		}
		if n := l.dropped.Swap(0); n > 0 {
			fmt.Fprintf(w, "warning: %d lines of this log are missing, because it was read too slowly\n", n)
		}
	}
}

// complaints brings what the HTTP server has to say to the log, each kind once.
type complaints struct {
	log func(warn bool, text string)

	mu   sync.Mutex
	told service.LogOnce
}

// Write takes one line.
func (c *complaints) Write(line []byte) (int, error) {
	text, _, _ := strings.Cut(strings.TrimSpace(string(line)), "\n")
	kind, _, _ := strings.Cut(text, "; retrying")
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.told.First(kind) {
		c.log(true, "the local socket: "+kind)
	}
	return len(line), nil
}
