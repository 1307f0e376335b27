package commands

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/core"
)

// arranged is a command line taken apart.
type arranged struct {
	// args is the same line in the order that the library reads well: global
	// flags, the command, its flags, "--", its arguments. A "--" of the user's
	// own stays among the arguments.
	args []string
	// path is the command that was named, with its parents; empty for none.
	path []*cli.Command
	// help and version say that only these were asked for.
	help, version bool
	// shortHelp says that help was asked for with -h.
	shortHelp bool
	// warnings say what of the line is not used.
	warnings []string
}

// arranger takes a command line apart.
type arranger struct {
	app            *cli.App
	out            arranged
	global, local  []string
	words          []string
	commandsClosed bool                // no further word can name a command
	given          map[cli.Flag]string // the last value of each flag that takes one
	left           []string            // of the line, from the word on that is looked at
}

// arrange brings the flags of a command line, wherever they stand, in front of
// its arguments; nothing behind "--" is touched. Its error is a usage fault.
func arrange(app *cli.App, args []string) (arranged, error) {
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
			rest = nil
		case len(word) > 1 && word[0] == '-':
			var err error
			if rest, err = a.flags(word, rest); err != nil {
				return a.out, err
			}
		default:
			if err := a.word(word); err != nil {
				return a.out, err
			}
		}
	}
	a.out.args = append([]string{args[0]}, a.global...)
	for _, c := range a.out.path {
		a.out.args = append(a.out.args, c.Name)
	}
	a.out.args = append(a.out.args, a.local...)
	a.out.args = append(append(a.out.args, "--"), a.words...)
	return a.out, nil
}

// word takes a word that is no flag: the name of a command, or an argument.
func (a *arranger) word(word string) error {
	if word == "" {
		return a.emptyWord()
	}
	if _, err := core.ParseTaskID(word); err == nil && withTask[a.name()] != "" && len(a.words) == 0 {
		return usage("hb %s is not about one task", a.name()).WithHint("hb %s %s", withTask[a.name()], word)
	}
	if !a.commandsClosed {
		known := a.app.Commands
		if n := len(a.out.path); n > 0 {
			known = a.out.path[n-1].Subcommands
		}
		for _, c := range known {
			if c.HasName(word) || len(a.out.path) > 0 && slices.Contains(synonyms[word], c.Name) {
				a.out.path = append(a.out.path, c)
				return nil
			}
		}
		a.commandsClosed = true
		if n := len(a.out.path); n == 0 || len(known) > 0 && a.out.path[n-1].ArgsUsage == "" {
			return a.unknownCommand(word, known)
		}
	}
	a.words = append(a.words, word)
	return nil
}

// emptyWord refuses an argument that is empty, as "$NAME" is without a NAME: taken for
// none, hb lock would lock nothing, and hb drain would drain this machine.
func (a *arranger) emptyWord() *core.Fault {
	fault := usage("%s is given an empty word", strings.TrimSpace("hb "+a.name()))
	if a.name() == "set" && len(a.words) > 0 {
		return fault.WithHint("an empty value comes from standard input: hb set %s - </dev/null", a.words[0])
	}
	return fault.WithHint("leave it out, or give it a value")
}

// synonyms are the subcommands that also go by the names that other programs have for them.
var synonyms = map[string][]string{"ls": {"list"}, "rm": {"remove", "revoke"}}

// elsewhere is what does the work of commands that people look for, and that hb leaves to
// whatever runs the node.
var elsewhere = map[string]string{
	"start":   "systemctl start hb, or hb node, starts this machine's node; hb run and hb submit start tasks",
	"stop":    "systemctl stop hb, or ^C where hb node runs, stops this machine's node; hb task cancel ends a task",
	"restart": "systemctl restart hb restarts this machine's node; tasks go on meanwhile",
	"reload":  "systemctl reload hb, or SIGHUP to hb node, has it read hb.toml again",
	"remove":  "hb leave, on a running member, takes it out; hb forget NODE takes out one that is dead",
	"exec":    "hb run -- CMD runs a command on a member, hb run --all -- CMD on each",
	"kill":    "hb task cancel ID ends a task",
	"ps":      "hb tasks lists the tasks, hb members the machines",
	"jobs":    "hb tasks lists the tasks",
	"ssh":     "hb run --on NODE -- CMD runs a command on a member",

	"cancel":     "hb task cancel ID ends a task",
	"cron":       "hb schedule runs tasks at the times of a cron line",
	"nodes":      "hb members lists the machines",
	"undrain":    "hb resume NODE gives a drained member tasks again",
	"ping":       "hb probe NODE measures the link to a member",
	"cp":         "hb copy sends files to members",
	"kv":         "hb set, hb get and hb unset work with shared values",
	"ls":         "hb tasks lists the tasks, hb members the machines",
	"tasks stop": "hb task cancel ID ends a task",
	"tasks kill": "hb task cancel ID ends a task",
	"tasks rm":   "hb task cancel ID ends a task; its record expires by itself",
}

// withTask is what takes the ID of a task, by the command that people try with one.
var withTask = map[string]string{"log": "logs", "wait": "task wait", "status": "task show"}

// otherwise is what flags are called elsewhere that hb has by another name.
var otherwise = map[string]string{
	"node": "on", "host": "on", "chdir": "cwd", "workdir": "cwd", "label": "where", "tag": "where",
	"j": "parallel", "P": "parallel", "jobs": "parallel", "max-procs": "parallel", "halt": "max-failures", "arg-file": "each",
	"dependency": "after", "begin": "at", "time": "time-limit", "gres": "need", "gpus": "need", "mem": "need", "cpus": "need",
}

func (a *arranger) unknownCommand(word string, known []*cli.Command) error {
	var names []string
	for _, c := range known {
		if !c.Hidden {
			names = append(names, c.Names()...)
		}
	}
	full := strings.TrimSpace(a.name() + " " + word)
	fault := usage("unknown command %q", full)
	if hint := elsewhere[full]; hint != "" {
		return fault.WithHint("%s", hint)
	}
	if near := core.Nearest(word, names); near != "" {
		return fault.WithHint("did you mean hb %s?", strings.TrimSpace(a.name()+" "+near))
	}
	return fault.WithHint("%s lists the commands", strings.TrimSpace("hb help "+a.name()))
}

// name is the command so far, without "hb".
func (a *arranger) name() string {
	var words []string
	for _, c := range a.out.path {
		words = append(words, c.Name)
	}
	return strings.Join(words, " ")
}

// flags takes one word that begins with "-", which is one long flag or any
// number of short ones, and gives what is left of the line.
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
		// The rest of the word, if any, is the value.
		return a.flag("-"+name, name, strings.TrimPrefix(letters, "="), letters != "", rest)
	}
	return rest, nil
}

// flag takes one flag, with its value from the next word if it needs one.
func (a *arranger) flag(shown, name, value string, has bool, rest []string) ([]string, error) {
	switch name {
	case "h", "help":
		a.out.help, a.out.shortHelp = true, name == "h"
		return rest, nil
	case "version":
		a.out.version = true
		return rest, nil
	case "V": // as monitoring plugins have it
		if a.name() == "check" {
			a.out.version = true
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
			return nil, usage("%s needs a value", shown)
		}
		if rest[0] == "--" { // as of --after $ID -- CMD without an ID
			return nil, usage("%s is given no value in front of --", shown).WithHint("is a variable empty?")
		}
		value, rest = rest[0], rest[1:]
	}
	if value == "" {
		return nil, usage("%s is given an empty word", shown).WithHint("leave it out, or give it a value")
	}
	if n := f.Names(); a.name() == "check" && n[0] == "timeout" && strings.Trim(value, "0123456789") == "" {
		value += "s" // likewise
	}
	if err := checkValue(f, shown, value); err != nil {
		return nil, err
	}
	a.noteValue(f, shown, value)
	*into = append(*into, "--"+f.Names()[0]+"="+plainValue(f, value))
	return rest, nil
}

// noteValue warns if a flag that takes one value had another before.
func (a *arranger) noteValue(f cli.Flag, shown, value string) {
	if many, is := f.(cli.DocGenerationSliceFlag); is && many.IsSliceFlag() {
		return
	}
	if before, again := a.given[f]; again && plainValue(f, before) != plainValue(f, value) {
		a.out.warnings = append(a.out.warnings, fmt.Sprintf("%s is given twice: %s counts, and %s does not", shown, commandLine([]string{value}), commandLine([]string{before})))
	}
	a.given[f] = value
}

// find looks a flag up, first among those of the command.
func (a *arranger) find(name string) (f cli.Flag, global bool) {
	if n := len(a.out.path); n > 0 {
		for _, f := range a.out.path[n-1].Flags {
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

// passesOn reports whether the words behind "--" are somebody else's: of a command that
// hb starts, or of a line that a shell wants completed.
func (a *arranger) passesOn() bool {
	n := len(a.out.path)
	return n == 0 || takesCommand(a.out.path[n-1]) || a.out.path[n-1].Name == "completion"
}

// takesCommand says whether a command is given another behind "--".
func takesCommand(c *cli.Command) bool { return strings.Contains(c.UsageText, "-- CMD") }

// ownWords is how many arguments the command of a name has of its own, in front of "--".
func ownWords(c *cli.Command, name string) int {
	line, _, _ := strings.Cut(c.UsageText, " -- CMD")
	line = regexp.MustCompile(`\[.*?\]`).ReplaceAllString(line, "")
	return len(strings.Fields(line)) - len(strings.Fields(name))
}

// dashed is the line as it works: with "--" in front of the command that it gives hb.
func (a *arranger) dashed() string {
	words := append(slices.Clone(a.words), a.left...)
	own := min(ownWords(a.out.path[len(a.out.path)-1], "hb "+a.name()), len(words))
	line := append(append(append([]string{"hb"}, a.global...), strings.Fields(a.name())...), a.local...)
	return commandLine(append(line, words[:own]...)) + " -- " + commandLine(words[own:])
}

func (a *arranger) unknownFlag(shown string) *core.Fault {
	candidates := []string{"help"}
	lists := [][]cli.Flag{a.app.Flags}
	if n := len(a.out.path); n > 0 {
		lists = append(lists, a.out.path[n-1].Flags)
	}
	for _, list := range lists {
		for _, f := range list {
			candidates = append(candidates, f.Names()[0])
		}
	}
	fault := usage("unknown flag %s", shown)
	if a.name() == "schedule add" && shown == "--fetch" {
		return fault.WithHint("nobody waits for its tasks: with --send FILE they run in a directory of their own, and hb fetch SCHEDULE PATH copies from that of the last")
	}
	if n := len(a.out.path); n > 0 && takesCommand(a.out.path[n-1]) && len(a.words) > ownWords(a.out.path[n-1], "hb "+a.name()) {
		return fault.WithHint("a command and its own flags stand behind --: %s", a.dashed())
	}
	name := strings.TrimLeft(shown, "-") // the dashes would make everything look near
	if other := otherwise[name]; slices.Contains(candidates, other) {
		return fault.WithHint("did you mean --%s?", other)
	}
	if near := core.Nearest(name, candidates); near != "" && len(shown) > 2 {
		return fault.WithHint("did you mean --%s?", near)
	}
	if a.name() == "set" && len(a.words) == 1 {
		return fault.WithHint("a value that begins with a dash stands behind --: hb set %s -- VALUE", a.words[0])
	}
	return fault.WithHint("%s lists the flags", strings.TrimSpace("hb help "+a.name()))
}
