package follow

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/text/hostlist"
)

// sharedText is a text that some labels have in common.
type sharedText struct {
	labels []string
	head   string // the labels, as they stand in front of the text
	text   string
}

// foldTexts groups labels by their text. On a terminal (width above 0), the labels take at
// most half of a line.
func foldTexts(texts map[string]string, width int) (groups []sharedText) {
	byText := map[string][]string{}
	for label, text := range texts { // sorted below
		byText[text] = append(byText[text], label)
	}
	for text, labels := range byText { // sorted below
		groups = append(groups, sharedText{labels, hostlist.Fold(labels), text})
	}
	slices.SortFunc(groups, func(a, b sharedText) int { return strings.Compare(a.head, b.head) })
	for i := range groups {
		g := &groups[i]
		if most := width / 2; most > 0 && len(g.head) > most {
			if comma := strings.LastIndexByte(g.head[:most], ','); comma > 0 {
				g.head = g.head[:comma+1] + "…"
			}
		}
		if len(g.labels) > 1 {
			g.head += fmt.Sprintf(" (%d)", len(g.labels))
		}
	}
	return groups
}

// noteMissing names the members that a task did not reach. With fold, or if a terminal would
// show many, it groups them by reason.
func noteMissing(c *console.Console, task *api.Task, fold bool) {
	if c.Quiet {
		return
	}
	if !fold && (c.Width() == 0 || len(task.Missing) <= hostlist.MostNames) {
		for _, m := range task.Missing {
			fmt.Fprintf(c.Stderr, "not reached: %s (%s)\n", render.Safe(m.Node), MissingReason(m.Why)+downFor(task, m.Node))
		}
		return
	}
	reasons := map[string]string{}
	for _, m := range task.Missing {
		reasons[m.Node] = MissingReason(m.Why)
	}
	for _, g := range foldTexts(reasons, c.Width()) {
		fmt.Fprintf(c.Stderr, "not reached: %s (%s)\n", render.Safe(g.head), g.text+downFor(task, g.labels...))
	}
}

// MissingReason explains the reason that a task's record gives for leaving a member out.
func MissingReason(why string) string {
	if why == ledger.NoCommands {
		return "its hb.toml lacks allow_exec = true"
	}
	return why
}

// downFor returns the shortest and longest time for which the given missing members have been
// down, or "".
func downFor(task *api.Task, nodes ...string) string {
	var times []time.Duration
	for _, m := range task.Missing {
		if m.Since != nil && m.Why == directory.Down && slices.Contains(nodes, m.Node) {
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
