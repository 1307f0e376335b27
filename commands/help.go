package commands

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"hb/commands/call"
	"hb/commands/cmdline"
	"hb/commands/guide"
	"hb/core/text/shellwords"
)

func helpCommand() *cli.Command {
	return &cli.Command{
		Name:      "help",
		Usage:     "explain a command, or show a guide",
		UsageText: "hb help [COMMAND...]\nhb help GUIDE [WORD...]",
		ArgsUsage: "[COMMAND|GUIDE]",
		Description: `Explains a command, just as hb COMMAND --help does. For a summary, type
hb COMMAND -h. Without arguments, hb help lists all commands and guides.

hb help GUIDE prints a guide of the manual. For example, if a message refers you
to hb-jobs(7), type hb help jobs. To see only part of a guide, add one or more
WORDs. hb then prints the sections that have all these words in their heading.
On a terminal, the guide opens in $PAGER, or else in less. hb help faq lists
common questions, each with the command that prints its answer.

Examples:

    hb help task show
    hb help jobs slack`,
		Action: call.PlainAction(-1, help),
	}
}

func help(c *call.Call) error {
	app := withAllCommands(c.App)
	if len(c.Words) > 0 && app.Command(c.Words[0]) == nil {
		if page, ok := guide.Find(c.Words[0]); ok {
			return printGuide(c, page, c.Words, helpWidth(app))
		}
	}
	line, err := cmdline.Arrange(app, append([]string{"hb"}, c.Words...))
	if err != nil {
		return err
	}
	return printHelp(c.Stdout, app, line.Path)
}

// printGuide prints a page. The first word is its name, and any others select sections.
func printGuide(c *call.Call, page string, words []string, width int) error {
	if len(words) > 1 {
		page = guide.Sections(page, words[1:])
	}
	if page == "" {
		return call.Usagef("no heading of that guide contains %q", strings.Join(words[1:], " ")).
			WithHint("hb help %s prints the whole guide", shellwords.Join(words[0]))
	}
	text := guide.Text(page, width)
	if !c.Quiet && showInPager(c.App.Writer, text) {
		return nil
	}
	_, err := io.WriteString(c.Stdout, text)
	return err
}

// printHelp explains the last command of a path, or hb itself.
func printHelp(w io.Writer, app *cli.App, path []*cli.Command) error {
	var b strings.Builder
	if len(path) == 0 {
		helpApp(&b, app)
	} else {
		helpCommandPage(&b, path)
	}
	return printWrapped(w, app, b.String())
}

// printWrapped prints text at the width of the terminal.
func printWrapped(w io.Writer, app *cli.App, text string) error {
	_, err := io.WriteString(w, wrap(text, helpWidth(app)))
	return err
}

// helpWidth returns the width of the terminal, or 80 if there is none or it is too narrow.
func helpWidth(app *cli.App) int {
	if f, is := app.Writer.(*os.File); is {
		if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns > flagColumn+20 {
			return columns
		}
	}
	return 80
}

func helpApp(b *strings.Builder, app *cli.App) {
	fmt.Fprintf(b, "hb %s - %s\n\nUsage: hb [FLAGS] COMMAND [ARGUMENTS]\n", app.Version, app.Usage)
	cmdline.EachCategory(app.Commands, func(title string, commands []*cli.Command) {
		fmt.Fprintf(b, "\n%s:\n", title)
		helpCommands(b, commands)
	})
	b.WriteString("\nFlags, before or after the command:\n")
	helpFlags(b, app.Flags)
	b.WriteString("\nA DURATION is like 500ms, 10s, 5m, 1h30m, 7d or 2w.\n")
	fmt.Fprintf(b, "\nhb help GUIDE prints one of these guides: %s.\n", strings.Join(guide.Names(), ", "))
	b.WriteString("\nhb help COMMAND explains a command, with examples. Begin with hb demo.\n")
}

func helpUsage(b *strings.Builder, path []*cli.Command) {
	fmt.Fprintf(b, "%s - %s\n\n", cmdline.FullName(path), path[len(path)-1].Usage)
	for i, line := range strings.Split(cmdline.Synopsis(path), "\n") {
		fmt.Fprintf(b, "%s %s\n", [...]string{"Usage:", "      "}[min(i, 1)], line)
	}
}

func helpCommandPage(b *strings.Builder, path []*cli.Command) {
	c := path[len(path)-1]
	helpUsage(b, path)
	intro, details := c.Description, ""
	if len(c.Flags) > 0 && strings.Count(intro, "\n") > maxIntroLines {
		intro, details = splitDescription(path)
	}
	fmt.Fprintf(b, "\n%s\n", intro)
	if len(c.Subcommands) > 0 {
		b.WriteString("\nSubcommands:\n")
		helpCommands(b, c.Subcommands)
	}
	cmdline.EachGroup(c.Flags, func(title string, flags []cli.Flag) {
		fmt.Fprintf(b, "\n%s:\n", cmp.Or(title, "Flags"))
		helpFlags(b, flags)
	})
	if details != "" {
		fmt.Fprintf(b, "\n%s\n", details)
	}
	b.WriteString("\nhb help lists the flags that all commands have.\n")
}

// maxIntroLines is the longest description that the help prints whole before the flags.
const maxIntroLines = 16

// splitDescription returns the first paragraph and examples of a command, and the other paragraphs.
func splitDescription(path []*cli.Command) (intro, details string) {
	name, paragraphs := cmdline.FullName(path), strings.Split(path[len(path)-1].Description, "\n\n")
	example := slices.IndexFunc(paragraphs, func(p string) bool {
		return strings.HasPrefix(p, "    "+name) || strings.HasPrefix(p, "    id=$("+name)
	})
	if example < 0 { // it may need another command first
		example = slices.IndexFunc(paragraphs, func(p string) bool { return strings.Contains(p, "\n    "+name) })
	}
	n := 1
	if len(paragraphs) > 1 && (example == 1 || strings.HasSuffix(paragraphs[0], ":")) {
		n = 2 // the next paragraph completes the sentence
	}
	intro = strings.Join(paragraphs[:n], "\n\n")
	if example >= n {
		intro += "\n\nExamples:\n\n" + paragraphs[example]
		if paragraphs[example-1] == "Examples:" && example == len(paragraphs)-1 { // no text refers to them
			paragraphs = paragraphs[:example-1]
		}
	}
	return intro, strings.Join(paragraphs[n:], "\n\n")
}

func helpCommands(b *strings.Builder, commands []*cli.Command) {
	for _, c := range commands {
		if !c.Hidden {
			fmt.Fprintf(b, "  %-10s %s\n", c.Name, c.Usage)
		}
	}
}

func helpFlags(b *strings.Builder, flags []cli.Flag) {
	for _, f := range flags {
		form, meaning := cmdline.Describe(f)
		if len(form) > 22 {
			fmt.Fprintf(b, "  %s\n  %-22s %s\n", form, "", meaning)
			continue
		}
		fmt.Fprintf(b, "  %-22s %s\n", form, meaning)
	}
}
