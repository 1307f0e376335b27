package taskopt

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"hb/commands/console"
	"hb/core/items"
)

// shellCode returns the index of the word that a shell runs as code, as in
// sh -c CODE, or -1.
func shellCode(argv []string) int {
	for i, word := range argv {
		if !slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh"}, path.Base(word)) {
			continue
		}
		for j := i + 1; j+1 < len(argv); j++ {
			if option := argv[j]; strings.HasPrefix(option, "-") && !strings.HasPrefix(option, "--") && strings.Contains(option, "c") {
				return j + 1
			}
		}
	}
	return -1
}

// warnOfParallelHabits warns of words that mean something else to GNU parallel.
// It is called before hb adds {} to a command that has no place for the line.
func warnOfParallelHabits(c *console.Console, words []string) {
	// Not ${1}, and not a repetition in a regular expression, as in a{2} or [0-9]{3}.
	foreign := regexp.MustCompile(`(?:^|[\s'"=/:])(\{(?:[0-9]+(?:\.|/|//|/\.)?|%|=.*=)\})`)
	for _, word := range words {
		if m := foreign.FindStringSubmatch(word); m != nil {
			c.Warn(m[1]+" stays as it is", "hb fills in only {}, {.}, {/}, {//}, {/.} and {#}")
			break
		}
	}
	code := shellCode(words)
	switch {
	case code < 0:
	case items.Marked(strings.ReplaceAll(words[code], "{#}", "")):
		c.Warn("the shell reads each line as code: a space, a quote or a ; in a line changes the command", `pass the line as an argument: sh -c 'COMMAND "$1"' sh {}`)
	case code == len(words)-1 && !slices.ContainsFunc(words, items.Marked) && regexp.MustCompile(`\$\{?[1@*]`).MatchString(words[code]):
		c.Warn("the shell gets the line as $0, and $1 is empty", "give the shell a name first: sh -c 'COMMAND' sh {}")
	}
}
