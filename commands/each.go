package commands

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/client"
	"hb/core/items"
)

// eachFlags are those of commands that make a task of many lines.
func eachFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "each", Usage: "run it once for each line of `FILE` (-: stdin), with the line in place of {}"},
		&cli.BoolFlag{Name: "null", Aliases: []string{"0"}, Usage: "with --each: lines end with a zero byte, as find -print0 writes them"},
		&cli.BoolFlag{Name: "keep-order", Aliases: []string{"k"}, Usage: "with --each: print output in the order of the lines"},
	}
}

// eachLine is what --each asks for.
type eachLine struct {
	lines [][]byte
	files [][]bundle.Item // what --send names of each; nil: of none
}

// newEachLine reads --each, and makes the task one of as many elements; nil: there is none.
func newEachLine(c *call, spec *api.Spec, common []bundle.Item) (*eachLine, error) {
	if !c.IsSet("each") {
		return nil, nil
	}
	lines, err := readLines(c.App.Reader, c.String("each"), c.Bool("null"))
	if err != nil {
		return nil, err
	}
	if !c.Bool("null") && !c.quiet {
		c.tellReturns(lines)
	}
	c.warnOfParallelHabits(spec)
	e := &eachLine{lines: lines}
	for _, word := range c.StringSlice("send") {
		if !items.Marked(word) {
			continue
		}
		if e.files == nil {
			e.files = make([][]bundle.Item, len(lines))
		}
		for n := range lines {
			file, err := sentWith(e.item(uint32(n+1)), word, common)
			if err != nil {
				return nil, err
			}
			e.files[n] = append(e.files[n], file)
		}
	}
	if err := e.checkFetches(c); err != nil {
		return nil, err
	}
	spec.Array = uint32(min(len(lines), 1)) // load says how many: so many go with their lines only
	// A command without a place for the line gets it behind its last word, as with xargs. A
	// task by name may take no arguments: it finds the line in its environment.
	if !slices.ContainsFunc(slices.Concat(spec.Argv, spec.Args), items.Marked) && len(spec.Argv) > 0 {
		spec.Argv = append(spec.Argv, "{}")
	}
	return e, nil
}

// count is how many there are.
func (e *eachLine) count() int {
	if e == nil {
		return 0
	}
	return len(e.lines)
}

// item is what an element is for, by its number from 1.
func (e *eachLine) item(n uint32) items.Item {
	if n == 0 || int(n) > e.count() {
		return items.Item{N: n}
	}
	return items.Item{N: n, Line: e.lines[n-1]}
}

// load has the node keep the lines, and the files of each behind those for all.
func (e *eachLine) load(ctx context.Context, c *call, cl *client.Client, spec *api.Spec, common []bundle.Item) error {
	var list items.List
	var err error
	if e.files != nil {
		if spec.Files, err = e.keepFiles(ctx, c, cl, common, &list); err != nil {
			return err
		}
	} else {
		if spec.Files != nil {
			list.Common = uint64(spec.Files.Size)
		}
		for n := range e.lines {
			list.Add(e.item(uint32(n + 1)))
		}
	}
	packed := list.Bytes()
	if len(packed) > items.MaxBytes {
		return core.Faultf(core.CodeBadInput, "the lines have %d MiB: at most %d are allowed", len(packed)>>20, items.MaxBytes>>20)
	}
	spec.Array = uint32(len(e.lines))
	spec.Items, err = cl.Keep(ctx, int64(len(packed)), func(w io.Writer) error {
		_, err := w.Write(packed)
		return err
	})
	return err
}

// keepFiles sends the files of all lines as one blob: what is for all, and then a bundle for
// each line. The list says where those are, so that a member gets no others.
func (e *eachLine) keepFiles(ctx context.Context, c *call, cl *client.Client, common []bundle.Item, list *items.List) (*api.Blob, error) {
	var size int64
	if len(common) > 0 {
		all, err := bundle.Size(common)
		if err != nil {
			return nil, err
		}
		size, list.Common = all, uint64(all-bundle.End)
	}
	for n, files := range e.files {
		i := e.item(uint32(n + 1))
		length, err := bundle.Size(files)
		if err != nil {
			return nil, err
		}
		i.From, i.Size = uint64(size), uint64(length)
		list.Add(i)
		size += length
	}
	return keep(ctx, c, cl, size, func(w io.Writer) error {
		if len(common) > 0 {
			if err := bundle.Pack(w, common); err != nil {
				return err
			}
		}
		for _, files := range e.files {
			if err := bundle.Pack(w, files); err != nil {
				return err
			}
		}
		return nil
	})
}

// sentWith is what --send names of one line. It arrives by the name that the line says, since
// the command finds it by that.
func sentWith(i items.Item, word string, common []bundle.Item) (bundle.Item, error) {
	file := i.Fill(word)
	item, err := parseSend(file)
	if err != nil {
		return item, err
	}
	if item.Path == file { // no other name was given
		if item.Name = path.Clean(file); !filepath.IsLocal(file) {
			return item, usage("--send %s: %s is outside of the current directory, so the command would not find it by that name", word, shownLine([]byte(file))).
				WithHint("--send '%s:{/}' sends it without its directories; name it {/} in the command, too", word)
		}
	}
	if slices.ContainsFunc(common, func(c bundle.Item) bool { return path.Clean(c.Name) == path.Clean(item.Name) }) {
		return item, usage("two files would get the same name, %s", item.Name)
	}
	return item, nil
}

// fetches are the --fetch of one line. Without a place for the line in it, what it names
// gets into a directory for each.
func (e *eachLine) fetches(c *call, i items.Item) (all []fetched, err error) {
	for _, word := range c.StringSlice("fetch") {
		from, as, _ := strings.Cut(word, ":") // a colon of the line's own is a part of its name
		from = i.Fill(from)
		to, err := placeOf(from, i.Fill(as), false)
		switch {
		case err != nil && items.Marked(word):
			return nil, usage("line %d: %v", i.N, err).WithHint("{/} is the line without its directories")
		case err != nil:
			return nil, err
		case !items.Marked(word):
			to.dir = filepath.Join(fmt.Sprint(i.N), to.dir)
		}
		all = append(all, fetched{from, to})
	}
	return all, nil
}

// checkFetches looks at them before any line runs: none may be of a bad path, nor two of lines
// that differ arrive in one place, where the later would replace the earlier.
func (e *eachLine) checkFetches(c *call) error {
	first := map[string]items.Item{}
	for n := range e.lines {
		i := e.item(uint32(n + 1))
		all, err := e.fetches(c, i)
		if err != nil {
			return err
		}
		for _, f := range all {
			at := filepath.Join(f.to.dir, f.to.name)
			other, taken := first[at]
			switch {
			case f.to.out || f.to.name == "":
			case !taken:
				first[at] = i
			case !bytes.Equal(other.Line, i.Line):
				return usage("lines %d and %d would both copy to %s", other.N, i.N, at).
					WithHint("--fetch PATH:TO names the copy: TO may have {#}, the number of the line")
			}
		}
	}
	return nil
}

// fetched is a path in a task's directory, and where it arrives.
type fetched struct {
	from string
	to   place
}

// noLines says that there is nothing to run, which is no fault: ls may find nothing.
func noLines(c *call) error {
	if !c.quiet {
		fmt.Fprintf(c.stderr, "hb: the input has no lines, so there is nothing to run\n")
	}
	return nil
}

// eachConflict refuses flags that make no sense beside --each.
func eachConflict(c *call) error {
	stdin := c.String("each") == "-"
	switch {
	case !c.IsSet("each") && (c.Bool("null") || c.Bool("keep-order")):
		return usage("--null and --keep-order are for --each")
	case !c.IsSet("each"):
		return nil
	case c.Bool("all") || c.IsSet("array"):
		return usage("--each, --all and --array exclude each other")
	case stdin && (c.Bool("stdin") || c.String("script") == "-"):
		return usage("--each - reads the standard input, which --stdin and --script - would also read").WithHint("write the lines to a file, and give its name to --each")
	case c.Bool("fold"):
		return usage("--fold is for --all and --array")
	}
	return nil
}

// asInGit sends files as every checkout has them, so that the same ones are the same schedule.
func (g *cargo) asInGit() {
	all := [][]bundle.Item{g.items}
	if g.each != nil {
		all = append(all, g.each.files...)
	}
	for _, files := range all {
		for i := range files {
			files[i].Checkout = true
		}
	}
}

// label is how a line is called in what is said of it.
func (e *eachLine) label(n uint32) string {
	if line := bytes.TrimSpace(e.item(n).Line); len(line) > 0 {
		return shownLine(line[:min(len(line), 200)])
	}
	return fmt.Sprint(n)
}
