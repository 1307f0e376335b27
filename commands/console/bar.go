package console

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"hb/commands/render"
)

// Bar is a progress bar. The zero Bar shows nothing.
type Bar struct {
	out   io.Writer
	width int
	shown string
}

// NewBar returns a bar on the standard error. It shows nothing unless that is a terminal.
func (c *Console) NewBar() *Bar {
	b := &Bar{out: c.Stderr}
	if f, ok := c.Stderr.(*os.File); ok && term.IsTerminal(int(f.Fd())) && !c.Quiet && os.Getenv("TERM") != "dumb" {
		b.width, _, _ = term.GetSize(int(f.Fd()))
	}
	return b
}

// Visible reports whether the bar shows anything.
func (b *Bar) Visible() bool { return b.width > 0 }

// NewTransfer returns a bar for total bytes; a total below 1 is unknown.
func (c *Console) NewTransfer(what string, total int64) *Transfer {
	return &Transfer{Bar: *c.NewBar(), what: what, total: total, begun: time.Now()}
}

const barCells = 24

// Show draws the bar at share, from 0 to 1, followed by a text.
func (b *Bar) Show(share float64, what string) {
	full := int(share * barCells)
	b.say(fmt.Sprintf("[%s%s] %3.0f %%  %s", strings.Repeat("#", full), strings.Repeat("·", barCells-full), 100*share, what))
}

// Estimate draws the bar with an estimate of the remaining time.
func (b *Bar) Estimate(begun time.Time, share float64) {
	if took := time.Since(begun); took >= BarDelay && share > 0 {
		b.Show(share, render.Duration(time.Duration(float64(took)*(1-share)/share))+" left")
	}
}

// say shows a text in the bar's place.
func (b *Bar) say(text string) {
	if b.width <= 0 {
		return
	}
	if runes := []rune(text); len(runes) >= b.width {
		text = string(runes[:b.width-1])
	}
	if text != b.shown {
		_, _ = fmt.Fprintf(b.out, "\r\x1b[K%s", text)
		b.shown = text
	}
}

// Clear erases the bar.
func (b *Bar) Clear() {
	if b.shown != "" {
		_, _ = fmt.Fprint(b.out, "\r\x1b[K")
		b.shown = ""
	}
}

const (
	BarDelay = 500 * time.Millisecond // what takes less has no bar
	barEvery = 100 * time.Millisecond
)

// Transfer is a progress bar for bytes. It is safe for concurrent use; the zero Transfer shows
// nothing.
type Transfer struct {
	mutex sync.Mutex
	Bar
	what         string
	total, moved int64 // of an unknown total only what has moved is shown
	begun, drawn time.Time
}

// add counts bytes that have moved.
func (m *Transfer) add(n int) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.moved += int64(n)
	now := time.Now()
	took := now.Sub(m.begun)
	if m.width <= 0 || took < BarDelay || now.Sub(m.drawn) < barEvery {
		return
	}
	m.drawn = now
	text := fmt.Sprintf("%s %s, %s/s", m.what, render.Size(m.moved), render.Size(int64(float64(m.moved)/took.Seconds())))
	if m.total > 0 {
		m.Show(min(1, float64(m.moved)/float64(m.total)), text)
	} else {
		m.say(text)
	}
}

// Begun reports whether any bytes were counted.
func (m *Transfer) Begun() bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.moved > 0
}

// End erases the bar for good.
func (m *Transfer) End() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.Clear()
	m.width = 0
}

// Writer returns a writer that counts what is written to w.
func (m *Transfer) Writer(w io.Writer) io.Writer { return countedWriter{w, m} }

type countedWriter struct {
	io.Writer
	m *Transfer
}

// Write implements io.Writer.
func (c countedWriter) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b)
	c.m.add(n)
	return n, err
}

// Reader returns a reader that counts what is read from r.
func (m *Transfer) Reader(r io.Reader) io.Reader { return countedReader{r, m} }

type countedReader struct {
	io.Reader
	m *Transfer
}

// Read implements io.Reader.
func (c countedReader) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.m.add(n)
	return n, err
}
