// Package console is the user's side of a command: its standard streams, the form of its
// output, progress bars, signals and exit codes. The subpackages of commands print through it.
package console

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"hb/commands/render"
)

// Console holds the streams of one command, and how the user wants its output.
type Console struct {
	Stdin  io.Reader
	Stdout io.Writer // see Output
	Stderr io.Writer
	File   *os.File // the file behind Stdout, if any

	Form    string // table, plain, json or jsonl
	Quiet   bool
	NoColor bool
}

// Output wraps the standard output for use as Stdout: its errors are faults, and a terminal
// gets only characters that its locale has.
func Output(w io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) && !IsUTF8() {
		return asciiWriter{Checked(w)}
	}
	return Checked(w)
}

// Verbatim returns the standard output for data that must not be changed.
func (c *Console) Verbatim() io.Writer {
	if a, ok := c.Stdout.(asciiWriter); ok {
		return a.w
	}
	return c.Stdout
}

// IsJSON reports whether the form is json or jsonl.
func (c *Console) IsJSON() bool { return c.Form == "json" || c.Form == "jsonl" }

// Width returns the width of the terminal, or 0 if the output is not a terminal.
func (c *Console) Width() int {
	if c.File == nil || !term.IsTerminal(int(c.File.Fd())) {
		return 0
	}
	if w, _, err := term.GetSize(int(c.File.Fd())); err == nil && w > 0 {
		return w
	}
	return 80 // a serial console reports no size
}

// Height returns the number of lines of the terminal, or 0 if that is unknown or there is no terminal.
func (c *Console) Height() int {
	if c.File == nil {
		return 0
	}
	_, height, _ := term.GetSize(int(c.File.Fd()))
	return max(0, height)
}

// Color reports whether the output may use colours.
func (c *Console) Color() bool {
	return c.Width() > 0 && !c.NoColor && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// ManyRows is the number of rows above which a terminal shows only those that need attention.
const ManyRows = 50

// Crowded reports whether a table with the given number of rows is too long for the terminal.
func (c *Console) Crowded(rows int) bool {
	return rows > ManyRows && c.Form == "table" && c.Width() > 0
}

// Notef prints a line on the standard error, unless the user asked for quiet.
func (c *Console) Notef(format string, args ...any) {
	if !c.Quiet {
		fmt.Fprintf(c.Stderr, format+"\n", args...)
	}
}

// Tipf prints a line like Notef, but only if the standard error is a terminal: under cron, each
// line there is a mail. It is for advice and confirmations that change nothing about the result.
// What hb skips, loses or ignores is never a tip.
func (c *Console) Tipf(format string, args ...any) {
	if c.ShowsTips() {
		c.Notef(format, args...)
	}
}

// ShowsTips reports whether Tipf prints anything.
func (c *Console) ShowsTips() bool {
	f, ok := c.Stderr.(*os.File)
	return ok && !c.Quiet && term.IsTerminal(int(f.Fd()))
}

// Print prints doc as JSON, its records as lines of JSON, or its table.
func (c *Console) Print(doc any, records []any, t *render.Table) error {
	switch c.Form {
	case "json":
		return render.JSON(c.Stdout, doc)
	case "jsonl":
		for _, r := range records {
			if err := render.JSON(c.Stdout, r); err != nil {
				return err
			}
		}
		return nil
	case "plain":
		return t.Plain(c.Stdout)
	}
	return t.Write(c.Stdout, c.Width(), c.Color())
}

// Warn prints a warning and a hint on the standard error, unless the user asked for quiet.
func (c *Console) Warn(message, hint string) {
	c.Notef("hb: %s", render.Safe(message))
	c.Hint(hint)
}

// Hint prints each remedy of a hint on a line of the standard error, unless the user asked for quiet.
func (c *Console) Hint(hint string) {
	if hint != "" {
		c.Notef("%s", render.Hint(hint))
	}
}

// Time formats t in the local zone, or for the plain form in UTC. It returns "" for nil.
func (c *Console) Time(t *time.Time) string {
	switch {
	case t == nil:
		return ""
	case c.Form == "plain":
		return t.UTC().Format(time.RFC3339)
	}
	return t.Local().Format("2006-01-02 15:04:05")
}

// narrowWidth is the width of a terminal below which lists shorten their times.
const narrowWidth = 100

// ListTime is like Time, but on a narrow terminal it leaves out the year and the seconds, or the
// time of day if t is more than half a year away.
func (c *Console) ListTime(t *time.Time) string {
	if width := c.Width(); t == nil || c.Form != "table" || width == 0 || width >= narrowWidth {
		return c.Time(t)
	}
	return render.ShortTime(*t, time.Now())
}
