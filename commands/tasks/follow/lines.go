package follow

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/linux/proc/program"
)

// linePrinter prints the output of each line of --each in one piece, and a progress bar.
type linePrinter struct {
	c        *console.Console
	id       string
	job      *client.Job   // nil if the lines are not known
	elements []api.Element // of the task's record, which tell the lines if job is nil
	fetcher  Fetcher
	voided   int        // as Options.Voided
	kept     keptOutput // of the current line, for JSON

	started   int
	cannotRun int // of those, the lines whose command could not be executed
	remarks   remarks
	repeated  bool // some line had more than one attempt
	notFound  bool // the command of some line does not exist

	failures failures
	*progress
}

func (r *run) followLines(ctx context.Context, task *client.TaskHandle) error {
	c := r.console
	p := &linePrinter{c: c, id: task.ID, job: r.job, fetcher: r.Fetcher, voided: r.Voided, progress: newProgress(c, len(r.job.Lines))}
	p.estimate = newEstimate(r.job.LineSizes())
	var tick func()
	if r.Fetcher != nil {
		tick = p.tickFetcher
	}
	stop := p.startTicker(tick)
	beside, notes := *r, *c
	notes.Stderr, beside.console = p, &notes
	end, err := beside.print(ctx, task, p)
	stop()
	var unfetched error
	if r.Fetcher != nil {
		unfetched = r.finishFetching(ctx, end)
	}
	if err != nil {
		return waitError(ctx, task.ID, err)
	}
	p.remarks.print(c, r.mayExec)
	if p.failed > 0 || p.repeated {
		r.noteProblems(ctx, end.Task)
	}
	p.summarize(p.failures.withLimitsInForce(ctx, r.client, end.Task))
	result := r.exitErrorWithOutput(end.Task, !end.Incomplete || c.IsJSON())
	if result == nil {
		return OwnFailure(unfetched)
	}
	if unfetched != nil {
		console.Report(c.Stderr, unfetched, c.Quiet)
	}
	return result
}

// finishFetching waits for the files of a list, given its last event. A signal after the end of the list
// stops the copies. After an earlier ^C, the files of the lines that have ended still come.
func (r *run) finishFetching(ctx context.Context, last client.TaskEvent) error {
	if r.stoppedBy() != 0 || last.Kind != client.Ended {
		return r.Fetcher.Finish(ctx, nil)
	}
	r.stopCancel()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go cancelOn(ctx, r.stopping, func() { cancel(console.SignalError(r.stoppedBy())) })
	return r.Fetcher.Finish(ctx, last.Task)
}

// tickFetcher lets the fetcher print its notes.
func (p *linePrinter) tickFetcher() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.fetcher.Tick(p.bar.Clear)
}

// LineLabel returns the line of element n for use in a message, or n if it is not known.
func LineLabel(job *client.Job, n uint32) string {
	const most = 200
	if job != nil {
		if line := bytes.TrimSpace(job.Line(n).Line); len(line) > 0 {
			return render.ValidUTF8(line[:min(len(line), most)])
		}
	}
	return fmt.Sprint(n)
}

func (p *linePrinter) label(n uint32) string { return LineLabel(p.job, n) }
func (p *linePrinter) flush() error          { return nil }

func (p *linePrinter) event(ctx context.Context, e client.TaskEvent) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	switch {
	case e.Kind == client.CaughtUp:
		p.show()
	case e.Kind == client.ElementEnded:
		return p.ended(ctx, e.Line)
	case e.Kind == client.Printed && p.c.IsJSON():
		p.kept.add(e.Output)
	case e.Kind == client.Printed:
		p.bar.Clear()
		return plainPrinter{p.c}.event(ctx, e)
	}
	return nil
}

// lineRecord is the shape hb.line/1: the result of one line.
type lineRecord struct {
	Schema  string     `json:"schema"`
	Task    string     `json:"task"` // ID.N
	N       uint32     `json:"n"`
	Item    string     `json:"item"`
	Status  string     `json:"status"`
	Exit    *int       `json:"exit"`
	Error   *string    `json:"error"`
	Node    *string    `json:"node"`
	Started *time.Time `json:"started"`
	Ended   *time.Time `json:"ended"`
	outputFields
}

// ended counts a line, and prints its record, or how it has failed.
func (p *linePrinter) ended(ctx context.Context, e *api.EndedElement) error {
	if p.done++; e.Status != api.Succeeded {
		p.failed++
	}
	if e.Attempt > 0 {
		p.started++
	}
	p.remarks.add(e.EndedChildren, e.Unlimited)
	p.failures.add(e.Status, e.OutOfMemory, string(e.Stderr))
	p.repeated = p.repeated || e.Attempt > 1
	if e.Error != nil && e.Attempt > 0 {
		p.cannotRun++
		p.notFound = p.notFound || program.IsNotFound(*e.Error)
		p.failures.closedDir = p.failures.closedDir || program.IsClosedDirectory(*e.Error)
	}
	var took time.Duration
	if e.Started != nil && e.Ended != nil {
		took = e.Ended.Sub(*e.Started)
	}
	if p.running.IsZero() && took > 0 {
		p.running = time.Now().Add(-took)
	}
	if p.estimate != nil {
		p.estimate.add(e.N, took, time.Since(p.running))
	}
	if p.fetcher != nil {
		p.fetcher.Ended(ctx, e, p.bar.Clear)
	}
	if p.c.IsJSON() {
		record := lineRecord{
			Schema: "hb.line/1", Task: fmt.Sprintf("%s.%d", p.id, e.N), N: e.N, Status: e.Status, Exit: e.Exit,
			Error: e.Error, Node: e.Node, Started: e.Started, Ended: e.Ended, outputFields: p.kept.fields(),
		}
		if p.kept = (keptOutput{}); p.job != nil {
			record.Item = render.ValidUTF8(p.job.Line(e.N).Line)
		} else if i := int(e.N) - 1; i >= 0 && i < len(p.elements) && p.elements[i].Item != nil {
			record.Item = *p.elements[i].Item
		}
		return render.JSON(p.c.Stdout, record)
	}
	if p.job == nil || e.Status == api.Succeeded || e.Attempt == 0 { // summarize counts those that never started
		return nil
	}
	failure := statusText(e.Status, e.Exit)
	if e.Error != nil {
		failure = "cannot run: " + *e.Error
	}
	p.bar.Clear()
	p.c.Notef("%s: %s", render.Safe(p.label(e.N)), render.Safe(failure))
	return nil
}

// summarize says what has failed, and how to run that again.
func (p *linePrinter) summarize(task *api.Task) {
	if p.c.IsJSON() || task.Status == api.Succeeded || p.started == 0 { // the exit code's message says why
		return
	}
	unstarted := ""
	if n := len(p.job.Lines) - p.started; n > 0 && !client.CountsUnstarted(task) {
		unstarted = fmt.Sprintf(", and %d never started", n)
	}
	hint, _ := p.failures.retryLine(task)
	if p.fetcher != nil {
		hint = p.fetcher.Hint(hint)
	}
	if p.voided > 0 && p.voided == p.failed && p.started == len(p.job.Lines) {
		p.c.Warn(render.Text(task.Reason), "when no program changes the files, repeat the original command for those lines")
		return
	}
	if mistake := listStartHint(task, p.job, p.notFound, p.cannotRun == p.started); mistake != "" {
		hint = mistake
	} else if p.cannotRun == p.started {
		hint = "when the command can run: " + hint
	}
	p.c.Warn(render.Text(task.Reason)+unstarted, hint)
	if hint := p.failures.definitionHint(task); hint != "" {
		p.c.Hint("first " + hint)
	}
	p.failures.noteUser(p.c, task)
	if p.cannotRun < p.started {
		NoteSentFiles(p.c, task)
	}
}
