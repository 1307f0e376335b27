package call

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/text/shellwords"
)

func (c *Call) chooseFormat() error {
	c.Format = "table"
	if o := c.String("output"); o != "" {
		if !slices.Contains([]string{"table", "plain", "json", "jsonl"}, o) {
			return Usagef("-o %s: must be table, plain, json or jsonl", o)
		}
		c.Format = o
	}
	if c.Bool("json") {
		if c.IsSet("output") && c.Format != "json" && !c.Quiet {
			fmt.Fprintf(c.Stderr, "hb: --json and -o %s are both given: --json counts\n", c.Format)
		}
		c.Format = "json"
	}
	return nil
}

// IsJSON reports whether the output format is json or jsonl.
func (c *Call) IsJSON() bool { return c.Format == "json" || c.Format == "jsonl" }

// Console returns the streams of the call, for the subpackages that print.
func (c *Call) Console() *console.Console {
	file, _ := c.App.Writer.(*os.File)
	return &console.Console{
		Stdin: c.App.Reader, Stdout: c.Stdout, Stderr: c.Stderr, File: file,
		Form: c.Format, Quiet: c.Quiet, NoColor: c.Bool("no-color"),
	}
}

// Width returns the width of the terminal, or 0 if stdout is not one.
func (c *Call) Width() int { return c.Console().Width() }

// Color reports whether the output may use colours.
func (c *Call) Color() bool { return c.Console().Color() }

// Print prints doc as JSON, its records as lines of JSON, or its table.
func (c *Call) Print(doc any, records []any, t *render.Table) error {
	return c.Console().Print(doc, records, t)
}

// IsTerminal reports whether both stdin and stdout are terminals.
func (c *Call) IsTerminal() bool {
	in, is := c.App.Reader.(*os.File)
	return is && term.IsTerminal(int(in.Fd())) && c.Width() > 0
}

// Confirm asks the user for confirmation, unless --yes is given. It fails without a terminal.
func (c *Call) Confirm(what string) error {
	if c.Bool("yes") {
		return nil
	}
	if !c.IsTerminal() {
		return Usagef("%s asks for confirmation, but there is no terminal to ask on", c.Name()).WithHint("%s --yes does not ask", c.Name())
	}
	fmt.Fprintf(c.Stderr, "%s Go on? [y/N] ", what)
	answer, _ := bufio.NewReader(c.App.Reader).ReadString('\n')
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return Exit(1)
	}
	return nil
}

// This file warns of what people type out of habit, and hb would otherwise take
// in another sense without a word.

// Warn prints a warning and a hint on stderr.
func (c *Call) Warn(message, hint string) { c.Console().Warn(message, hint) }

// WarnOfShellSyntax warns if the command of a flag was split into words that have shell syntax.
// MayUseShell says that a shell would run the command if one of its words were an operator.
func (c *Call) WarnOfShellSyntax(flag string, words []string, mayUseShell bool) {
	word := shellwords.Syntax(words)
	if word == "" || !slices.Equal(words, strings.Fields(c.String(flag))) {
		return
	}
	hint := "put the command into a script, and name that"
	if mayUseShell {
		hint = "a shell runs it only if an operator like | or > has spaces around it; or " + hint
	}
	c.Warn("--"+flag+" is split at spaces without a shell, so "+word+" reaches the program as it is", hint)
}

// IsPipe reports whether r is a pipe.
func IsPipe(r io.Reader) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}

// FormatTime formats a time for the form of the output.
func (c *Call) FormatTime(t *time.Time) string { return c.Console().Time(t) }
