package taskopt

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"hb/commands/console"
	"hb/core/items"
	"hb/core/text/hostlist"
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

// warnOfPlaceholders warns of placeholders that hb leaves as they are, so that all elements
// would use the same name.
func (o *Options) warnOfPlaceholders(c *console.Console) {
	if o.Each == "" && o.Array == "" && !o.All && !hostlist.IsList(o.On) {
		return
	}
	warn := func(where, pattern, hint string, words ...string) {
		if m := regexp.MustCompile(pattern).FindStringSubmatch(strings.Join(words, "\n")); m != nil {
			c.Warn(m[1]+" in "+where+" stays as it is", hint)
		}
	}
	const marks = `(?:^|[^$])(\{(?:#|\.|/|//|/\.)?\})`
	variable := "$HB_NODE"
	if o.Each != "" {
		variable = "$HB_ARRAY_ITEM"
	} else if o.Array != "" {
		variable = "$HB_ARRAY_INDEX"
	}
	warn("--env", marks, `set it in a shell: -- sh -c 'NAME="`+variable+`" COMMAND'`, o.Env...)
	warn("--cwd", marks, `change it in a shell: -- sh -c 'cd "`+variable+`" && COMMAND'`, o.Cwd)
	warn("--name, --key, --exclusive or --at-most", marks, "all elements share these; submit a task for each value", append([]string{o.Label, o.Key, o.Exclusive}, o.AtMost...)...)
	inShell := `a shell has ` + variable + `: -- sh -c 'COMMAND "` + variable + `"'`
	hasOwnMarks := regexp.MustCompile(`\b(find|xargs|parallel|fd)\s`).MatchString(strings.Join(o.Command, " "))
	switch {
	case o.Each != "" || hasOwnMarks:
	case o.Array != "":
		warn("the command", marks, "only --each fills it in, but "+inShell, o.Command...)
	default: // on all members, a {} that is no part of a path is probably JSON
		warn("the command", `[-_./](\{#?\})`, "only --each fills it in, but "+inShell, o.Command...)
	}
	if o.Array != "" {
		warn("the command", `[-_./](%[aAj])(?:[-_./\n]|$)`, inShell, o.Command...)
	}
	if shellCode(o.Command) < 0 {
		warn("the command", `(\$\{?HB_(?:ARRAY_\w+|NODE)\}?)`, "only "+inShell, o.Command...)
	}
}
