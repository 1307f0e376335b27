// Package cmdline parses and completes hb's command lines, from the commands and flags that
// are declared to urfave/cli.
package cmdline

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/core"
	"hb/core/text/shellwords"
)

// Line is a parsed command line.
type Line struct {
	// Args is the line in the only order that urfave/cli reads well: global flags, the
	// command, its flags, "--", its arguments. The user's own "--" stays among the arguments.
	Args []string
	// Path is the command with its parents. It is empty if none was named.
	Path []*cli.Command
	// Help and Version report that only these were asked for; ShortHelp that it was with -h.
	Help, Version, ShortHelp bool
	// Warnings describe the parts of the line that have no effect.
	Warnings []string
	// Dashed is the line with "--" in front of what looks like a command, if hb has taken a flag
	// from that command for its own, or if a word of it may be meant to exclude machines.
	Dashed string
}

// arranger parses a command line.
type arranger struct {
	app            *cli.App
	out            Line
	global, local  []string
	words          []string
	commandsClosed bool                // no further word can name a command
	given          map[cli.Flag]string // the last value of each flag that takes one
	left           []string            // of the line, from the word on that is looked at
	withDashes     string              // the line with "--" in front of what looks like a command
}

// Arrange moves the flags of a command line in front of its arguments. It leaves everything
// after "--" alone. Its errors are usage errors.
func Arrange(app *cli.App, args []string) (Line, error) {
	a := arranger{app: app, given: map[cli.Flag]string{}}
	rest := args[1:]
	for len(rest) > 0 {
		word := rest[0]
		a.left, rest = rest, rest[1:]
		switch {
		case word == "--":
			if !a.passesOn() && slices.Contains(rest, "") {
				return a.out, a.emptyWord()
			}
			a.words = append(append(a.words, "--"), rest...)
			rest, a.out.Dashed = nil, ""
		case len(word) > 1 && word[0] == '-':
			var err error
			a.out.Dashed = a.withDashes
			if rest, err = a.flags(word, rest); err != nil {
				return a.out, a.singleDash(word, err)
			}
		default:
			if err := a.word(word); err != nil {
				return a.out, err
			}
		}
	}
	a.out.Args = append([]string{args[0]}, a.global...)
	for _, c := range a.out.Path {
		a.out.Args = append(a.out.Args, c.Name)
	}
	a.out.Args = append(a.out.Args, a.local...)
	a.out.Args = append(append(a.out.Args, "--"), a.words...)
	return a.out, nil
}

// word handles a word that is not a flag: a command's name or an argument.
func (a *arranger) word(word string) error {
	if word == "" {
		return a.emptyWord()
	}
	if _, err := core.ParseTaskID(word); err == nil && taskCommands[a.name()] != "" && len(a.words) == 0 {
		return core.Faultf(core.CodeUsage, "hb %s does not take the ID of a task", a.name()).WithHint("hb %s %s", taskCommands[a.name()], shellwords.Quote(word))
	}
	if !a.commandsClosed {
		known := a.app.Commands
		if n := len(a.out.Path); n > 0 {
			known = a.out.Path[n-1].Subcommands
		}
		for _, c := range known {
			if c.HasName(word) || len(a.out.Path) > 0 && slices.Contains(synonyms[word], c.Name) {
				a.out.Path = append(a.out.Path, c)
				return nil
			}
		}
		a.commandsClosed = true
		if n := len(a.out.Path); n == 0 || len(known) > 0 && a.out.Path[n-1].ArgsUsage == "" || commandHint(a.name()+" "+word) != "" {
			return a.unknownCommand(word, known)
		}
	}
	if a.words = append(a.words, word); a.withDashes == "" && a.inCommand() {
		a.withDashes = a.dashed()
	}
	if a.name() == "exec" && mayExclude(word) {
		a.out.Dashed = a.withDashes
	}
	return nil
}

// emptyWord returns the error for an empty argument, such as an unset "$NAME". If it were
// ignored, hb drain would drain this machine.
func (a *arranger) emptyWord() *core.Fault {
	fault := core.Faultf(core.CodeUsage, "%s is given an empty word", FullName(a.out.Path))
	if a.name() == "set" && len(a.words) > 0 {
		return fault.WithHint("an empty value comes from standard input: hb set %s - </dev/null", shellwords.Quote(a.words[0]))
	}
	return fault.WithHint("leave it out, or give it a value")
}

// name returns the command so far, without "hb".
func (a *arranger) name() string {
	var words []string
	for _, c := range a.out.Path {
		words = append(words, c.Name)
	}
	return strings.Join(words, " ")
}

// flags handles one long flag or a group of short ones, and returns the rest of the line.
func (a *arranger) flags(word string, rest []string) ([]string, error) {
	if name, long := strings.CutPrefix(word, "--"); long {
		name, value, has := strings.Cut(name, "=")
		if len(name) == 1 {
			return nil, a.unknownFlag("--" + name)
		}
		return a.flag("--"+name, name, value, has, rest)
	}
	letters := word[1:]
	for len(letters) > 0 {
		name := letters[:1]
		letters = letters[1:]
		f, _ := a.find(name)
		_, switchLike := f.(*cli.BoolFlag)
		if f == nil || switchLike {
			if _, err := a.flag("-"+name, name, "", false, nil); err != nil {
				return nil, err
			}
			continue
		}
		if long, _, _ := strings.Cut(word[1:], "="); len(long) > 1 && name == "o" {
			if meant, _ := a.find(long); meant != nil || long == "format" { // -on is not -o n
				return nil, a.unknownFlag("-" + long)
			}
		}
		// The rest of the word, if any, is the value.
		return a.flag("-"+name, name, strings.TrimPrefix(letters, "="), letters != "", rest)
	}
	return rest, nil
}

// flag handles one flag. It takes its value from the next word if necessary.
func (a *arranger) flag(shown, name, value string, has bool, rest []string) ([]string, error) {
	if (name == "h" || name == "help" || name == "version") && a.inCommand() {
		if a.name() == "exec" { // it has no argument that the help could be about
			return nil, core.Faultf(core.CodeUsage, "nothing was run, because %s is a flag of hb", shown).WithHint("put the command after --: %s", a.withDashes)
		}
		a.out.Warnings = append(a.out.Warnings, fmt.Sprintf("nothing was run, because %s is a flag of hb; put a command and its own flags after --: %s", shown, a.withDashes))
	}
	switch name {
	case "h", "help":
		a.out.Help, a.out.ShortHelp = true, name == "h"
		return rest, nil
	case "version":
		a.out.Version = true
		return rest, nil
	case "V": // as monitoring plugins have it
		if a.name() == "check" {
			a.out.Version = true
			return rest, nil
		}
	}
	f, global := a.find(name)
	if f == nil {
		return nil, a.unknownFlag(shown)
	}
	into := &a.local
	if global {
		into = &a.global
	}
	if _, is := f.(*cli.BoolFlag); is && !has {
		*into = append(*into, "--"+f.Names()[0])
		return rest, nil
	}
	if !has {
		if len(rest) == 0 {
			return nil, core.Faultf(core.CodeUsage, "%s needs a value", shown)
		}
		if rest[0] == "--" { // as of --after $ID -- CMD without an ID
			return nil, core.Faultf(core.CodeUsage, "%s is given no value in front of --", shown).WithHint("is a variable empty?")
		}
		value, rest = rest[0], rest[1:]
		if a.longFlag(value) != nil || value == "--help" {
			a.out.Warnings = append(a.out.Warnings, fmt.Sprintf("%s is taken as the value of %s, and not as a flag", shellwords.Quote(value), shown))
		}
	}
	if value == "" {
		hint := "leave it out, or give it a value"
		if selectsMachines(shown) { // without it, the command would run on other machines
			hint = "give it a value"
		}
		return nil, core.Faultf(core.CodeUsage, "%s is given an empty word", shown).WithHint("%s", hint)
	}
	if n := f.Names(); a.name() == "check" && n[0] == "timeout" && strings.Trim(value, "0123456789") == "" {
		value += "s" // likewise
	}
	if err := CheckValue(f, shown, value); err != nil {
		return nil, err
	}
	if err := a.checkExclusion(f, value, rest); err != nil {
		return nil, err
	}
	a.noteValue(f, shown, value)
	*into = append(*into, "--"+f.Names()[0]+"="+PlainValue(f, value))
	return rest, nil
}

// checkExclusion refuses a second --on if either leaves machines out. The last one alone would select
// machines that the user meant to spare.
func (a *arranger) checkExclusion(f cli.Flag, value string, rest []string) error {
	before, again := a.given[f]
	differs := again && before != value
	if f.Names()[0] != "on" || !differs || !strings.Contains(before+value, "!") {
		return nil
	}
	list := before + "," + value
	for i, word := range rest {
		if word == "--" {
			break
		}
		if more, joined := strings.CutPrefix(word, "--on="); joined || i > 0 && rest[i-1] == "--on" {
			list += "," + more
		}
	}
	return core.Faultf(core.CodeUsage, "--on is given twice").WithHint("write one list: --on %s", shellwords.Quote(list))
}

// noteValue warns if a flag that takes one value had another before.
func (a *arranger) noteValue(f cli.Flag, shown, value string) {
	if many, is := f.(cli.DocGenerationSliceFlag); is && many.IsSliceFlag() {
		return
	}
	if before, again := a.given[f]; again && PlainValue(f, before) != PlainValue(f, value) {
		a.out.Warnings = append(a.out.Warnings, fmt.Sprintf("%s is given twice, so hb uses %s and ignores %s", shown, shellwords.Quote(value), shellwords.Quote(before)))
	}
	a.given[f] = value
}

// find looks a flag up, first among those of the command.
func (a *arranger) find(name string) (f cli.Flag, global bool) {
	if n := len(a.out.Path); n > 0 {
		for _, f := range a.out.Path[n-1].Flags {
			if slices.Contains(f.Names(), name) {
				return f, false
			}
		}
	}
	for _, f := range a.app.Flags {
		if slices.Contains(f.Names(), name) {
			return f, true
		}
	}
	return nil, false
}

// passesOn reports whether the words after "--" belong to another program, or are to be
// completed.
func (a *arranger) passesOn() bool {
	n := len(a.out.Path)
	return n == 0 || TakesCommand(a.out.Path[n-1]) || a.out.Path[n-1].Name == "completion"
}

// TakesCommand reports whether c takes a command after "--".
func TakesCommand(c *cli.Command) bool { return strings.Contains(c.UsageText, "-- CMD") }

// OwnArgs returns how many arguments c, which is called name, takes in front of "--".
func OwnArgs(c *cli.Command, name string) int {
	line, _, _ := strings.Cut(c.UsageText, " -- CMD")
	line = regexp.MustCompile(`\[.*?\]`).ReplaceAllString(line, "")
	return len(strings.Fields(line)) - len(strings.Fields(name))
}
