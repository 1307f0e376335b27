package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/url"
	"os"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/fetch"
	"hb/core/fetch/journal"
)

const (
	// downloadsAtOnce is the number of elements that are downloaded concurrently.
	downloadsAtOnce = 8
	// downloadPause is how often a member that is down is asked again.
	downloadPause = 500 * time.Millisecond
)

// DownloadOptions says which results of a task go where.
type DownloadOptions struct {
	Plan fetch.Plan
	// Sent is when the task's files were sent. A local file that has changed since is replaced only
	// with a backup. Client.Download takes it from the task if it is zero.
	Sent time.Time
	// Force replaces, with a backup, the local files that would be kept. It also takes results that a
	// power cut may have damaged. The report still counts those as missing.
	Force bool
	// Alone says that a task ID.N is fetched like a task without elements, into no directory of
	// its own.
	Alone bool
	// SkipCancelled leaves the results of cancelled elements on their members, because they may be cut off.
	SkipCancelled bool
	// Patience is how long a member that is down is waited for.
	Patience time.Duration
	// Stdout gets the results that the plan prints.
	Stdout io.Writer
	// Notify, unless nil, gets a sentence about each local file that was kept or backed up, about
	// each symbolic link that was skipped because it leads out of the plan's destinations, and
	// one when the wait for a member begins.
	Notify func(string)
	// Absent, unless nil, is called as soon as a part that has succeeded turns out to lack a result.
	// It is called by one goroutine at a time.
	Absent func(MissingResult)
	// Progress, unless nil, wraps each stream that is read.
	Progress func(io.Reader) io.Reader
}

// Download fetches the results of one task. Its methods are for one goroutine.
type Download struct {
	options DownloadOptions
	session fetch.Session
	slots   chan struct{}
	running sync.WaitGroup
	damaged sync.Map  // the IDs of the tasks whose files were taken although they may be damaged
	until   time.Time // of the patience; zero: no member has been waited for yet

	unnumbered bool // as in Part

	mu       sync.Mutex
	outcomes map[resultKey]outcome
	skipped  int       // the results of cancelled elements
	late     []pending // their members are down
}

// A resultKey identifies a result by the ID of its element, and by the index of its rule in the plan.
// A repetition has the key of the element that it repeats.
type resultKey struct {
	id   string
	rule int
}

func keyOf(p Part, rule int) resultKey { return resultKey{cmp.Or(p.Repeats, p.ID), rule} }

// An outcome says whether a result has arrived. Err is nil if it has.
type outcome struct {
	MissingResult
	key     resultKey
	printed bool // all or some of it has gone to Stdout, and cannot be taken back
}

type pending struct {
	part   Part
	rule   int
	result fetch.Result
	target fetch.Target
}

// DownloadReport counts results: one for each rule of the plan and each element.
type DownloadReport struct {
	Total, Fetched int
	// Skipped is how many of Total belong to cancelled elements, with SkipCancelled.
	Skipped int
	// Lost are the elements that have succeeded, and whose results a repetition could replace.
	Lost []Part
	// Partial are the parts that have not succeeded, and of which something was fetched.
	Partial []Part
	// Missing says why the others have not arrived, or not whole, in the order of the elements.
	Missing []MissingResult
}

// MissingResult is a result that has not arrived whole.
type MissingResult struct {
	Part Part
	Path string // in the task's directory
	Err  error
}

// Away reports whether the result is on a member that is down.
func (m MissingResult) Away() bool { return isCode(m.Err, core.CodeBusy) && api.IsFinal(m.Part.Status) }

// Absent reports whether the task has not written the result.
func (m MissingResult) Absent() bool { return errorCause(m.Err) == core.CauseNoSuchFile }

// Lost reports whether the task has succeeded, but its files cannot be had now, or any more.
func (m MissingResult) Lost() bool {
	return m.Part.Status == api.Succeeded && (m.Away() || isCode(m.Err, core.CodeUnheard) && !m.Absent())
}

// NewDownload starts a download to which the caller adds the elements of a task as they end.
func (c *Client) NewDownload(o DownloadOptions) *Download {
	d := &Download{options: o, slots: make(chan struct{}, downloadsAtOnce), outcomes: map[resultKey]outcome{}}
	d.session.Exclude, d.session.Stdout, d.session.Force, d.session.Notify = o.Plan.Exclude, cmp.Or(o.Stdout, io.Discard), o.Force, o.Notify
	d.session.Journal.Path = journal.PathFor(o.Sent)
	d.session.Source = func(ctx context.Context, task, path string, filter bundle.Filter) (io.ReadCloser, error) {
		words := url.Values{"skip": {"true"}, "exclude": filter.Exclude}
		if filter.Pattern != "" {
			words.Set("match", filter.Pattern)
		}
		if path == "." {
			path = ""
		}
		body, err := d.openResults(ctx, c, task, path, words)
		if err != nil || o.Progress == nil {
			return body, err
		}
		return struct {
			io.Reader
			io.Closer
		}{o.Progress(body), body}, nil
	}
	return d
}

// Download fetches the results of a task, or of all its elements, as Client.Task has returned it.
// An error says that nothing was fetched; the report says what else is missing.
func (c *Client) Download(ctx context.Context, task *api.Task, o DownloadOptions) (DownloadReport, error) {
	d, err := c.StartDownload(ctx, task, o)
	if err != nil {
		return DownloadReport{}, err
	}
	return d.Wait(ctx), nil
}

// StartDownload is like Download, but leaves the call of Wait to the caller.
func (c *Client) StartDownload(ctx context.Context, task *api.Task, o DownloadOptions) (*Download, error) {
	parts, err := partsOf(task, o)
	if err != nil {
		return nil, err
	}
	if o.Sent.IsZero() {
		o.Sent = sentAt(task)
	}
	d := c.NewDownload(o)
	d.unnumbered = parts[0].unnumbered
	for _, p := range parts {
		d.Add(ctx, p)
		d.Print(ctx, p, nil)
	}
	return d, nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// Add fetches the results of a part that go to files, in the background.
func (d *Download) Add(ctx context.Context, p Part) {
	if d.skips(p) {
		d.skipped += len(d.options.Plan.Rules)
		return
	}
	targets, err := d.options.Plan.Targets(p.Element, isDir)
	if err = cmp.Or(p.fault, err); err != nil {
		for i, rule := range d.options.Plan.Rules {
			d.count(p, i, fetch.Target{Path: rule.Path}, err)
		}
		return
	}
	result := d.resultOf(p, targets)
	d.slots <- struct{}{}
	d.running.Go(func() {
		defer func() { <-d.slots }()
		for i, t := range targets {
			if t.Printed() {
				continue
			}
			if err := d.fetch(ctx, result, t); isCode(err, core.CodeBusy) && d.options.Patience > 0 {
				d.mu.Lock()
				d.late = append(d.late, pending{p, i, result, t})
				d.mu.Unlock()
			} else {
				d.count(p, i, t, err)
			}
		}
	})
}

// skips reports whether the results of a part stay on its member.
func (d *Download) skips(p Part) bool {
	return d.options.SkipCancelled && p.N > 0 && p.Status == api.Cancelled
}

// Print fetches the results of a part that are printed, and returns when they are. The part must
// also be given to Add. Before, unless nil, is called before each. A repetition prints only what the
// element that it repeats has not printed.
func (d *Download) Print(ctx context.Context, p Part, before func()) {
	if p.fault != nil || d.skips(p) {
		return
	}
	targets, _ := d.options.Plan.Targets(p.Element, isDir) // Add reports the error
	for i, t := range targets {
		if !t.Printed() || p.Repeats != "" && d.wasPrinted(keyOf(p, i)) {
			continue
		}
		if before != nil {
			before()
		}
		d.count(p, i, t, d.fetchPatiently(ctx, d.resultOf(p, targets), t))
	}
}

func (d *Download) wasPrinted(key resultKey) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.outcomes[key].printed
}

// Wait returns when all results have arrived or are given up. The caller may then add more parts,
// and wait again. Each report covers all parts.
func (d *Download) Wait(ctx context.Context) DownloadReport {
	d.running.Wait()
	d.until = time.Time{}
	for _, late := range d.late {
		d.count(late.part, late.rule, late.target, d.fetchPatiently(ctx, late.result, late.target))
	}
	d.late = nil
	d.until = time.Time{}
	d.session.Journal.Close()
	report := d.report()
	if d.unnumbered && report.Fetched > 0 && d.options.Notify != nil {
		d.options.Notify("the numbers of the lines are not known: each directory has that of its element, which differs if this task is a retry")
	}
	return report
}

// resultOf describes a part with the given targets to the session.
func (d *Download) resultOf(p Part, targets []fetch.Target) fetch.Result {
	return fetch.Result{
		Task: p.ID, Repeats: p.Repeats, Line: p.identity(), Partial: p.Status != api.Succeeded, HasInputs: p.HasInputs,
		Submitted: d.options.Sent, Started: p.Started, Targets: targets,
	}
}

func (d *Download) fetch(ctx context.Context, result fetch.Result, t fetch.Target) error {
	if ctx.Err() != nil {
		return ended(ctx)
	}
	return d.noteDamage(result.Task, d.session.Fetch(ctx, result, t))
}

// fetchPatiently tries again while the member is down, unless a part of the result was printed.
func (d *Download) fetchPatiently(ctx context.Context, result fetch.Result, t fetch.Target) error {
	for {
		err := d.fetch(ctx, result, t)
		if !isCode(err, core.CodeBusy) || errors.As(err, new(*fetch.Incomplete)) {
			return err
		}
		if d.until.IsZero() {
			d.until = time.Now().Add(d.options.Patience)
			if d.options.Patience > 0 && d.options.Notify != nil {
				d.options.Notify("waiting up to " + d.options.Patience.String() + ": " + err.Error())
			}
		}
		if !time.Now().Before(d.until) {
			return err
		}
		select {
		case <-time.After(downloadPause):
		case <-ctx.Done():
			return err
		}
	}
}

// count records the outcome of one result of a part.
func (d *Download) count(p Part, rule int, t fetch.Target, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	o := outcome{MissingResult: MissingResult{p, t.Path, err}, key: keyOf(p, rule)}
	o.printed = t.Printed() && (err == nil || errors.As(err, new(*fetch.Incomplete)))
	d.outcomes[o.key] = o
	if d.options.Absent != nil && p.Status == api.Succeeded && o.Absent() {
		d.options.Absent(o.MissingResult)
	}
	if p.Status == api.Succeeded && d.hasAll(p) {
		d.session.Complete(d.resultOf(p, nil))
	}
}

// hasAll reports whether each result of a part has arrived from this very run, or was printed before.
// The caller holds d.mu.
func (d *Download) hasAll(p Part) bool {
	for rule := range d.options.Plan.Rules {
		o := d.outcomes[keyOf(p, rule)]
		arrived := o.Part.ID == p.ID && o.Err == nil
		if !arrived && !o.printed {
			return false
		}
	}
	return true
}

// report sums up the outcomes.
func (d *Download) report() DownloadReport {
	r := DownloadReport{Total: len(d.outcomes) + d.skipped, Skipped: d.skipped}
	inOrder := func(a, b outcome) int {
		return cmp.Or(cmp.Compare(a.Part.N, b.Part.N), cmp.Compare(a.key.id, b.key.id), cmp.Compare(a.key.rule, b.key.rule))
	}
	for _, o := range slices.SortedFunc(maps.Values(d.outcomes), inOrder) {
		reasons := []error{o.Err}
		incomplete, some := errors.AsType[*fetch.Incomplete](o.Err)
		if some {
			reasons = incomplete.Faults
		}
		if (o.Err == nil || some) && o.Part.Status != api.Succeeded {
			r.Partial = append(r.Partial, o.Part)
		}
		if o.Err == nil {
			r.Fetched++
			continue
		}
		for _, reason := range reasons {
			missing := MissingResult{o.Part, o.Path, reason}
			r.Missing = append(r.Missing, missing)
			if missing.Lost() && o.Part.N > 0 && !o.printed {
				r.Lost = append(r.Lost, o.Part)
			}
		}
	}
	sameElement := func(a, b Part) bool { return a.N == b.N }
	r.Partial = slices.CompactFunc(r.Partial, sameElement)
	r.Lost = slices.CompactFunc(r.Lost, sameElement)
	return r
}
