package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/console"
	"hb/commands/follow"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/tasks/runnerd"
)

// runTaskWait waits for each task, and exits with the code of the first that did not succeed.
func runTaskWait(c *call) error {
	if len(c.words) == 0 {
		_, err := taskWord(c)
		return err
	}
	ctx, cancel := c.waitContext()
	defer cancel()
	var first error
	for _, word := range c.words {
		id, err := c.wholeID(word)
		if err == nil {
			err = waitForTask(ctx, c, id)
		}
		if first == nil {
			first = err
		} else if err != nil && ctx.Err() == nil {
			console.Report(c.stderr, err, c.quiet)
		}
	}
	return first
}

func waitForTask(ctx context.Context, c *call, id string) error {
	cl, err := c.client()
	if err != nil {
		return err
	}
	return follow.Wait(ctx, c.console(), cl, id)
}

func runTaskShow(c *call) error {
	id, err := taskWord(c)
	if err != nil {
		return err
	}
	return aboutTask(c, id, func(ctx context.Context, cl *client.Client, id string) (*api.Task, error) {
		return cl.Task(ctx, id)
	})
}

// runTaskCancel cancels each task, also behind one that cannot be.
func runTaskCancel(c *call) error {
	if c.IsSet("by") {
		return cancelByUser(c, c.String("by"))
	}
	var failed error
	if len(c.words) == 0 {
		_, failed = taskWord(c)
	}
	for i, word := range c.words {
		id, err := c.wholeID(word)
		if err == nil {
			err = aboutTask(c, id, func(ctx context.Context, cl *client.Client, id string) (*api.Task, error) {
				return cl.Cancel(ctx, id)
			})
		}
		if err == nil {
			continue
		}
		if failed = err; i < len(c.words)-1 {
			console.Report(c.stderr, err, c.quiet)
		}
	}
	return failed
}

func runTaskRetry(c *call) error {
	id, err := taskWord(c)
	if err != nil {
		return err
	}
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	var only []uint32
	if c.IsSet("only") {
		if only, err = parseNumbers(c.String("only")); err != nil {
			return err
		}
	}
	got, err := cl.RetryElements(ctx, id, c.Bool("failed"), only)
	if err != nil {
		return err
	}
	c.warnOfDroppedOrder(ctx, cl, id)
	return c.printMade(got)
}

// aboutTask asks for a task and shows it.
func aboutTask(c *call, id string, ask func(context.Context, *client.Client, string) (*api.Task, error)) error {
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	task, err := ask(ctx, cl, id)
	if err != nil {
		return err
	}
	switch {
	case c.isJSON():
		return render.JSON(c.stdout, task)
	case c.form == "plain":
		return (&render.Table{Rows: [][]string{{task.ID, task.Name, task.Status, orEmpty(task.Reason),
			strconv.Itoa(len(task.Attempts)), number(task.Exit), render.Command(task.Name, task.Argv, task.Args)}}}).Plain(c.stdout)
	}
	if e := cl.WaitingElement(ctx, task); task.Waiting == nil && e != nil {
		task.Waiting, task.WaitingCause = e.Waiting, e.WaitingCause
	}
	return printTask(c, task)
}

// printTask shows a task on a page: facts, attempts, the ends of its output.
func printTask(c *call, t *api.Task) error {
	facts := [][2]string{{"task", t.ID}, {"name", t.Name}, {"command", render.Command(t.Name, t.Argv, t.Args)}, {"status", t.Status}}
	add := func(name, value string) {
		if value != "" {
			facts = append(facts, [2]string{name, value})
		}
	}
	add("item", orEmpty(t.Item))
	if t.ItemLost != nil {
		add("item", "unknown: "+*t.ItemLost)
	}
	add("reason", orEmpty(t.Reason))
	add("waiting", render.LocalTimes(orEmpty(t.Waiting), time.Local))
	add("after", strings.Join(t.After, " "))
	add("after end", strings.Join(t.AfterEnded, " "))
	add("at", c.when(t.At))
	add("led to by", strings.Join(t.Chain, ", "))
	add("exit", number(t.Exit))
	add("key", orEmpty(t.Key))
	add("on", orEmpty(t.On))
	add("where", strings.Join(t.Where, " "))
	if t.Once {
		add("once", "yes")
	}
	if t.Retries > 0 {
		add("retries", strconv.Itoa(int(t.Retries)))
	}
	if t.Priority != "normal" {
		add("priority", t.Priority)
	}
	if t.Weight != nil {
		add("weight", fmt.Sprintf("%gs", *t.Weight))
	}
	if t.Keep != nil {
		add("keep", fmt.Sprintf("%gs", *t.Keep))
	}
	add("prefer", orEmpty(t.Prefer))
	add("exclusive", orEmpty(t.Exclusive))
	add("needs", strings.Join(t.Need, " "))
	add("at most", strings.Join(t.AtMost, " "))
	add("on failure", orEmpty(t.OnFailure))
	if t.TimeLimit != nil {
		add("time limit", fmt.Sprintf("%gs", *t.TimeLimit))
	}
	add("environment", strings.Join(t.Env, " "))
	add("directory", orEmpty(t.Cwd))
	add("files", render.BlobSize(t.Files))
	add("input", render.BlobSize(t.Input))
	add("index", t.Index)
	add("submitted", c.when(t.Submitted))
	add("by", orEmpty(t.By))
	add("ended", c.when(t.Ended))
	if n := len(t.Attempts); n > 0 {
		add("chosen as", orEmpty(t.Attempts[n-1].Why))
	}
	if t.Result != nil {
		add("error", orEmpty(t.Result.Error))
		if len(t.Elements) == 0 { // each element has its own
			add("cpu", fmt.Sprintf("%.3fs", t.Result.CPU))
			add("memory", memoryOf(t.Result))
		}
		if n := t.Result.EndedChildren; n > 0 {
			add("left running", render.Processes(int(n))+", which ended with it")
		}
		if len(t.Result.Unlimited) > 0 {
			add("no limits", runnerd.NoLimits(t.Result.Unlimited))
		}
	}
	errs := []error{render.Pairs(c.stdout, facts, c.width(), c.color()), printAttempts(c, t), printElements(c, t), printCandidates(c, t)}
	if t.Result != nil {
		errs = append(errs, printTail(c, t.ID, "stdout", t.Result.StdoutTail), printTail(c, t.ID, "stderr", t.Result.StderrTail))
	}
	return errors.Join(errs...)
}

// memoryOf is the most that a task had resident, where that is known.
func memoryOf(r *api.Result) string {
	if r.MaxRSS == nil {
		return "-"
	}
	return fmt.Sprintf("%.1f MiB", float64(*r.MaxRSS)/(1<<20))
}

func printAttempts(c *call, t *api.Task) error {
	if len(t.Attempts) == 0 {
		return nil
	}
	table := &render.Table{Header: []string{"TRY", "NODE", "STARTED", "ENDED", "EXIT", "SIGNAL", "OUTCOME", "FENCE"}, Shrink: []int{1}, Drop: []int{2, 7, 3}}
	for _, a := range t.Attempts {
		table.Rows = append(table.Rows, []string{
			strconv.Itoa(int(a.N)), a.Node, c.when(a.Started), c.when(a.Ended),
			number(a.Exit), number(a.Signal), orEmpty(a.Outcome), a.Fence,
		})
	}
	if _, err := fmt.Fprintln(c.stdout); err != nil {
		return err
	}
	return table.Write(c.stdout, c.width(), c.color())
}

// printCandidates shows how the members look that a task waits for.
func printCandidates(c *call, t *api.Task) error {
	if len(t.Candidates) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(c.stdout); err != nil {
		return err
	}
	few, rest := c.nearest(&api.Explanation{Candidates: t.Candidates})
	if err := tableOf(few).Write(c.stdout, c.width(), c.color()); err != nil {
		return err
	}
	_, err := io.WriteString(c.stdout, rest)
	return err
}

// printElements shows how far each element is, and who has none.
func printElements(c *call, t *api.Task) error {
	table := &render.Table{Header: []string{"ELEMENT", "NODE", "STATUS", "EXIT"}, Shrink: []int{1}, Paint: 3}
	lines := slices.ContainsFunc(t.Elements, func(e api.Element) bool { return e.Item != nil })
	steps := slices.ContainsFunc(t.Elements, func(e api.Element) bool { return e.Step != nil })
	elements := t.Elements
	switch {
	case lines:
		table.Header, table.Shrink = append(table.Header, "ITEM"), []int{4, 1}
	case steps:
		table.Header, table.Drop = append(table.Header, "STEP", "STARTED", "ENDED"), []int{6, 5}
		elements = slices.SortedStableFunc(slices.Values(elements), compareStarts)
	}
	well, crowd := 0, c.console().Crowded(len(t.Elements))
	for _, e := range elements {
		if crowd && e.Status == "succeeded" {
			well++
			continue
		}
		row := []string{strconv.Itoa(int(e.N)), orEmpty(e.Node), e.Status, number(e.Exit)}
		switch {
		case lines:
			row = append(row, orEmpty(e.Item))
		case steps:
			row = append(row, orEmpty(e.Step), c.when(e.Started), c.when(e.Ended))
		}
		table.Rows = append(table.Rows, row)
	}
	for _, m := range t.Missing {
		if c.form == "table" {
			m.Why = follow.MissingReason(m.Why)
		}
		table.Rows = append(table.Rows, []string{"", m.Node, "not reached: " + m.Why, ""})
	}
	if crowd {
		if _, err := fmt.Fprintf(c.stdout, "\n%d of %d elements succeeded\n", well, len(t.Elements)); err != nil {
			return err
		}
	}
	if len(table.Rows) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(c.stdout); err != nil {
		return err
	}
	return table.Write(c.stdout, c.width(), c.color())
}

// compareStarts orders steps by when they started, and puts those last that have not.
func compareStarts(a, b api.Element) int {
	switch {
	case a.Started != nil && b.Started != nil:
		return a.Started.Compare(*b.Started)
	case a.Started != nil:
		return -1
	case b.Started != nil:
		return 1
	}
	return 0
}

// What hb tasks show prints of each stream at most; a task's record may keep
// thousands of lines of it.
const shownLines, shownBytes = 20, 2 << 10

// printTail shows the end of a stream, line by line, each made safe.
func printTail(c *call, id, name, tail string) error {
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
	_, err := fmt.Fprint(c.stdout, b.String())
	return err
}

// lastLines are the last lines of a text, as many as are shown; more says that
// something stood before them.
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
