package cmdline

import (
	"os/exec"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// dashed returns the line with "--" in front of the argument that was read last. Flags that limit
// the machines move in front of the "--", together with all flags after them. If a wrong guess could
// run the command on too many machines, dashed returns a line with placeholders instead.
func (a *arranger) dashed() string {
	command, trailing := a.cutAtLimit(a.left)
	start := slices.Concat([]string{"hb"}, a.global, strings.Fields(a.name()))
	flags := slices.Concat(a.local, trailing)
	arguments := a.words[:len(a.words)-1]
	selected := slices.ContainsFunc(flags, selectsMachines)
	ambiguous := a.name() == "exec" && (ambiguousExec(command, selected) || slices.ContainsFunc(flags, namesScript))
	ambiguous = ambiguous || a.runsOnMany() && slices.ContainsFunc(command, mayExclude)
	if ambiguous || !a.onlyOwnFlags(trailing) {
		// Repeating only some of the flags would look complete, and could lose an exclusion.
		return shellwords.Join(slices.Concat(start, arguments)...) + " [FLAGS] --on NODE -- CMD..."
	}
	return shellwords.Join(slices.Concat(start, flags, arguments)...) + " -- " + render.AsCommand(command)
}

// cutAtLimit splits words in front of the first flag that limits the machines.
func (a *arranger) cutAtLimit(words []string) (before, rest []string) {
	i := slices.IndexFunc(words, a.limitsMachines)
	if i < 0 || slices.Contains(words[:i], "--") {
		return words, nil
	}
	return words[:i], words[i:]
}

// ambiguousExec reports whether an argument of command may have been meant for hb exec itself.
// That is true of exclusions, and of all long flags, which may be mistyped. If no flag has selected
// machines, it is also true of any word that could name a machine.
func ambiguousExec(command []string, selected bool) bool {
	if _, err := exec.LookPath(command[0]); err != nil && !selected {
		return true
	}
	return mayExclude(command[0]) || slices.ContainsFunc(command[1:], func(word string) bool {
		mayNameMachine := !strings.HasPrefix(word, "-") || strings.Contains(word, "=")
		return strings.HasPrefix(word, "--") || mayExclude(word) || mayNameMachine && !selected
	})
}

// mayExclude reports whether word looks like a selector that leaves machines out: !NODE or TAG!=VALUE.
func mayExclude(word string) bool {
	return strings.HasPrefix(word, "!") || strings.Contains(word, "!=")
}

// onlyOwnFlags reports whether words consists of hb's long flags and their values.
func (a *arranger) onlyOwnFlags(words []string) bool {
	needsValue := false
	for _, word := range words {
		if needsValue {
			needsValue = false
			continue
		}
		flag := a.longFlag(word)
		if flag == nil {
			return false
		}
		_, isBool := flag.(*cli.BoolFlag)
		needsValue = !isBool && !strings.Contains(word, "=")
	}
	return !needsValue
}

// longFlag returns the flag of hb that a word like --name or --name=value sets, or nil.
func (a *arranger) longFlag(word string) cli.Flag {
	name, long := strings.CutPrefix(word, "--")
	if !long {
		return nil
	}
	name, _, _ = strings.Cut(name, "=")
	flag, _ := a.find(name)
	return flag
}

// selectsMachines reports whether word is --on, --where or --pool.
func selectsMachines(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	return name == "--on" || name == "--where" || name == "--pool"
}

// namesScript reports whether word is --script. With that flag, the other words are not a command.
func namesScript(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	return name == "--script"
}

// limitsMachines reports whether word is a flag of hb that limits where a command runs. Other
// programs also have flags like --where and --dry-run, so those count only for a line that
// would otherwise run on many machines at once.
func (a *arranger) limitsMachines(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	switch name {
	case "--on":
		return a.longFlag(word) != nil
	case "--where", "--pool", "--parallel", "--dry-run":
		return a.runsOnMany()
	}
	return false
}

// runsOnMany reports whether the line is one of hb exec, or has --all or a list for --on so far.
func (a *arranger) runsOnMany() bool {
	for i, word := range a.local {
		namesMachines := strings.HasPrefix(word, "--on=") || i > 0 && a.local[i-1] == "--on"
		if word == "--all" || namesMachines && hostlist.IsList(word) {
			return true
		}
	}
	return a.name() == "exec"
}
