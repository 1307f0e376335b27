package taskopt

import (
	"os"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/items"
	"hb/core/text/shellwords"
)

// warnOfShellLines warns of lines for a shell that members will take for the names of programs.
// A caller who waits for the task gets the same hint when it fails.
func (o *Options) warnOfShellLines(c *console.Console, columns *items.Columns) {
	hint := render.ShellHint(o.Command)
	if o.Each != "" {
		hint = render.ListShellHint(o.Command, columns)
	}
	if hint != "" && !o.Wait && o.Script == "" && o.Defined == "" {
		if _, err := os.Stat(o.Command[0]); err != nil {
			c.Warn("no shell reads the command, so members will look for a program called "+shellwords.Quote(o.Command[0]), hint)
		}
	}
}
