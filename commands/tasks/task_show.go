package tasks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/commands/tasks/follow"
	"hb/commands/tasks/taskopt"
	"hb/core/api"
	"hb/core/client"
	"hb/core/tasks/confine"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

func runTaskShow(c *call.Call) error {
	id, err := taskArg(c)
	if err == nil {
		id, err = resolveName(c, id)
	}
	if err != nil {
		return err
	}
	return showTask(c, id, func(ctx context.Context, cl *client.Client, id string) (*api.Task, error) {
		return cl.TaskWithCopies(ctx, id)
	})
}

// showTask asks for a task and shows it.
func showTask(c *call.Call, id string, ask func(context.Context, *client.Client, string) (*api.Task, error)) error {
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	task, err := ask(ctx, cl, id)
	if err != nil {
		return err
	}
	if c.Format != "plain" {
		addChanges(ctx, c, cl, task)
	}
	silent := follow.SilentMachines(ctx, cl, task)
	if c.Command.Name == "cancel" && task.Exec { // a script may not look at the record
		for _, sentence := range silent {
			c.Console().Notef("hb: %s; hb ends it if that machine returns within an hour", render.Safe(sentence))
		}
		silent = nil
	}
	for _, retry := range task.RetriedAs {
		if c.Command.Name == "cancel" && !api.IsFinal(retry.Status) {
			c.Warn("task "+task.ID+" had ended, and its retry goes on", "hb task cancel "+retry.ID)
		}
	}
	switch {
	case c.IsJSON():
		return render.JSON(c.Stdout, task)
	case c.Format == "plain":
		return (&render.Table{Rows: [][]string{{task.ID, task.Name, task.Status, render.Text(task.Reason),
			strconv.Itoa(len(task.Attempts)), render.Number(task.Exit), render.Command(task.Name, task.Argv, task.Args)}}}).Plain(c.Stdout)
	}
	if e := cl.WaitingElement(ctx, task); task.Waiting == nil && e != nil {
		task.Waiting, task.WaitingCause = e.Waiting, e.WaitingCause
	}
	return printTask(c, task, append(silent, follow.Problems(ctx, cl, task)...))
}

// printTask prints a task's properties, its attempts and the tail of its output.
func printTask(c *call.Call, t *api.Task, problems []string) error {
	command := shellwords.Join(render.CommandWords(t.Name, t.Argv, t.Args)...)
	facts := [][2]string{{"task", t.ID}, {"name", t.Name}, {"command", command}, {"status", statusOf(t)}}
	add := func(name, value string) {
		if value != "" {
			facts = append(facts, [2]string{name, value})
		}
	}
	add("item", render.Text(t.Item))
	if t.ItemLost != nil {
		add("item", "unknown: "+*t.ItemLost)
	}
	add("reason", render.Text(t.Reason))
	add("retry of", t.RetryOf)
	for _, retry := range t.RetriedAs {
		add("retried as", retry.ID+" ("+retry.Status+")")
	}
	for _, problem := range problems {
		add("note", problem)
	}
	add("waiting", render.LocalTimes(render.Text(t.Waiting), time.Local))
	add("transfer", t.Transfer)
	waitsFor, options := taskopt.TaskFacts(t, c.FormatTime)
	facts = append(facts, waitsFor...)
	add("led to by", strings.Join(t.Chain, ", "))
	add("exit", render.Number(t.Exit))
	facts = append(facts, options...)
	add("files", render.BlobSize(t.Files))
	add("input", render.BlobSize(t.Input))
	add("index", t.Index)
	add("submitted", c.FormatTime(t.Submitted))
	add("by", render.Text(t.By))
	add("ended", c.FormatTime(t.Ended))
	if n := len(t.Attempts); n > 0 {
		add("chosen as", render.Text(t.Attempts[n-1].Why))
	}
	add("given back", givenBack(t.Attempts))
	add("results", elementResultsText(t))
	if t.Result != nil {
		add("error", render.Text(t.Result.Error))
		add("results", resultsText(t))
		addUsage(t, add)
		if n := t.Result.EndedChildren; n > 0 {
			add("left running", render.Processes(int(n))+", which ended with it")
		}
		if len(t.Result.Unlimited) > 0 {
			add("no limits", confine.NoLimits(t.Result.Unlimited))
		}
	}
	errs := []error{render.Pairs(c.Stdout, facts, c.Width(), c.Color(), "command"), printChanges(c, t.Changes), printAttempts(c, t), printElements(c, t), printCandidates(c, t)}
	if t.Result != nil {
		errs = append(errs, printTail(c, t.ID, "stdout", t.Result.StdoutTail), printTail(c, t.ID, "stderr", t.Result.StderrTail))
	}
	return errors.Join(errs...)
}

// statusOf returns the status of a task for people. A task with elements counts as running from its submit on.
func statusOf(t *api.Task) string {
	hasBegun := slices.ContainsFunc(t.Elements, func(e api.Element) bool { return e.Status != api.Queued })
	if t.Status == api.Running && len(t.Elements) > 0 && !hasBegun {
		return t.Status + ", but nothing has started yet"
	}
	return t.Status
}

// resultsText says where the output and files of a task are, or returns "".
func resultsText(t *api.Task) string {
	switch r := t.Result; {
	case len(t.Attempts) == 0:
		return ""
	case r.CopyState == api.ResultsLost:
		return "lost: no machine of the cluster has them"
	case r.CopyState == api.ResultsAway:
		return "on no member that answers"
	case r.NotCopied != "":
		return "only on " + t.Attempts[len(t.Attempts)-1].Node + ": " + r.NotCopied
	case r.Copies == 1:
		return "copied to 1 member"
	case r.Copies > 1:
		return fmt.Sprintf("copied to %d members", r.Copies)
	}
	return ""
}

// elementResultsText says where the results of a task's elements are, or returns "".
func elementResultsText(t *api.Task) string {
	r := t.ElementResults
	if r == nil {
		return ""
	}
	total := max(uint32(len(t.Elements)), t.Array)
	text := fmt.Sprintf("%d of %d handed over", r.HandedOver, total)
	if r.Uncopied > 0 {
		text += fmt.Sprintf("; %d only on %s", r.Uncopied, hostlist.Some(r.OnlyOn))
	}
	if r.Lost > 0 {
		text += fmt.Sprintf("; %d lost", r.Lost)
	}
	if r.Away > 0 {
		text += fmt.Sprintf("; %d on no member that answers", r.Away)
	}
	if others := total - r.HandedOver - r.Uncopied - r.Lost - r.Away; others > 0 {
		text += fmt.Sprintf("; %d without a result to hand over so far", others)
	}
	return text
}

// givenBack says which attempts were given back unstarted, and why the last of them was. It returns "" if none was.
func givenBack(attempts []api.Attempt) string {
	count := 0
	var last api.Attempt
	for _, a := range attempts {
		if a.GivenBack != "" {
			count++
			last = a
		}
	}
	switch count {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("attempt %d, unstarted; %s", last.N, render.Safe(last.GivenBack))
	}
	return fmt.Sprintf("%d attempts, unstarted, the last of them attempt %d; %s", count, last.N, render.Safe(last.GivenBack))
}

func printAttempts(c *call.Call, t *api.Task) error {
	if len(t.Attempts) == 0 {
		return nil
	}
	table := &render.Table{Header: []string{"TRY", "NODE", "STARTED", "ENDED", "EXIT", "SIGNAL", "OUTCOME", "FENCE"}, Drop: []string{"STARTED", "FENCE", "ENDED"}}
	for _, a := range t.Attempts {
		table.Rows = append(table.Rows, []string{
			strconv.Itoa(int(a.N)), a.Node, c.FormatTime(a.Started), c.FormatTime(a.Ended),
			render.Number(a.Exit), render.Number(a.Signal), render.Text(a.Outcome), a.Fence,
		})
	}
	if _, err := fmt.Fprintln(c.Stdout); err != nil {
		return err
	}
	return table.Write(c.Stdout, c.Width(), c.Color())
}

// printCandidates prints the members that could run a waiting task.
func printCandidates(c *call.Call, t *api.Task) error {
	if len(t.Candidates) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(c.Stdout); err != nil {
		return err
	}
	few, rest := bestCandidates(c, &api.Explanation{Candidates: t.Candidates})
	if err := candidateTable(few).Write(c.Stdout, c.Width(), c.Color()); err != nil {
		return err
	}
	_, err := io.WriteString(c.Stdout, rest)
	return err
}

// printElements prints the status of each element, and the members that were not reached.
func printElements(c *call.Call, t *api.Task) error {
	table := &render.Table{Header: []string{"ELEMENT", "NODE", "STATUS", "EXIT"}, Paint: "STATUS"}
	lines := slices.ContainsFunc(t.Elements, func(e api.Element) bool { return e.Item != nil })
	steps := slices.ContainsFunc(t.Elements, func(e api.Element) bool { return e.Step != nil })
	elements := t.Elements
	if !steps {
		table.Header, table.Drop = append(table.Header, "TOOK"), []string{"TOOK"}
	}
	switch {
	case lines:
		table.Header, table.Shrink = append(table.Header, "ITEM"), []string{"ITEM"}
	case steps:
		table.Header, table.Drop = append(table.Header, "STEP", "STARTED", "ENDED"), []string{"ENDED", "STARTED"}
		elements = slices.SortedStableFunc(slices.Values(elements), api.CompareStarts)
	}
	isSummary := c.Command.Name == "cancel" && len(elements) > console.ManyRows
	well, crowd := 0, isSummary || c.Console().Crowded(len(t.Elements))
	unrun := 0
	failed := 0
	for _, e := range elements {
		if crowd && e.Status == api.Cancelled && e.Node == nil {
			unrun++
			continue
		}
		if isSummary && api.IsFinal(e.Status) && e.Status != api.Succeeded {
			failed++
			continue
		}
		if crowd && e.Status == "succeeded" {
			well++
			continue
		}
		row := []string{strconv.Itoa(int(e.N)), render.Text(e.Node), e.Status, render.Number(e.Exit)}
		if !steps {
			row = append(row, tookText(e))
		}
		switch {
		case lines:
			row = append(row, render.Text(e.Item))
		case steps:
			row = append(row, render.Text(e.Step), c.FormatTime(e.Started), c.FormatTime(e.Ended))
		}
		table.Rows = append(table.Rows, row)
	}
	for _, m := range t.Missing {
		if c.Format == "table" {
			m.Why = follow.MissingReason(m.Why)
		}
		table.Rows = append(table.Rows, []string{"", m.Node, "not reached: " + m.Why, ""})
	}
	if crowd {
		if _, err := fmt.Fprintf(c.Stdout, "\n%d of %d elements succeeded\n", well, max(len(t.Elements), int(t.Array))); err != nil {
			return err
		}
	}
	if failed > 0 {
		if _, err := fmt.Fprintf(c.Stdout, "%d did not; hb task show lists them\n", failed); err != nil {
			return err
		}
	}
	unrecorded := max(0, int(t.Array)-len(elements))
	if unrun > 0 {
		if _, err := fmt.Fprintf(c.Stdout, "\n%d elements were cancelled before they ran\n", unrun+unrecorded); err != nil {
			return err
		}
	} else if unrecorded > 0 && len(elements) > 0 && !crowd {
		c.Console().Notef("the table has %d of %d elements; the others have not run", len(elements), t.Array)
	}
	if len(table.Rows) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(c.Stdout); err != nil {
		return err
	}
	return table.Write(c.Stdout, c.Width(), c.Color())
}

// tookText returns how long an element has run, or "" unless it has run and ended.
func tookText(e api.Element) string {
	if e.Took == 0 {
		return ""
	}
	return render.RunTime(e.Took)
}

// shownLines and shownBytes limit how much of each stream hb task show prints.
const shownLines, shownBytes = 20, 2 << 10

// printTail shows the end of a stream, line by line, each made safe.
func printTail(c *call.Call, id, name, tail string) error {
	if tail == "" {
		return nil
	}
	lines, more := lastLines(tail)
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s:\n", name)
	for _, line := range lines {
		b.WriteString("  " + render.Safe(line) + "\n")
	}
	if more {
		fmt.Fprintf(&b, "  … hb logs %s shows all\n", id)
	}
	_, err := fmt.Fprint(c.Stdout, b.String())
	return err
}

// lastLines returns the lines of text that are shown, and whether any were cut before them.
func lastLines(text string) (lines []string, more bool) {
	if over := len(text) - shownBytes; over > 0 {
		text, more = strings.ToValidUTF8(text[over:], ""), true
		if _, whole, is := strings.Cut(text, "\n"); is && whole != "" { // the first may be half of one
			text = whole
		}
	}
	lines = strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if over := len(lines) - shownLines; over > 0 {
		lines, more = lines[over:], true
	}
	return lines, more
}
