package tasks

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"hb/commands/render"
	"hb/core/api"
)

const (
	// shortID is the least length of an ID on a terminal: the time in milliseconds, and 12 more bits.
	shortID = 12
	// hookID is the length that tells a task from the one that its --on-failure has started.
	hookID = 20
)

// The widths of a terminal from which the list has more columns, or longer forms of them.
const (
	usualTerminal = 80
	roomyTerminal = 100
	wideTerminal  = 140
	hugeTerminal  = 200
)

// A terminalList lays out hb tasks for a terminal. The width chooses the columns, so that no long
// name, reason or command can push one out.
type terminalList struct {
	width int
	by    bool // the user has asked for the submitters
	now   time.Time
}

// table returns the table of the tasks.
func (l terminalList) table(tasks []api.TaskRow) *render.Table {
	idWidth := taskIDLength
	if l.width < wideTerminal {
		idWidth = idLength(tasks)
	}
	hasAge := l.width >= usualTerminal && l.width < roomyTerminal && !l.by && idWidth < hookID
	columns := []struct {
		title string
		shown bool
		cell  func(*api.TaskRow) string
	}{
		{"ID", true, func(t *api.TaskRow) string { return t.ID[:min(len(t.ID), idWidth)] }},
		{"NAME", true, func(t *api.TaskRow) string { return cmp.Or(render.Text(t.Schedule), t.Name) }},
		{"STATUS", true, func(t *api.TaskRow) string { return t.Status }},
		{"NODE", true, render.TaskMachines},
		{"BY", l.by || l.width >= hugeTerminal, func(t *api.TaskRow) string { return render.Text(t.By) }},
		{"TRY", l.width >= wideTerminal, tryColumn},
		{"AGE", hasAge, l.age},
		{"SUBMITTED", l.width >= roomyTerminal, func(t *api.TaskRow) string { return l.time(t.Submitted) }},
		{"ENDED", l.width >= hugeTerminal, func(t *api.TaskRow) string { return l.time(t.Ended) }},
		{"TOOK", true, func(t *api.TaskRow) string { return render.TaskTime(t, l.now) }},
		{"EXIT", l.width >= roomyTerminal, func(t *api.TaskRow) string { return render.Number(t.Exit) }},
		{"COMMAND", true, func(t *api.TaskRow) string { return l.remark(t, idWidth) + render.Command(t.Name, t.Argv, t.Args) }},
	}
	table := &render.Table{Paint: "STATUS", KeepEnd: []string{"NAME", "NODE"}, Cuts: l.cuts(tasks), Rows: make([][]string, len(tasks))}
	for _, column := range columns {
		if !column.shown {
			continue
		}
		table.Header = append(table.Header, column.title)
		for i := range tasks {
			table.Rows[i] = append(table.Rows[i], column.cell(&tasks[i]))
		}
	}
	return table
}

// cuts returns the order in which the columns give up room. People type the names that they see, so
// commands go first. The progress of a list goes last, unless the terminal is too narrow for both.
func (l terminalList) cuts(tasks []api.TaskRow) []render.Cut {
	progress := 0
	for i := range tasks {
		progress = max(progress, len("() "+render.TaskProgress(&tasks[i])))
	}
	if l.width < usualTerminal {
		progress = 0
	}
	return []render.Cut{
		{Column: "COMMAND", To: 40}, {Column: "NODE", To: 24}, {Column: "NAME", To: 32}, {Column: "BY", To: 16},
		{Column: "COMMAND", To: max(22, progress)}, {Column: "NODE", To: 16}, {Column: "NAME", To: 20},
		{Column: "COMMAND", To: max(14, progress)}, {Column: "BY", To: 10}, {Column: "NAME", To: 16},
		{Column: "NODE", To: 8}, {Column: "COMMAND", To: max(7, progress)}, {Column: "NAME", To: 8},
		{Column: "NODE", To: 4}, {Column: "NAME", To: 4}, {Column: "COMMAND", To: 7},
	}
}

// idLength returns how many characters tell the IDs of the tasks apart, and at least shortID.
func idLength(tasks []api.TaskRow) int {
	var ids []string
	length := shortID
	for i := range tasks {
		ids = append(ids, tasks[i].ID)
		if tasks[i].HookPair { // a filter may hide the other one
			length = hookID
		}
	}
	slices.Sort(ids)
	for i := 1; i < len(ids); i++ {
		for length < min(len(ids[i-1]), len(ids[i])) && ids[i-1][:length] == ids[i][:length] {
			length++
		}
	}
	return length
}

// remark returns what precedes the command: the progress of a list, what a held task waits for, or
// an exit code that has no column.
func (l terminalList) remark(t *api.TaskRow, idWidth int) string {
	text := render.TaskProgress(t)
	switch {
	case t.Status == api.Held:
		text = heldFor(t, l.now, l.startTime, idWidth)
	case text == "" && t.Status == api.Failed && t.Exit != nil && l.width < roomyTerminal:
		text = "exit " + strconv.Itoa(*t.Exit)
	}
	if text == "" {
		return ""
	}
	return fmt.Sprintf("(%s) ", text)
}

// age returns how long ago a task was submitted, in its largest unit.
func (l terminalList) age(t *api.TaskRow) string {
	if t.Submitted == nil {
		return ""
	}
	switch d := max(0, l.now.Sub(*t.Submitted)); {
	case d < time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	default:
		return fmt.Sprintf("%dd", d/(24*time.Hour))
	}
}

// time formats a time as exactly as the terminal has room for.
func (l terminalList) time(t *time.Time) string {
	switch {
	case t == nil:
		return ""
	case l.width >= hugeTerminal:
		return t.Local().Format(time.DateTime)
	}
	return render.ShortTime(*t, l.now)
}

// startTime is like time, but leaves out today's date.
func (l terminalList) startTime(t *time.Time) string {
	if t.Local().Format(time.DateOnly) == l.now.Local().Format(time.DateOnly) {
		return t.Local().Format(time.TimeOnly)
	}
	return l.time(t)
}
