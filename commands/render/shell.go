package render

import (
	"strings"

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
		if name, _, assigns := strings.Cut(argv[0], "="); assigns && !strings.ContainsAny(name, "/ ") {
			return "a variable needs env: " + shellwords.Join(append([]string{"env"}, argv...)...)
		}
	}
	return ""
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
