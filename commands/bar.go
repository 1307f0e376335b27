package commands

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"hb/core/api"

	"golang.org/x/term"
)

// bar shows on a terminal how far something long is.
type bar struct {
	c     *call
	width int
	shown string
}

func newBar(c *call) *bar {
	b := &bar{c: c}
	if f, is := c.stderr.(*os.File); is && term.IsTerminal(int(f.Fd())) && !c.quiet && os.Getenv("TERM") != "dumb" {
		b.width, _, _ = term.GetSize(int(f.Fd()))
	}
	return b
}

const barCells = 24

func (b *bar) show(share float64, what string) {
	full := int(share * barCells)
	b.say(fmt.Sprintf("[%s%s] %3.0f %%  %s", strings.Repeat("#", full), strings.Repeat("·", barCells-full), 100*share, what))
}

// estimate shows how much of something is done that has gone on since begun, and how long the rest
// should take.
func (b *bar) estimate(begun time.Time, share float64) {
	if took := time.Since(begun); took >= barAfter && share > 0 {
		b.show(share, ago(time.Duration(float64(took)*(1-share)/share))+" left")
	}
}

// say shows a text in the bar's place.
func (b *bar) say(text string) {
	if b.width <= 0 {
		return
	}
	if runes := []rune(text); len(runes) >= b.width {
		text = string(runes[:b.width-1])
	}
	if text != b.shown {
		fmt.Fprintf(b.c.stderr, "\r\x1b[K%s", text)
		b.shown = text
	}
}

func (b *bar) clear() {
	if b.shown != "" {
		fmt.Fprint(b.c.stderr, "\r\x1b[K")
		b.shown = ""
	}
}

const (
	barAfter = 500 * time.Millisecond // what takes less has no bar
	barEvery = 100 * time.Millisecond
)

// moving is a bar for bytes on their way, maybe in several streams at once.
type moving struct {
	mutex sync.Mutex
	*bar
	what         string
	total, moved int64 // of an unknown total only what has moved is shown
	begun, drawn time.Time
}

func (c *call) newMoving(what string, total int64) *moving {
	return &moving{bar: newBar(c), what: what, total: total, begun: time.Now()}
}

// add counts bytes that have moved.
func (m *moving) add(n int) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.moved += int64(n)
	now := time.Now()
	took := now.Sub(m.begun)
	if m.width <= 0 || took < barAfter || now.Sub(m.drawn) < barEvery {
		return
	}
	m.drawn = now
	text := fmt.Sprintf("%s %s, %s/s", m.what, amount(m.moved), amount(int64(float64(m.moved)/took.Seconds())))
	if m.total > 0 {
		m.show(min(1, float64(m.moved)/float64(m.total)), text)
	} else {
		m.say(text)
	}
}

// any reports whether anything has moved.
func (m *moving) any() bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.moved > 0
}

// end takes the bar away.
func (m *moving) end() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.clear()
	m.width = 0
}

// amount is a number of bytes as people say it.
func amount(n int64) string {
	size, unit := float64(n), 0
	for ; size >= 999.5 && unit < 5; unit++ { // it has three digits
		size /= 1024
	}
	if unit == 0 {
		return fmt.Sprintf("%d bytes", n)
	}
	return fmt.Sprintf("%.3g %ciB", size, "KMGTP"[unit-1])
}

// amountOf is that of what a task brings along; empty: nothing.
func amountOf(b *api.Blob) string {
	if b == nil {
		return ""
	}
	return amount(b.Size)
}

// into counts what is written.
func (m *moving) into(w io.Writer) io.Writer { return countedWriter{w, m} }

type countedWriter struct {
	io.Writer
	m *moving
}

// Write passes on.
func (c countedWriter) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b)
	c.m.add(n)
	return n, err
}

// from counts what is read.
func (m *moving) from(r io.Reader) io.Reader { return countedReader{r, m} }

type countedReader struct {
	io.Reader
	m *moving
}

// Read passes on.
func (c countedReader) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.m.add(n)
	return n, err
}
