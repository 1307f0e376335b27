package cmdline

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// This file outlines commands and flags, for both the help and the manual.

// FullName returns the words that call the last command of a path, such as "hb schedule add".
// A subcommand can choose another spelling with its HelpName.
func FullName(path []*cli.Command) string {
	if n := len(path); n > 1 && path[n-1].HelpName != "" {
		return path[n-1].HelpName
	}
	words := []string{"hb"}
	for _, c := range path {
		words = append(words, c.Name)
	}
	return strings.Join(words, " ")
}

// Synopsis returns the usage lines of a command.
func Synopsis(path []*cli.Command) string {
	c := path[len(path)-1]
	if c.UsageText != "" {
		return c.UsageText
	}
	line := FullName(path)
	if len(c.Flags) > 0 {
		line += " [FLAGS]"
	}
	if c.ArgsUsage != "" {
		line += " " + c.ArgsUsage
	}
	return line
}

// EachGroup visits flags by their groups; those without one have the empty title.
func EachGroup(flags []cli.Flag, visit func(title string, flags []cli.Flag)) {
	for len(flags) > 0 {
		title := GroupOf(flags[0])
		n := slices.IndexFunc(flags, func(f cli.Flag) bool { return GroupOf(f) != title })
		if n < 0 {
			n = len(flags)
		}
		visit(title, flags[:n])
		flags = flags[n:]
	}
}

// GroupOf returns the title of the group of a flag, or "".
func GroupOf(f cli.Flag) string {
	if in, is := f.(cli.CategorizableFlag); is {
		return in.GetCategory()
	}
	return ""
}

// EachCategory visits commands by the groups in which the help lists them.
func EachCategory(commands []*cli.Command, visit func(title string, commands []*cli.Command)) {
	for len(commands) > 0 {
		title := commands[0].Category
		n := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.Category != title })
		if n < 0 {
			n = len(commands)
		}
		visit(title, commands[:n])
		commands = commands[n:]
	}
}

// Paths returns the path of a command, and those of its subcommands.
func Paths(c *cli.Command) [][]*cli.Command {
	out := [][]*cli.Command{{c}}
	for _, sub := range c.Subcommands {
		out = append(out, []*cli.Command{c, sub})
	}
	return out
}
