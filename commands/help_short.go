package commands

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"hb/commands/cmdline"

	"github.com/urfave/cli/v2"
)

// shortHelpLines is the most lines that -h prints for a command: two screens
// of 80 by 24.
const shortHelpLines = 48

// commonFlags lists the flags that -h shows for commands with too many flags
// to show them all.
var commonFlags = map[string][]string{
	"hb run":              {"on", "where", "need", "after", "retries", "once", "time-limit", "here", "script", "stdin", "send", "fetch", "each", "all", "parallel", "dry-run"},
	"hb submit":           {"on", "where", "need", "after", "at", "in", "retries", "once", "time-limit", "key", "here", "script", "each", "all", "wait"},
	"hb schedule add":     {"tz", "event", "overlap", "replace", "on", "where", "once", "time-limit", "on-failure"},
	"hb simulate balance": {"policy", "members", "slots", "speeds", "sizes", "estimates", "needs", "seed", "csv", "plot"},
	"hb lock":             {"nonblock", "wait", "conflict-exit-code", "lease", "address", "check", "list"},
}

// printShortHelp prints what -h shows: the whole help if it is short, and
// otherwise the usage, the first paragraph, examples and the common flags.
func printShortHelp(w io.Writer, app *cli.App, path []*cli.Command) error {
	if len(path) == 0 {
		return printWrapped(w, app, appSummary(app))
	}
	var b strings.Builder
	helpCommandPage(&b, path)
	if strings.Count(wrap(b.String(), 80), "\n") > shortHelpLines {
		b.Reset()
		helpSummary(&b, path)
	}
	return printWrapped(w, app, b.String())
}

// appSummary returns what hb -h shows: the names of the commands, and the flags that all have.
func appSummary(app *cli.App) string {
	var b strings.Builder
	fmt.Fprintf(&b, "hb %s - %s\n\nUsage: hb [FLAGS] COMMAND [ARGUMENTS]\n\n", app.Version, app.Usage)
	cmdline.EachCategory(app.Commands, func(title string, commands []*cli.Command) {
		names := make([]string, len(commands))
		for i, c := range commands {
			names[i] = c.Name
		}
		fmt.Fprintf(&b, "%-22s %s\n", title+":", strings.Join(names, " "))
	})
	b.WriteString("\nExamples:\n\n    hb demo\n    hb members\n    hb run --all --fold -- uname -r\n")
	b.WriteString("\nFlags, before or after the command:\n")
	helpFlags(&b, app.Flags)
	b.WriteString("\nhb help says what each command does, and hb COMMAND -h how to use it.\n")
	return b.String()
}

func helpSummary(b *strings.Builder, path []*cli.Command) {
	c, name := path[len(path)-1], cmdline.FullName(path)
	helpUsage(b, path)
	intro, _ := splitDescription(path)
	fmt.Fprintf(b, "\n%s\n", intro)
	if len(c.Subcommands) > 0 {
		b.WriteString("\nSubcommands:\n")
		helpCommands(b, c.Subcommands)
	}
	title, flags := "Flags", c.Flags
	if common, ok := commonFlags[name]; ok {
		title = "Common flags"
		flags = slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool { return !slices.Contains(common, f.Names()[0]) })
	}
	if len(flags) > 0 {
		fmt.Fprintf(b, "\n%s:\n", title)
		helpFlags(b, flags)
	}
	fmt.Fprintf(b, "\nhb help %s has the full text and all flags.\n", strings.TrimPrefix(name, "hb "))
}
