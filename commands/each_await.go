package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

const (
	// mostHeldText is how much output waits in memory for its turn (--keep-order); what is
	// beyond that is asked for again.
	mostHeldText = 64 << 20
	// fetchesAtOnce is of how many lines files are fetched at a time.
	fetchesAtOnce = 8
)

// lineResults is what the lines of a task have come to, on its way to the user.
type lineResults struct {
	c      *call
	client *client.Client
	id     string
	lines  *eachLine // nil: they are not known here
	order  bool      // they are printed in their order
	begun  time.Time

	screen                sync.Mutex // held while something is printed, and of what follows
	bar                   *console.Bar
	runs                  time.Time // since when lines run, as far as those that have ended tell
	done, failed, started int
	short                 bool // some of the output was missing
	unfit                 bool // the command of a line could not be run
	// next is the line that is to be printed next, and early what has ended before it.
	next  uint32
	early map[uint32]*api.EndedElement
	held  int

	fetching  sync.WaitGroup
	slots     chan struct{}
	mutex     sync.Mutex
	late      []lateFile // their member is down
	unfetched []error    // is told at the end, not into the bar
}

// awaitLines prints what the lines of a task print, the output of each whole, and gives the
// worst exit code as an error.
func awaitLines(ctx context.Context, c *call, cl *client.Client, id string, lines *eachLine) error {
	r := newLineResults(c, cl, id)
	r.lines, r.order = lines, c.Bool("keep-order")
	beside := *c
	beside.stderr = r // not into the bar
	first := id + ".1"
	if c.IsSet("after") || c.IsSet("after-ended") || c.IsSet("at") || c.IsSet("in") { // it has no elements yet
		first = id
	}
	defer beside.sayWhyQueued(ctx, cl, first)()
	shown := r.keepProgress()
	task, err := r.follow(ctx)
	shown()
	r.fetching.Wait()
	r.fetchLate(ctx)
	if err != nil {
		return waitFault(ctx, id, err)
	}
	r.sum(task)
	missed := c.tellAll(r.unfetched)
	end := verdictOn(task, !r.short || c.isJSON())
	if end == nil {
		return notOfTask(missed, true)
	}
	if missed != nil {
		console.Report(c.stderr, missed, c.quiet)
	}
	return end
}

func newLineResults(c *call, cl *client.Client, id string) *lineResults {
	return &lineResults{
		c: c, client: cl, id: id, bar: c.console().NewBar(), begun: time.Now(),
		next: 1, early: map[uint32]*api.EndedElement{}, slots: make(chan struct{}, fetchesAtOnce),
	}
}

// logLines prints, in their order, what the lines of a task have printed that have ended,
// and with follow those that do so later. Whole is false when some of it is missing.
func logLines(ctx context.Context, c *call, cl *client.Client, task *api.Task, follow bool) (whole bool, err error) {
	r := newLineResults(c, cl, task.ID)
	r.order, r.bar = true, new(console.Bar)
	ended := 0
	for _, e := range task.Elements {
		if api.IsFinal(e.Status) {
			ended++
		}
	}
	for after := 0; follow || after < ended; {
		page, err := cl.Ended(ctx, task.ID, after)
		if err != nil {
			return false, err
		}
		if err := r.take(ctx, page); err != nil {
			return false, err
		}
		if after = page.Next; page.Task != nil {
			return !r.short, nil
		}
	}
	return !r.short, r.rest(ctx)
}

// Write writes to the standard error, in the place of the bar.
func (r *lineResults) Write(b []byte) (int, error) {
	r.screen.Lock()
	defer r.screen.Unlock()
	r.bar.Clear()
	return r.c.stderr.Write(b)
}

// follow takes the lines as they end, until all have.
func (r *lineResults) follow(ctx context.Context) (*api.Task, error) {
	for after := 0; ; {
		page, err := r.client.Ended(ctx, r.id, after)
		if err != nil {
			return nil, err
		}
		if err := r.take(ctx, page); err != nil || page.Task != nil {
			return page.Task, err
		}
		after = page.Next
	}
}

// take takes the lines that have ended meanwhile.
func (r *lineResults) take(ctx context.Context, page *api.Ended) error {
	r.screen.Lock()
	defer r.screen.Unlock()
	for i := range page.Elements {
		if err := r.ended(ctx, &page.Elements[i]); err != nil {
			return err
		}
	}
	if page.Task != nil {
		return r.rest(ctx)
	}
	r.progress()
	return nil
}

// keepProgress shows on a terminal how far the lines are, also while none ends, until the
// function that it gives is called.
func (r *lineResults) keepProgress() (end func()) {
	if !r.bar.Visible() {
		return func() {}
	}
	over, gone := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(gone)
		for {
			select {
			case <-time.After(time.Second):
				r.screen.Lock()
				r.progress()
				r.screen.Unlock()
			case <-over:
				return
			}
		}
	}()
	return func() {
		close(over)
		<-gone
		r.bar.Clear()
	}
}

// ended takes one line that has ended.
func (r *lineResults) ended(ctx context.Context, e *api.EndedElement) error {
	if r.done++; e.Status != "succeeded" {
		r.failed++
	}
	if e.Attempt > 0 {
		r.started++
	}
	r.unfit = r.unfit || e.Error != nil
	if r.runs.IsZero() && e.Started != nil && e.Ended != nil {
		r.runs = time.Now().Add(-e.Ended.Sub(*e.Started))
	}
	r.fetch(ctx, e)
	if !r.order {
		return r.print(ctx, e)
	}
	if r.held += len(e.Stdout) + len(e.Stderr); r.held > mostHeldText && e.N != r.next {
		r.held -= len(e.Stdout) + len(e.Stderr)
		e.Stdout, e.Stderr, e.Truncated = nil, nil, true
	}
	r.early[e.N] = e
	for e := r.early[r.next]; e != nil; e = r.early[r.next] {
		delete(r.early, r.next)
		r.next, r.held = r.next+1, r.held-len(e.Stdout)-len(e.Stderr)
		if err := r.print(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// rest prints what has waited for lines that were never begun.
func (r *lineResults) rest(ctx context.Context) error {
	for n := r.next; len(r.early) > 0; n++ {
		if e := r.early[n]; e != nil {
			delete(r.early, n)
			if err := r.print(ctx, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// print prints what a line has printed, and how it ended if it did not succeed.
func (r *lineResults) print(ctx context.Context, e *api.EndedElement) error {
	if r.c.quiet {
		return nil
	}
	defer r.c.patience.rest()()
	if r.c.isJSON() {
		return r.printRecord(ctx, e)
	}
	if len(e.Stdout) > 0 || len(e.Stderr) > 0 || e.Truncated || e.Status != "succeeded" {
		r.bar.Clear()
	}
	if err := r.output(ctx, e, r.c.copyOutput); err != nil {
		return err
	}
	switch {
	case r.lines == nil, e.Status == "succeeded", e.Attempt == 0: // sum counts what has not begun
	case e.Error != nil:
		r.tell(e, "cannot run: "+*e.Error)
	case e.Exit != nil:
		r.tell(e, fmt.Sprintf("%s, exit %d", e.Status, *e.Exit))
	default:
		r.tell(e, e.Status)
	}
	return nil
}

func (r *lineResults) tell(e *api.EndedElement, what string) {
	fmt.Fprintf(r.c.stderr, "%s: %s\n", render.Safe(r.lines.label(e.N)), render.Safe(what))
}

// output gives what the last attempt of a line has printed. The answer has all that is short.
func (r *lineResults) output(ctx context.Context, e *api.EndedElement, print func(*api.Output) error) error {
	if !e.Truncated {
		for _, piece := range []api.Output{{Stream: "stdout", Data: e.Stdout}, {Stream: "stderr", Data: e.Stderr}} {
			if len(piece.Data) == 0 {
				continue
			}
			if err := print(&piece); err != nil {
				return err
			}
		}
		return nil
	}
	from := outputReader{c: r.c, taken: true, label: r.lines.label(e.N), attempt: e.Attempt, print: func(piece *api.Output) error {
		if piece.Attempt != e.Attempt {
			return nil
		}
		return print(piece)
	}}
	_, whole, err := from.run(ctx, r.client, r.element(e), false)
	r.short = r.short || !whole
	return err
}

func (r *lineResults) element(e *api.EndedElement) string { return fmt.Sprintf("%s.%d", r.id, e.N) }

// lineRecord is the shape hb.line/1: what became of one line.
type lineRecord struct {
	Schema    string     `json:"schema"`
	Task      string     `json:"task"` // ID.N
	N         uint32     `json:"n"`
	Item      string     `json:"item"`
	Status    string     `json:"status"`
	Exit      *int       `json:"exit"`
	Error     *string    `json:"error"`
	Node      *string    `json:"node"`
	Started   *time.Time `json:"started"`
	Ended     *time.Time `json:"ended"`
	Stdout    string     `json:"stdout"`
	Stderr    string     `json:"stderr"`
	Truncated bool       `json:"truncated"`
}

func (r *lineResults) printRecord(ctx context.Context, e *api.EndedElement) error {
	out := lineRecord{
		Schema: "hb.line/1", Task: r.element(e), N: e.N, Item: shownLine(r.lines.item(e.N).Line), Status: e.Status, Exit: e.Exit,
		Error: e.Error, Node: e.Node, Started: e.Started, Ended: e.Ended,
	}
	var streams [2]strings.Builder
	err := r.output(ctx, e, func(piece *api.Output) error {
		to := &streams[0]
		if piece.Stream == "stderr" {
			to = &streams[1]
		}
		room := min(len(piece.Data), mostKept-to.Len())
		to.Write(piece.Data[:room])
		out.Truncated = out.Truncated || room < len(piece.Data)
		return nil
	})
	if err != nil {
		return err
	}
	out.Stdout, out.Stderr = strings.ToValidUTF8(streams[0].String(), "\uFFFD"), strings.ToValidUTF8(streams[1].String(), "\uFFFD")
	return render.JSON(r.c.stdout, out)
}

// fetch gets the files that a line has left, beside what goes on.
func (r *lineResults) fetch(ctx context.Context, e *api.EndedElement) {
	if r.lines == nil || !r.c.IsSet("fetch") || e.Attempt == 0 {
		return
	}
	wanted, err := r.lines.fetches(r.c, r.lines.item(e.N))
	if err != nil {
		r.missed(e, err)
		return
	}
	r.slots <- struct{}{}
	r.fetching.Go(func() {
		defer func() { <-r.slots }()
		for _, f := range wanted {
			err := fetchOne(ctx, r.c, r.client, r.element(e), f.from, f.to, new(console.Transfer))
			switch {
			case err == nil || ctx.Err() != nil:
			case isAway(err):
				r.mutex.Lock()
				r.late = append(r.late, lateFile{e, f})
				r.mutex.Unlock()
			default:
				r.missed(e, err)
			}
		}
	})
}

// lateFile is what a line has left on a member that went down before it could be fetched.
type lateFile struct {
	line *api.EndedElement
	fetched
}

// fetchLate gets those files once all lines have ended: by then the member may be back.
func (r *lineResults) fetchLate(ctx context.Context) {
	until := time.Now().Add(returnTime)
	for _, f := range r.late {
		err := fetchUntil(ctx, r.c, r.client, until, r.element(f.line), f.from, f.to, new(console.Transfer))
		if err != nil && ctx.Err() == nil {
			r.missed(f.line, err)
		}
	}
}

// missed says of a line that its files cannot be had. That of one that has succeeded is a
// fault of the whole; of another it was to be expected.
func (r *lineResults) missed(e *api.EndedElement, err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if e.Status != "succeeded" {
		return
	}
	var fault *core.Fault
	if errors.As(err, &fault) {
		hint := fault.Hint
		if len(r.unfetched) > 0 { // the first has it
			hint = ""
		}
		err = &core.Fault{Code: fault.Code, Message: r.lines.label(e.N) + ": " + fault.Message, Hint: hint}
	}
	r.unfetched = append(r.unfetched, err)
}

// progress shows how far the lines are, and when all should be done.
func (r *lineResults) progress() {
	if !r.bar.Visible() || time.Since(r.begun) < console.BarDelay {
		return
	}
	all := r.lines.count()
	text := fmt.Sprintf("%d of %d", r.done, all)
	if r.failed > 0 {
		text += fmt.Sprintf(", %d failed", r.failed)
	}
	if !r.runs.IsZero() {
		left := time.Duration(float64(time.Since(r.runs)) / float64(r.done) * float64(all-r.done))
		text += ", " + render.Duration(left) + " left"
	}
	r.bar.Show(float64(r.done)/float64(all), text)
}

// sum says at the end what did not succeed, and how to run that again.
func (r *lineResults) sum(task *api.Task) {
	if r.c.quiet || r.c.isJSON() || task.Status == "succeeded" || r.started == 0 { // then hb says why at its end
		return
	}
	left := ""
	if n := r.lines.count() - r.started; n > 0 {
		left = fmt.Sprintf(", and %d never started", n)
	}
	fmt.Fprintf(r.c.stderr, "hb: %s%s\nhint: %s\n", render.Safe(orEmpty(task.Reason)), left, render.Safe(cmp.Or(r.forShell(task.Argv), r.retry())))
}

// forShell hints at a shell where a command needs one, as parallel(1) has it by itself.
func (r *lineResults) forShell(argv []string) string {
	if !r.unfit || !isLine(argv) {
		return ""
	}
	line := strings.NewReplacer(`"{}"`, `"$1"`, `'{}'`, `"$1"`, "{}", `"$1"`).Replace(argv[0])
	return "a line for a shell needs one: sh -c " + render.CommandLine([]string{line, "sh", "{}"})
}

// retry is a line for a shell that runs again what did not succeed, and gets its files, if
// hb fetch puts them where --fetch would have.
func (r *lineResults) retry() string {
	line := "hb task retry --failed " + r.id
	fetched := r.c.StringSlice("fetch")
	if len(fetched) != 1 || strings.Contains(fetched[0], ":") || strings.Contains(fetched[0], "{#}") {
		return line
	}
	return fmt.Sprintf("id=$(%s); hb task wait $id; hb fetch $id %s", line, render.CommandLine(fetched))
}
