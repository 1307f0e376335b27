package commands

import (
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/items"
)

// This file warns of what people type out of habit, and hb would otherwise take
// in another sense without a word.

// warn prints a warning and a hint on stderr.
func (c *call) warn(message, hint string) { c.console().Warn(message, hint) }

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

// warnOfQuotes warns if the command of a flag was split at spaces, although it has quotes.
func (c *call) warnOfQuotes(flag string, words []string) {
	opens := func(word string) bool { return strings.IndexAny(word, `'"`) == 0 }
	if slices.ContainsFunc(words, opens) && strings.Join(words, " ") == strings.Join(strings.Fields(c.String(flag)), " ") {
		c.warn("--"+flag+" is split at spaces, and its quotes reach the program as they are", "put the command into a script, and name that")
	}
}

// isPipe reports whether r is a pipe.
func isPipe(r io.Reader) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}

// warnOfUnreadInput warns if data waits in a pipe on stdin that the task did not get.
func (c *call) warnOfUnreadInput(o *taskOptions) {
	in, ok := c.App.Reader.(*os.File)
	if !ok || o.Stdin || o.Each == "-" || o.Script == "-" || !isPipe(in) {
		return
	}
	if waiting, err := unix.IoctlGetInt(int(in.Fd()), unix.TIOCINQ); err == nil && waiting > 0 {
		c.warn("the task did not get the data on hb's standard input", "--stdin gives it to the task; </dev/null says that it is not meant for it")
	}
}

// warnOfUnrunnableHook warns if no member may run an --on-failure command now.
func (c *call) warnOfUnrunnableHook(cl *client.Client, command string) {
	if command == "" || c.quiet {
		return
	}
	ctx, cancel, err := c.answerContext()
	if err != nil {
		return // the request that follows reports it
	}
	defer cancel()
	list, err := cl.Defined(ctx)
	takesArgs := func(d api.Definition) bool { return d.Name == command && d.Args }
	switch {
	case err != nil:
	case list.Has(command) && !slices.ContainsFunc(list.Tasks, takesArgs):
		c.warn(fmt.Sprintf("no member may run --on-failure %s, so it would wait for ever: it gets three arguments", command),
			fmt.Sprintf("set args = true under [tasks.%s] in hb.toml", command))
	case !list.Has(command) && len(list.Free) == 0:
		c.warn(fmt.Sprintf("no member may run --on-failure %s, so it would wait for ever: none defines it, or runs any command", command),
			"define it under [tasks.NAME] in hb.toml, with args = true, or set allow_exec = true under [node]")
	}
}

// warnOfUnknownTags warns of each TAG!=VALUE that excludes nobody because no member has the tag.
func (c *call) warnOfUnknownTags(cl *client.Client, where []string) {
	if len(where) == 0 || c.quiet {
		return
	}
	for _, m := range regexp.MustCompile(`([^\s,=!]+)\s*!=\s*([^\s,]+)`).FindAllStringSubmatch(strings.Join(where, ","), -1) {
		tag, value := m[1], m[2]
		list, err := asked(c, cl.Members)
		if err != nil {
			return // the request that follows reports it
		}
		if slices.ContainsFunc(list.Members, func(m api.Member) bool { return m.Tags[tag] != "" }) {
			continue
		}
		hint := "hb members shows the tags"
		if hasMember(list, value) {
			hint = "--where compares tags, not names; on " + value + ", type " + render.CommandLine([]string{"hb", "tag", tag + "=" + value})
		}
		c.warn(fmt.Sprintf("--where %s excludes no member, because none has the tag %s", m[0], tag), hint)
	}
}

// hasMember reports whether word is the name or ID of a member.
func hasMember(list *api.Members, word string) bool {
	return slices.ContainsFunc(list.Members, func(m api.Member) bool { return m.Name == word || m.ID == word })
}

// warnOfDroppedOrder warns that a retry will not wait for the dependencies that the original
// task was waiting for when it was cancelled.
func (c *call) warnOfDroppedOrder(ctx context.Context, cl *client.Client, id string) {
	old, err := cl.Task(ctx, id)
	if err == nil && old.Status == api.Cancelled && len(old.After) > 0 && len(old.Attempts)+len(old.Elements) == 0 {
		c.warn("the new task starts at once: it does not wait for "+strings.Join(old.After, ", "), "to keep the order, use hb submit --after instead")
	}
}

// printFilled prints on stderr the command that each line would run.
func (c *call) printFilled(job *client.Job) {
	spec := &job.Spec
	for n := range job.Lines {
		if c.quiet {
			return
		}
		item, argv, args := job.Line(uint32(n+1)), slices.Clone(spec.Argv), slices.Clone(spec.Args)
		for _, words := range [][]string{argv, args} {
			for i := range words {
				words[i] = item.Fill(words[i])
			}
		}
		fmt.Fprintln(c.stderr, render.Safe(render.Command(spec.Name, argv, args)))
	}
}
