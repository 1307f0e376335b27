package taskopt

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core/api"
	"hb/core/items"
	"hb/core/text/hostlist"
)

// warnOfParallelHabits warns of words that mean something else to GNU parallel.
// It is called before hb adds {} to a command that has no place for the line.
func warnOfParallelHabits(c *console.Console, words []string, columns *items.Columns) {
	// Not ${1}, and not a repetition in a regular expression, as in a{2} or [0-9]{3}.
	foreign := regexp.MustCompile(`(?:^|[\s'"=/:])(\{(?:(-?[0-9]+)(?:\.|/|//|/\.)?|%|=.*=)\})`)
	for _, m := range foreign.FindAllStringSubmatch(strings.Join(words, "\n"), -1) {
		if columns.Marked(m[1]) {
			continue
		}
		hint := "hb fills in only {}, {.}, {/}, {//}, {/.} and {#}"
		if columns != nil {
			hint += ", and the columns from {1} on"
		} else if m[2] != "" {
			hint = "--colsep splits each line into {1}, {2} and so on; without it, " + hint
		}
		c.Warn(m[1]+" stays as it is", hint)
		break
	}
	isWholeLine := func(word string) bool { return slices.Contains([]string{"{}", "{.}", "{/}", "{//}", "{/.}"}, word) }
	if i := slices.IndexFunc(words, isWholeLine); i >= 0 && columns != nil {
		c.Warn(words[i]+" is one word for the whole line, with its separators", "for a word for each column, as in GNU parallel, write {1} {2} and so on")
	}
	_, script := items.FindScript(words)
	lineIsName := script == len(words)-1 && !slices.ContainsFunc(words, columns.Marked)
	if script >= 0 && lineIsName && regexp.MustCompile(`\$\{?[1@*]`).MatchString(words[script]) {
		if columns != nil {
			c.Warn("the shell gets the first column as $0, and the second as $1", "write {1} and {2} in the script, or give the shell a name first: sh -c 'COMMAND' sh")
		} else {
			c.Warn("the shell gets the line as $0, and $1 is empty", "write {} in the script, or give the shell a name first: sh -c 'COMMAND' sh {}")
		}
	}
}

// checkPlaceholders refuses placeholders that hb would leave as they are, so that all elements would
// use the same name. A {} alone may be JSON or belong to the command, and gets only a warning.
// It looks at the variables and the directory of spec, and at command.
func (o *Options) checkPlaceholders(spec *api.Spec, command []string) error {
	if o.Each == "" && o.Array == "" {
		return nil
	}
	variable := "$HB_ARRAY_INDEX"
	const unmistakable = `(?:^|[^$])(\{(?:#|\.|/|//|/\.)\})`
	const partOfPath = `|[-_./](\{\})|(\{\})[-_./]`
	inSettings := unmistakable
	if o.Each != "" {
		variable = "$HB_ARRAY_ITEM"
		inSettings += partOfPath
	}
	if mark := findMark(inSettings, spec.Env...); mark != "" {
		return call.Usagef("hb does not fill in %s in --env", mark).WithHint(`set it in a shell: -- sh -c 'NAME="%s" COMMAND'`, variable)
	}
	if mark := findMark(inSettings, spec.Cwd); mark != "" {
		return call.Usagef("hb does not fill in %s in --cwd", mark).WithHint(`change it in a shell: -- sh -c 'cd "%s" && COMMAND'`, variable)
	}
	if o.Each != "" || regexp.MustCompile(`\b(parallel|fd|fdfind|hb)\s`).MatchString(strings.Join(command, " ")) {
		return nil // those programs have the same placeholders
	}
	if mark := findMark(unmistakable, command...); mark != "" {
		return call.Usagef("--array does not fill in %s, so all elements would run the same command", mark).
			WithHint(`a shell has the number: -- sh -c 'COMMAND "%s"'; --each fills in placeholders: seq N | hb run --each - -- COMMAND`, variable)
	}
	return nil
}

// checkFetchMarks refuses placeholders in the paths of --fetch under --array. hb would run all elements,
// and then look for a file with the braces in its name.
func (o *Options) checkFetchMarks() error {
	if o.Array == "" {
		return nil
	}
	if mark := findMark(`(\{(?:#|\.|/|//|/\.)?\})`, o.Fetch...); mark != "" {
		return call.Usagef("--array does not fill in %s in --fetch", mark).
			WithHint("each element's files arrive in a directory with its number, so give a plain path or a pattern like 'out_*'; --each fills in placeholders: seq N | hb run --each - -- COMMAND")
	}
	return nil
}

// findMark matches pattern against words, and returns the first submatch that is not empty, or "".
func findMark(pattern string, words ...string) string {
	m := regexp.MustCompile(pattern).FindStringSubmatch(strings.Join(words, "\n"))
	if m == nil {
		return ""
	}
	return cmp.Or(m[1:]...)
}

// warnOfPlaceholders warns of words that may be meant as placeholders, and that hb leaves as they are.
func (o *Options) warnOfPlaceholders(c *console.Console) {
	if o.Each == "" && o.Array == "" && !o.All && !hostlist.IsList(o.On) {
		return
	}
	warn := func(where, pattern, hint string, words ...string) {
		if mark := findMark(pattern, words...); mark != "" {
			c.Warn(mark+" in "+where+" stays as it is", hint)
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
	if _, script := items.FindScript(o.Command); script < 0 {
		warn("the command", `(\$\{?HB_(?:ARRAY_\w+|NODE)\}?)`, "only "+inShell, o.Command...)
	}
}
