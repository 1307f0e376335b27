package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/items"
	"hb/core/text/hostlist"
)

// maxNamed is how many missing results, or incomplete ones, are named one by one.
const maxNamed = 20

// fetchReporter tells the user what a download has done.
type fetchReporter struct {
	console *console.Console
	id      string   // of the task
	words   []string // with which hb fetch does the same
	// later says that the user has not seen the task end, and so may not know that it has failed.
	later bool
	// unreached lists the members on which a task with --all did not run. It is set only if later is true.
	unreached []string
	// unbegun counts the results of the elements that a list or an array has not begun. It is set only if later is true.
	unbegun int
	isOpen  bool // the task may still begin them
	// waitFor lists the tasks that must end before all results are there: the task itself, or its open retries.
	waitFor []string
}

func (r *fetchReporter) note(text string) { r.console.Notef("hb: %s", render.Safe(text)) }

// followRetries returns the record that has the newest results of a task, and says if they come from its retries.
func (r *fetchReporter) followRetries(ctx context.Context, cl *client.Client, task *api.Task) (*api.Task, error) {
	newest, err := cl.NewestResults(ctx, task)
	if err != nil {
		return nil, err
	}
	used := map[string]bool{newest.ID: true}
	for _, e := range newest.Elements {
		id, _, _ := strings.Cut(e.ID, ".")
		used[id] = true
	}
	var retries []string
	for _, retry := range task.RetriedAs {
		if used[retry.ID] {
			retries = append(retries, retry.ID)
		}
		if !api.IsFinal(retry.Status) {
			r.waitFor = append(r.waitFor, retry.ID)
		}
		if !api.IsFinal(retry.Status) && newest.Status == api.Succeeded {
			r.note(fmt.Sprintf("the retry %s has not ended, so hb takes earlier results for what it has not made yet", retry.ID))
		}
	}
	if len(retries) > 0 {
		r.note(fmt.Sprintf("task %s was repeated, so hb takes the newer results of %s", task.ID, hostlist.Some(retries)))
	}
	return newest, nil
}

// waitAndFetch returns the line that fetches once all elements have ended.
func (r *fetchReporter) waitAndFetch() string {
	return "hb task wait " + cmp.Or(strings.Join(r.waitFor, " "), r.id) + "; " + fetchLine(r.id, r.words)
}

// download fetches the results of a task with a progress bar, and reports on them. It calls wait
// to wait for them.
func (r *fetchReporter) download(ctx context.Context, cl *client.Client, task *api.Task, o client.DownloadOptions, wait func(*client.Download) client.DownloadReport) error {
	bar := r.console.NewTransfer("fetched", 0)
	o.Progress = bar.Reader
	o.Notify = func(text string) {
		bar.End()
		r.note(text)
	}
	defer bar.End()
	d, err := cl.StartDownload(ctx, task, o)
	if err != nil {
		return err
	}
	r.id = task.ID
	report := wait(d)
	bar.End()
	if r.later {
		for _, m := range task.Missing {
			r.unreached = append(r.unreached, m.Node)
		}
		if task.Status != api.Succeeded { // otherwise it was allowed to skip them
			report.Total += len(task.Missing) * len(o.Plan.Rules)
		}
		if len(task.Elements) > 0 {
			r.unbegun = max(0, int(task.Array)-len(task.Elements)) * len(o.Plan.Rules)
			r.isOpen = task.Ended == nil
			report.Total += r.unbegun
		}
	}
	return r.conclude(ctx, report, len(task.Elements) > 0)
}

// checkStarted returns an error if the elements of task have not been created: the task is still
// waiting for its start time or for other tasks, or it ended while waiting.
func (r *fetchReporter) checkStarted(task *api.Task) error {
	isWhole := !strings.Contains(task.ID, ".")
	hasParts := task.All || task.Array > 0 || task.Items != nil
	if !isWhole || !hasParts || len(task.Elements) > 0 {
		return nil
	}
	if task.Ended == nil {
		return core.Faultf(core.CodeBusy, "task %s has not started", task.ID).WithHint("hb task wait %s; %s", task.ID, fetchLine(task.ID, r.words))
	}
	return core.Faultf(core.CodeNo, "task %s has ended as %s before it started", task.ID, task.Status).WithHint("hb task show %s", task.ID)
}

// conclude prints what is missing or may be incomplete. It returns an error if something is
// missing that should be there.
func (r *fetchReporter) conclude(ctx context.Context, report client.DownloadReport, elements bool) error {
	if err := ctx.Err(); err != nil && len(report.Missing) > 0 {
		return report.Missing[len(report.Missing)-1].Err
	}
	if !elements && len(report.Partial) > 0 && (r.later || report.Partial[0].Status == api.Cancelled) {
		r.note(fmt.Sprintf("the status of task %s is %s, so its files may be incomplete", r.id, report.Partial[0].Status))
	}
	faults, open, failed := r.faults(report, elements)
	if refusal := refusalOf(report); refusal != nil {
		return refusal
	}
	if report.Total == 1 && len(faults) == 1 && !elements {
		return faults[0]
	}
	for _, fault := range faults[:min(len(faults), maxNamed)] {
		console.Report(r.console.Stderr, fault, r.console.Quiet)
	}
	summary := fmt.Sprintf("fetched %d of %d results", report.Fetched, report.Total)
	if len(faults) > maxNamed {
		summary += fmt.Sprintf("; %d more errors are not shown", len(faults)-maxNamed)
	}
	noun := "elements"
	if slices.ContainsFunc(report.Missing, isOfLine) {
		noun = "lines"
	}
	if r.isOpen {
		open += r.unbegun
	} else if r.unbegun > 0 {
		summary += fmt.Sprintf("; %d missing from %s that never started", r.unbegun, noun)
	}
	if open > 0 {
		summary += fmt.Sprintf("; %d missing from %s that have not ended", open, noun)
	}
	if failed > 0 {
		summary += fmt.Sprintf("; %d missing from %s that failed", failed, noun)
	}
	if len(r.unreached) > 0 {
		summary += "; the task has not reached " + render.Safe(hostlist.Some(r.unreached))
	}
	if report.Skipped > 0 {
		summary += "; the files of cancelled runs may be incomplete, and stay on their members"
	}
	if elements && len(report.Partial) > 0 {
		summary += "; the files of " + nameParts(report.Partial) + ", which did not succeed, may be incomplete"
	}
	if len(faults) > 0 {
		return &core.Fault{Code: faults[0].Code, Message: summary, Hint: r.retryLost(report)}
	}
	isWhole := report.Fetched == report.Total && len(report.Partial) == 0
	switch {
	case !elements:
	case r.later && !isWhole: // otherwise the exit code is that of the task
		return r.incomplete(report, open, summary)
	case r.later || !isWhole:
		r.note(summary)
	}
	return nil
}

// refusalOf returns the error of a download if the node has refused all its results to the caller, and otherwise nil.
func refusalOf(report client.DownloadReport) error {
	if report.Fetched > 0 || len(report.Missing) == 0 {
		return nil
	}
	first := report.Missing[0].Err
	for _, m := range report.Missing {
		if !errors.Is(m.Err, core.CodeError(core.CodeDenied)) || m.Err.Error() != first.Error() {
			return nil
		}
	}
	return first
}

// incomplete returns the error for the results of a task with elements that have not all succeeded.
// Open is how many results are missing because their elements have not ended.
func (r *fetchReporter) incomplete(report client.DownloadReport, open int, summary string) error {
	if open > 0 || slices.ContainsFunc(report.Partial, func(p client.Part) bool { return !api.IsFinal(p.Status) }) {
		return core.Faultf(core.CodeBusy, "%s", summary).WithHint("%s", r.waitAndFetch())
	}
	return core.Faultf(core.CodeNo, "%s", summary).WithHint("%s", retryAndFetch("hb task retry --failed "+r.id, r.words))
}

// faults returns the errors of a report that make the command fail, and how many other results
// are missing because their elements have not ended, or have failed.
func (r *fetchReporter) faults(report client.DownloadReport, elements bool) (faults []*core.Fault, open, failed int) {
	hints := map[string]bool{}
	for _, m := range report.Missing {
		fault := core.Faultf(core.CodeIO, "%v", m.Err)
		if f, is := errors.AsType[*core.Fault](m.Err); is {
			*fault = *f
		}
		// hb run names each missing result, unless the task is a list, which may be long.
		isCounted := elements && (r.later || isOfLine(m))
		isNotThere := fault.Code == core.CodeBusy || fault.Code == core.CodeUnheard
		switch {
		case isCounted && !api.IsFinal(m.Part.Status) && isNotThere:
			open++
			continue
		case isCounted && m.Part.Status != api.Succeeded && fault.Code == core.CodeUnheard:
			failed++
			continue
		case m.Absent() && strings.Contains(m.Path, ":"):
			fault.Message = m.Path + ": the task has no such file, and a colon in PATH is part of the name"
			fault.Hint = "for PATH:TO, type " + fetchLine(r.id, []string{"--fetch", m.Path})
		case m.Absent() && !api.IsFinal(m.Part.Status):
			fault.Message = m.Path + ": the task has not ended, and has no such file yet"
			fault.Hint = r.waitAndFetch()
		case fault.Cause == core.CauseNoConnection:
			fault.Hint += ": " + fetchLine(r.id, r.words)
		case m.Away():
			fault.Hint = "when that member is up: " + fetchLine(r.id, r.words)
		case m.Lost() && m.Part.N == 0 && !strings.Contains(r.id, "."):
			fault.Hint = retryAndFetch("hb task retry "+r.id, r.words)
		}
		if fault.Hint = strings.Replace(fault.Hint, "hb fetch ID ", "hb fetch "+r.id+" ", 1); hints[fault.Hint] {
			fault.Hint = ""
		}
		hints[fault.Hint] = true
		if label := m.Part.Label(); label != "" {
			fault.Message = render.ValidUTF8([]byte(label)) + ": " + fault.Message
		}
		faults = append(faults, fault)
	}
	return faults, open, failed
}

// isOfLine reports whether a result belongs to a line of --each.
func isOfLine(m client.MissingResult) bool { return m.Part.Element.Item.Line != nil }

// retryLost returns the command that runs again the elements whose files are lost, if there are any.
func (r *fetchReporter) retryLost(report client.DownloadReport) string {
	var lost []uint32
	for _, m := range report.Missing {
		if m.Lost() && m.Part.N > 0 {
			lost = append(lost, m.Part.N)
		}
	}
	if len(lost) == 0 {
		return ""
	}
	id, _, _ := strings.Cut(r.id, ".")
	return retryAndFetch("hb task retry --only "+items.FormatNumbers(slices.Compact(lost))+" "+id, r.words)
}

// retryAndFetch returns a shell line that runs a retry, and fetches its results. It shows the output of a
// retry that fails, and ends with its exit code.
func retryAndFetch(retry string, words []string) string {
	return fmt.Sprintf("id=$(%s); hb task wait $id || hb logs $id; %s; hb task wait $id", retry, fetchLine("$id", words))
}

// nameParts returns the labels of some parts after a noun that says what they are, as in "the line 3".
func nameParts(parts []client.Part) string {
	noun := "element"
	switch e := parts[0].Element; {
	case len(e.Item.Line) > 0:
		noun = "line"
	case e.Member != "":
		noun = "machine"
	}
	if len(parts) > 1 {
		noun += "s"
	}
	return noun + " " + labelsOf(parts)
}

func labelsOf(parts []client.Part) string {
	var labels []string
	for _, p := range parts[:min(len(parts), maxNamed)] {
		labels = append(labels, render.ValidUTF8([]byte(p.Label())))
	}
	if len(parts) > maxNamed {
		labels = append(labels, fmt.Sprintf("and %d more", len(parts)-maxNamed))
	}
	return strings.Join(labels, ", ")
}

// maxNumbers exceeds the number of elements of any task.
const maxNumbers = 1 << 17

// parseNumbers reads the value of --only.
func parseNumbers(list string) (numbers []uint32, err error) {
	for word := range strings.SplitSeq(list, ",") {
		first, last, isRange := strings.Cut(word, "-")
		if !isRange {
			last = first
		}
		from, err := strconv.ParseUint(first, 10, 31)
		to, bad := strconv.ParseUint(last, 10, 31)
		if err != nil || bad != nil || from == 0 || to < from || uint64(len(numbers))+to-from >= maxNumbers {
			return nil, call.Usagef("--only %s: must be numbers of elements, like 3,7-9", list)
		}
		for n := from; n <= to; n++ {
			numbers = append(numbers, uint32(n))
		}
	}
	return numbers, nil
}
