package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/hostlist"
	"hb/core/ledger"
)

// elementsAtOnce is of how many elements the output is read at the same time.
const elementsAtOnce = 32

// elements is the output of a task with elements on its way to the user.
type elements struct {
	c      *call
	task   *api.Task // nil: each is a task by itself
	mutex  sync.Mutex
	all    []*element
	pieces bool // programs get each piece as it comes, not a document
	failed error
	short  bool // some of the output was missing
	left   int  // processes that they had left running, and that ended with them
}

// element is one of them.
type element struct {
	*api.Element
	id, label string
	rest      [2][]byte       // of a line that has not ended, by stream
	kept      [2]bytes.Buffer // what was printed, for --fold and for a document
	cut       bool            // and that is not all
	end       string          // how it ended, for --fold
}

// newElements are those of a task.
func newElements(c *call, task *api.Task) *elements {
	o := &elements{c: c, task: task}
	for i := range task.Elements {
		e := &task.Elements[i]
		o.all = append(o.all, &element{Element: e, id: fmt.Sprintf("%s.%d", task.ID, e.N), label: labelOf(task, e)})
	}
	return o
}

// awaitElements prints what the elements of a task print, each line with the
// name of its node (or the number of its element) in front, and gives the worst
// exit code as an error.
func awaitElements(ctx context.Context, c *call, cl *client.Client, id string) error {
	defer c.sayWhyQueued(ctx, cl, id)()
	task, err := onceBegun(ctx, cl, id)
	if err != nil {
		return waitFault(ctx, id, err)
	}
	out := newElements(c, task)
	if !c.quiet {
		out.read(ctx, cl, out.run)
		err = errors.Join(out.failed, out.printFolded())
	}
	if err == nil {
		task, err = cl.WaitTaken(ctx, id)
	}
	if err != nil {
		return waitFault(ctx, id, err)
	}
	if c.isJSON() {
		if err := render.JSON(c.stdout, out.document(task)); err != nil {
			return err
		}
	}
	tellMissing(c, task)
	tellLeft(c, out.left)
	return verdictOn(task, !out.short || c.isJSON())
}

// mostKept is how much a document has of each stream of an element.
const mostKept = 1 << 20

// printedElement is an element as a document shows it, with what it has printed: the
// beginning, where that is too long.
type printedElement struct {
	api.Element
	Stdout    string `json:"stdout"`
	Stderr    string `json:"stderr"`
	Truncated bool   `json:"truncated"`
}

// document is a task that has ended, with what its elements have printed.
func (o *elements) document(task *api.Task) any {
	doc := struct {
		*api.Task
		Elements []printedElement `json:"elements"`
	}{Task: task}
	for i, e := range task.Elements {
		p := printedElement{Element: e}
		if i < len(o.all) {
			p.Stdout, p.Stderr, p.Truncated = text(&o.all[i].kept[0]), text(&o.all[i].kept[1]), o.all[i].cut
		}
		doc.Elements = append(doc.Elements, p)
	}
	return doc
}

// text is what was printed, as JSON can have it.
func text(printed *bytes.Buffer) string { return strings.ToValidUTF8(printed.String(), "\uFFFD") }

// tellMissing names the members that a task for all could not reach; with --fold, and of many
// on a terminal, those together that are missing for one reason.
func tellMissing(c *call, task *api.Task) {
	if c.quiet {
		return
	}
	if !c.Bool("fold") && (c.width() == 0 || len(task.Missing) <= hostlist.MostNames) {
		for _, m := range task.Missing {
			fmt.Fprintf(c.stderr, "not reached: %s (%s)\n", render.Safe(m.Node), m.Why+downFor(task, m.Node))
		}
		return
	}
	reasons := map[string]string{}
	for _, m := range task.Missing {
		reasons[m.Node] = m.Why
	}
	for _, g := range foldTexts(reasons, c.width()) {
		fmt.Fprintf(c.stderr, "not reached: %s (%s)\n", render.Safe(g.head), g.text+downFor(task, g.labels...))
	}
}

// downFor says for how long members have been down that a task did not reach: from the
// shortest to the longest time; empty where that is not known.
func downFor(task *api.Task, nodes ...string) string {
	var times []time.Duration
	for _, m := range task.Missing {
		if m.Since != nil && m.Why == ledger.Down && slices.Contains(nodes, m.Node) {
			times = append(times, time.Since(*m.Since))
		}
	}
	if len(times) == 0 {
		return ""
	}
	least, most := render.Duration(slices.Min(times)), render.Duration(slices.Max(times))
	if least == most {
		return " " + least
	}
	return " " + least + " to " + most
}

// read has the output of all elements read.
func (o *elements) read(ctx context.Context, cl *client.Client, one func(context.Context, *client.Client, *element)) {
	slots := make(chan struct{}, elementsAtOnce)
	var all sync.WaitGroup
	for _, e := range o.all {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			one(ctx, cl, e)
		})
	}
	all.Wait()
}

// labelOf is what stands before the lines of an element.
func labelOf(task *api.Task, e *api.Element) string {
	if task.All && e.Node != nil {
		return *e.Node
	}
	return strconv.Itoa(int(e.N))
}

// run prints what an element prints, until it ends, and how it ended.
func (o *elements) run(ctx context.Context, cl *client.Client, e *element) {
	task := o.output(ctx, cl, e, true)
	o.mutex.Lock()
	defer o.mutex.Unlock()
	switch {
	case task == nil || o.c.isJSON():
	case task.Result != nil && task.Result.Error != nil:
		o.tell(e, "cannot run: "+*task.Result.Error)
	case task.Exit == nil || *task.Exit != 0:
		o.tell(e, task.Status+exitWords(task))
	}
}

// output prints what an element prints; nil: that did not work.
func (o *elements) output(ctx context.Context, cl *client.Client, e *element, follow bool) *api.Task {
	from := outputReader{c: o.c, label: e.label, taken: true, print: func(piece *api.Output) error { return o.take(e, piece) }}
	task, whole, err := from.run(ctx, cl, e.id, follow)
	o.mutex.Lock()
	defer o.mutex.Unlock()
	for stream, line := range e.rest {
		if len(line) > 0 {
			err = errors.Join(err, o.write(e, stream, append(line, '\n')))
		}
	}
	if o.failed = errors.Join(o.failed, err); err != nil {
		return nil
	}
	e.cut, o.short = e.cut || !whole, o.short || !whole
	o.left += leftBy(task)
	return task
}

// take prints the lines that a piece of output ends, and keeps the last one until it is
// whole.
func (o *elements) take(e *element, piece *api.Output) error {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	stream, data := 0, piece.Data
	if piece.Stream == "stderr" {
		stream = 1
	}
	switch {
	case o.c.isJSON() && o.pieces:
		return render.JSON(o.c.stdout, elementPiece{e.N, e.Node, piece})
	case o.c.isJSON():
		return o.write(e, stream, data)
	}
	end := bytes.LastIndexByte(data, '\n') + 1
	if end > 0 {
		if err := o.write(e, stream, append(e.rest[stream], data[:end]...)); err != nil {
			return err
		}
		e.rest[stream] = nil
	}
	e.rest[stream] = append(e.rest[stream], data[end:]...)
	return nil
}

// elementPiece is a piece of output, with whose it is.
type elementPiece struct {
	Element uint32  `json:"element"`
	Node    *string `json:"node"`
	*api.Output
}

// tell says how an element ended that did not succeed, or keeps it to be folded.
func (o *elements) tell(e *element, end string) {
	if o.c.Bool("fold") {
		e.end = end
		return
	}
	fmt.Fprintf(o.c.stderr, "%s: %s\n", render.Safe(e.label), render.Safe(end))
}

func exitWords(t *api.Task) string {
	if t.Exit == nil {
		return ""
	}
	return fmt.Sprintf(", exit %d", *t.Exit)
}

// stream is where people get what was printed on stdout (0) or stderr (1).
func (o *elements) stream(n int) io.Writer {
	if n == 1 {
		return console.Checked(o.c.stderr)
	}
	return o.c.console().Verbatim()
}

// write prints whole lines, or keeps them.
func (o *elements) write(e *element, stream int, lines []byte) error {
	switch kept := &e.kept[stream]; {
	case o.c.isJSON():
		room := min(len(lines), mostKept-kept.Len())
		kept.Write(lines[:room])
		e.cut = e.cut || room < len(lines)
	case o.c.Bool("fold"):
		kept.Write(lines)
	default:
		return printLabelled(o.stream(stream), e.label, lines)
	}
	return nil
}

func printLabelled(into io.Writer, label string, lines []byte) error {
	for line := range bytes.Lines(lines) {
		if _, err := fmt.Fprintf(into, "%s: %s", render.Safe(label), line); err != nil {
			return err
		}
	}
	return nil
}

// printFolded prints equal outputs once, with the names of all that have it: those on
// stdout there, those on stderr there, and then equal failures.
func (o *elements) printFolded() error {
	if !o.c.Bool("fold") || o.c.isJSON() {
		return nil
	}
	ends := map[string]string{}
	for _, e := range o.all {
		if e.end != "" {
			ends[e.label] = e.end
		}
	}
	for stream := range 2 {
		texts := map[string]string{}
		for _, e := range o.all {
			if e.kept[stream].Len() > 0 {
				texts[e.label] += e.kept[stream].String() // the steps of a turn share a label
			}
		}
		for _, g := range foldTexts(texts, o.c.width()) {
			if err := printLabelled(o.stream(stream), g.head, []byte(g.text)); err != nil {
				return err
			}
		}
	}
	for _, g := range foldTexts(ends, o.c.width()) {
		fmt.Fprintf(o.c.stderr, "%s: %s\n", render.Safe(g.head), render.Safe(g.text))
	}
	return nil
}

// parseArray reads --array: 1-N.
func parseArray(word string) (uint32, error) {
	if word == "" {
		return 0, nil
	}
	last, is := strings.CutPrefix(word, "1-")
	n, err := strconv.ParseUint(last, 10, 32)
	if err == nil && is && n > 0 {
		return uint32(n), nil
	}
	fault := usage("--array %s: must be 1-N, like 1-10", word)
	if _, most, is := strings.Cut(word, "%"); is { // as with sbatch
		return 0, fault.WithHint("--parallel %s runs so many at once", most)
	}
	return 0, fault.WithHint("for other numbers, --each runs it once for each line: seq 0 5 100 | hb run --each - -- CMD {}")
}

// parseMaxFailures reads --max-failures: a number of one or more, or all.
func parseMaxFailures(word string) (int32, error) {
	switch word {
	case "":
		return 0, nil
	case "all":
		return -1, nil
	}
	n, err := strconv.ParseInt(word, 10, 32)
	if err != nil || n < 1 {
		return 0, usage("--max-failures %s: a number from 1 on, or all", word)
	}
	return int32(n), nil
}
