// Package shellwords quotes words for a shell, and recognizes shell syntax in the command lines
// that hb splits at spaces.
package shellwords

import (
	"regexp"
	"slices"
	"strings"
)

// NeedsShell reports whether one of the words is a shell operator.
func NeedsShell(words []string) bool {
	operators := []string{"|", "||", "&", "&&", ";", "<", ">", ">>", "2>", "2>>", "2>&1", ">&2"}
	return slices.ContainsFunc(words, func(w string) bool { return slices.Contains(operators, w) }) || len(words) > 1 && words[0] == "!"
}

// CheckArgv returns the command that runs a check: a shell if the line needs one, and otherwise
// the line's words.
func CheckArgv(line string) []string {
	if words := strings.Fields(line); !NeedsShell(words) {
		return words
	}
	return []string{"/bin/sh", "-c", line}
}

// CheckLine returns the line of a check whose command is argv. It is the inverse of CheckArgv.
func CheckLine(argv []string) string {
	if len(argv) == 3 && argv[0] == "/bin/sh" && argv[1] == "-c" {
		return argv[2]
	}
	return strings.Join(argv, " ")
}

// Syntax returns the first word that looks as if it was written for a shell, or "". It ignores
// what is common in URLs and regular expressions: ?, a single inner &, a final $, brackets, and
// a * outside a path.
func Syntax(words []string) string {
	if len(words) == 0 {
		return ""
	}
	syntax := regexp.MustCompile("[|;<>`]" + `|&&|&$|\$[A-Za-z_{(]|(^|=|^-\w)['"]|^~/|^\.{0,2}/.*\*`)
	if i := slices.IndexFunc(words, syntax.MatchString); i >= 0 {
		return words[i]
	}
	return ""
}
