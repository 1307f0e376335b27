package render

import (
	"slices"
	"strings"

	"hb/core/items"
	"hb/core/text/shellwords"
)

// ShellHint suggests a shell if a command is a single word that only a shell would split, and
// env if it begins with a variable. Otherwise it returns "".
func ShellHint(argv []string) string {
	if IsShellLine(argv) {
		return "a line for a shell needs one: " + AsCommand(argv)
	}
	if len(argv) > 1 {
		if argv[0] == "-c" { // as with flock(1)
			return "a line for a shell needs one: sh " + shellwords.Join(argv...)
		}
		if isAssignment(argv[0]) && envCanRun(argv) {
			return "a variable needs env: " + shellwords.Join(append([]string{"env"}, argv...)...)
		}
	}
	return ""
}

// isAssignment reports whether a word has the form NAME=VALUE.
func isAssignment(word string) bool {
	name, _, found := strings.Cut(word, "=")
	return found && !strings.ContainsAny(name, "/ ")
}

// shellBuiltins are common commands that exist only inside a shell.
var shellBuiltins = []string{
	".", ":", "alias", "cd", "command", "eval", "exec", "exit", "export", "read", "set", "source", "trap", "type", "ulimit", "umask", "unset", "wait",
}

// envCanRun reports whether the assignments in argv are followed by a word that may name a program.
func envCanRun(argv []string) bool {
	for _, word := range argv {
		if !isAssignment(word) {
			return !slices.Contains(shellBuiltins, word)
		}
	}
	return false
}

// ListShellHint is ShellHint for the command of a list, which GNU parallel would give to a shell.
// The shell that it suggests gets each line as an argument, and not as code.
func ListShellHint(argv []string) string {
	appended := len(argv) == 2 && argv[1] == "{}" // hb adds that to a command without a place for the line
	if !IsShellLine(argv) && !(appended && IsShellLine(argv[:1])) {
		return ShellHint(argv)
	}
	code := strings.NewReplacer(`"{}"`, `"$1"`, `'{}'`, `"$1"`, "{}", `"$1"`).Replace(argv[0])
	if !items.Marked(argv[0]) {
		code += ` "$1"`
	}
	return "a line for a shell needs one: sh -c " + shellwords.Join(code, "sh", "{}")
}

// IsShellLine reports whether a command is a single word that only a shell would split.
func IsShellLine(argv []string) bool {
	return len(argv) == 1 && strings.ContainsAny(argv[0], " \t\n|&;<>")
}

// AsCommand returns what to type after -- to run words.
func AsCommand(words []string) string {
	if IsShellLine(words) {
		return "sh -c " + shellwords.Join(words...)
	}
	return shellwords.Join(words...)
}
