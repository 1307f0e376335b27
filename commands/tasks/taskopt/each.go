package taskopt

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"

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
			name := cmp.Or(i.Columns.FirstPlaceholder(word), "{}")
			name = strings.TrimRight(name, "./}") + "/}"
			return item, call.Usagef("--send %s: %s is outside of the current directory, so the command would not find it by that name", word, render.ValidUTF8([]byte(file))).
				WithHint("--send %s sends it without its directories; name it %s in the command, too", shellwords.Quote(word+":"+name), name)
		}
	}
	if slices.ContainsFunc(common, func(c bundle.Item) bool { return path.Clean(c.Name) == path.Clean(item.Name) }) {
		return item, call.Usagef("two files would get the same name, %s", item.Name)
	}
	return item, nil
}

// mayBeMarked reports whether a word may have a placeholder, as far as that is known before the lines
// and their header are read.
func (o *Options) mayBeMarked(word string) bool {
	if o.Colsep != "" {
		return strings.Contains(word, "{")
	}
	return o.Each != "" && items.Marked(word)
}

// addLines reads the lines of --each into job, with the files that each one sends.
func (o *Options) addLines(c *console.Console, job *client.Job) (err error) {
	if o.Colsep != "" {
		err = o.addColumns(c, job)
	} else {
		job.Lines, err = readLines(o.Reader, o.Each, o.Null)
	}
	if err != nil {
		return err
	}
	if job.Lines == nil {
		job.Lines = [][]byte{}
		if o.Colsep != "" {
			return nil // without lines, nothing tells which placeholders there are
		}
	}
	if !o.Null && o.Colsep == "" {
		warnOfReturns(c, job.Lines)
		warnOfBlanks(c, job.Lines)
	}
	warnOfParallelHabits(c, o.Command, job.Columns)
	for _, word := range o.Send {
		if o.mayBeMarked(word) && !job.Columns.Marked(word) {
			file, err := parseSend(word)
			if err != nil {
				return err
			}
			job.Send = append(job.Send, file)
		}
	}
	for _, word := range o.Send {
		if !job.Columns.Marked(word) {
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
