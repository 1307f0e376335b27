package taskopt

import (
	"path"
	"path/filepath"
	"slices"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/core/bundle"
	"hb/core/client"
	"hb/core/items"
	"hb/core/text/shellwords"
)

// lineFile returns the file that a --send with placeholders names for one line. The file keeps its
// relative path, because the command refers to it by that path.
func lineFile(i items.Item, word string, common []bundle.Item) (bundle.Item, error) {
	file := i.Fill(word)
	item, err := parseSend(file)
	if err != nil {
		return item, err
	}
	if item.Path == file { // no other name was given
		if item.Name = path.Clean(file); !filepath.IsLocal(file) {
			return item, call.Usagef("--send %s: %s is outside of the current directory, so the command would not find it by that name", word, render.ValidUTF8([]byte(file))).
				WithHint("--send %s sends it without its directories; name it {/} in the command, too", shellwords.Quote(word+":{/}"))
		}
	}
	if slices.ContainsFunc(common, func(c bundle.Item) bool { return path.Clean(c.Name) == path.Clean(item.Name) }) {
		return item, call.Usagef("two files would get the same name, %s", item.Name)
	}
	return item, nil
}

// addLines reads the lines of --each into job, with the files that each one sends.
func (o *Options) addLines(c *console.Console, job *client.Job) (err error) {
	if job.Lines, err = readLines(o.Reader, o.Each, o.Null); err != nil {
		return err
	}
	if job.Lines == nil {
		job.Lines = [][]byte{}
	}
	if !o.Null {
		warnOfReturns(c, job.Lines)
		warnOfBlanks(c, job.Lines)
	}
	warnOfParallelHabits(c, o.Command)
	for _, word := range o.Send {
		if !items.Marked(word) {
			continue
		}
		if job.LineFiles == nil {
			job.LineFiles = make([][]client.File, len(job.Lines))
		}
		for n := range job.Lines {
			file, err := lineFile(job.Line(uint32(n+1)), word, job.Send)
			if err != nil {
				return err
			}
			job.LineFiles[n] = append(job.LineFiles[n], file)
		}
	}
	return nil
}
