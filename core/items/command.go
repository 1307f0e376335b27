package items

import (
	"path"
	"slices"
	"strings"
)

// ShellCommand rewrites a command so that the scripts of sh -c in it get the item as data. Each
// script keeps its $0 and its positional parameters. A script that is only {} stays as it is,
// because its lines are meant to be commands.
func ShellCommand(argv []string) []string { return (*Columns)(nil).ShellCommand(argv) }

// ShellCommand is like the function of that name, for items with these columns.
func (c *Columns) ShellCommand(argv []string) []string {
	shell, script := FindScript(argv)
	if script < 0 {
		return argv
	}
	code := argv[script]
	args := c.ShellCommand(argv[script+1:]) // the script may run its arguments
	if !c.Marked(code) || strings.TrimSpace(code) == "{}" {
		return slices.Concat(argv[:script+1], args)
	}
	code, marks := c.shellVariables(code)
	endsFind := len(args) > 0 && args[0] == ";" && slices.Contains(argv[:shell], "-exec")
	if len(args) == 0 || endsFind {
		args = slices.Concat(argv[shell:shell+1], args) // what $0 is without arguments
	}
	return slices.Concat(argv[:script], []string{code, args[0]}, marks, args[1:])
}

// FindScript returns the indexes of the first shell in a command that is run with -c, and of its
// script. The shell may follow a program like env or sudo. Both are -1 if there is none.
func FindScript(argv []string) (shell, script int) {
	for i, word := range argv {
		name := path.Base(word)
		if takesText(word) || i == 0 && takesText(name) {
			break
		}
		if !isShell(name) {
			continue
		}
		if n := scriptIndex(name, argv[i+1:]); n >= 0 {
			return i, i + 1 + n
		}
	}
	return -1, -1
}

// isShell reports whether a program has the syntax of the POSIX shell.
func isShell(name string) bool {
	return slices.Contains([]string{"sh", "ash", "bash", "dash", "ksh", "ksh93", "mksh", "posh", "rbash", "yash", "zsh"}, name)
}

// takesText reports whether the named program is known to treat its arguments as text, so that "sh -c"
// among them starts no shell with that script. For example, grep searches for them, and ssh joins
// them.
func takesText(name string) bool {
	return slices.Contains([]string{"echo", "printf", "grep", "egrep", "fgrep", "zgrep", "pgrep", "rg", "ssh", "parallel"}, name)
}

// scriptIndex returns the index of the script among the arguments of a shell, or -1. The script
// is the first word behind the options, if one of those is c.
func scriptIndex(shell string, args []string) int {
	hasScript := false
	n := 0
	for n < len(args) && strings.IndexAny(args[n], "-+") == 0 {
		option := args[n]
		n++
		if option == "-" || option == "--" {
			break
		}
		letters, values := readOption(shell, option)
		hasScript = hasScript || strings.Contains(letters, "c")
		n += values
	}
	if !hasScript || n >= len(args) {
		return -1
	}
	return n
}

// readOption returns the letters of a shell's option, and how many of the next words are its values.
func readOption(shell, option string) (letters string, values int) {
	letters = option[1:]
	switch {
	case slices.Contains([]string{"--rcfile", "--init-file", "--emulate"}, option):
		return "", 1
	case strings.HasPrefix(option, "--"):
		return "", 0
	case shell == "zsh" || strings.Contains(shell, "ksh"): // these also take -oNAME
		before, name, found := strings.Cut(letters, "o")
		if found && name == "" {
			return before, 1
		}
		return before, 0
	}
	return letters, strings.Count(letters, "o") + strings.Count(letters, "O")
}
