package render

import "strings"

// ShellHint suggests a shell if a command is a single word that only a shell would split, and
// env if it begins with a variable. Otherwise it returns "".
func ShellHint(argv []string) string {
	if IsShellLine(argv) {
		return "a line for a shell needs one: " + AsCommand(argv)
	}
	if len(argv) > 1 {
		if argv[0] == "-c" { // as with flock(1)
			return "a line for a shell needs one: sh " + CommandLine(argv)
		}
		if name, _, assigns := strings.Cut(argv[0], "="); assigns && !strings.ContainsAny(name, "/ ") {
			return "a variable needs env: " + CommandLine(append([]string{"env"}, argv...))
		}
	}
	return ""
}

// IsShellLine reports whether a command is a single word that only a shell would split.
func IsShellLine(argv []string) bool {
	return len(argv) == 1 && strings.ContainsAny(argv[0], " \t|&;<>")
}

// AsCommand returns what to type after -- to run words.
func AsCommand(words []string) string {
	if IsShellLine(words) {
		return "sh -c " + CommandLine(words)
	}
	return CommandLine(words)
}

// ShellWord quotes a word for a shell, where it needs it.
func ShellWord(s string) string { return CommandLine([]string{s}) }
