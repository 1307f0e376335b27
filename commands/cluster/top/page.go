package top

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/problems"
)

// Page returns what to show.
func (v *View) Page() *render.Page {
	p := &render.Page{Head: v.head(), Table: v.table(), Selected: v.selected}
	if v.help {
		p.Over = helpLines()
		return p
	}
	p.Foot = v.filter.foot() + "q leave  j k choose  / find  s sort: " + v.order() + "  ? help"
	p.Tail = v.tail()
	p.Side, p.Urgent = v.side()
	if shown := v.sorted(); v.selected >= 0 && v.selected < len(shown) {
		p.Detail = memberDetail(shown[v.selected])
	}
	return p
}

// head returns the summary lines, the most important first.
func (v *View) head() [][]render.Item {
	s := v.status
	title := "cluster " + render.Text(s.Cluster.Name) + " at " + s.Name
	first := []render.Item{{Label: title, Value: problems.Health(s, s.Problems)}}
	switch {
	case v.gone != nil:
		first = []render.Item{{Label: title, Value: "no answer"}, {Value: "since " + v.since.Format("15:04:05") + ": what follows is old"}}
	case s.Plight != nil:
		first = append(first, render.Item{Value: "tasks and roles may be stale"})
	}
	leader := "unknown"
	if s.Leader.ID != nil {
		leader = cmp.Or(render.Text(s.Leader.Name), *s.Leader.ID) + ", term " + render.Text(s.Term)
	}
	var wrong []render.Item
	for _, p := range problems.Fold(s.Problems) {
		if problems.KindOf(p.Code).Scope != problems.Advice { // the table shows that
			wrong = append(wrong, render.Item{Label: string(p.Severity) + ":", Value: p.What})
		}
	}
	return [][]render.Item{
		append(first,
			render.Item{Label: "leader", Value: leader},
			render.Item{Label: "alive", Value: fmt.Sprintf("%d of %d", s.MembersAlive, s.Members)},
			render.Item{Label: "may lose", Value: render.Plural(max(0, s.VotersToSpare(v.members)), "voter")}),
		{
			{Label: "tasks: queued", Value: strconv.Itoa(s.Tasks.Queued)},
			{Label: "held", Value: strconv.Itoa(s.Tasks.Held)},
			{Label: "running", Value: strconv.Itoa(s.Tasks.Assigned)},
			{Label: "ended", Value: endedText(s)},
			{Label: "per second", Value: v.rate(v.rates.tasks)},
		}, {
			{Label: "log: index", Value: render.Index(s.Commit)},
			{Label: "to apply", Value: fmt.Sprint(max(0, position(s.Commit)-position(s.Applied)))},
			{Label: "per second", Value: v.rate(v.rates.entries)},
			{Label: "at", Value: v.at.Format(time.TimeOnly)},
		},
		wrong,
		v.progress(),
	}
}

// listsShown is how many running lists the summary names.
const listsShown = 3

// progress returns how far the oldest running lists are.
func (v *View) progress() (items []render.Item) {
	for _, t := range v.tasks.lists[:min(len(v.tasks.lists), listsShown)] {
		p := t.Progress
		text := fmt.Sprintf("%d of %d (%d%%)", p.Done, p.Total, 100*uint64(p.Done)/uint64(max(1, p.Total)))
		if p.Failed > 0 {
			text += fmt.Sprintf(", %d failed", p.Failed)
		}
		items = append(items, render.Item{Label: fmt.Sprintf("list %.24s:", cmp.Or(render.Text(t.Schedule), t.Name)), Value: text})
	}
	if len(v.tasks.lists) > listsShown {
		items = append(items, render.Item{Value: fmt.Sprintf("and %d more", len(v.tasks.lists)-listsShown)})
	}
	return items
}

// endedText returns how many tasks have ended since the node started, and how many have
// failed.
func endedText(s *api.Status) string {
	text := fmt.Sprint(endedTasks(s))
	if bad := s.Tasks.Ended["failed"] + s.Tasks.Ended["timed-out"] + s.Tasks.Ended["unknown"]; bad > 0 {
		text += fmt.Sprintf(" (%d failed)", bad)
	}
	return text
}

// rate returns the newest rate, with a plot if the terminal can show one.
func (v *View) rate(list []float64) string {
	if len(list) == 0 {
		return "-"
	}
	text := fmt.Sprintf("%-6s", rateText(list[len(list)-1]))
	if v.wide && !v.narrow() {
		const plotted = 20
		text += " " + render.Spark(append(make([]float64, max(0, plotted-len(list))), list[max(0, len(list)-plotted):]...))
	}
	return text
}

// narrow reports whether the plots would make the summary lines wrap.
func (v *View) narrow() bool {
	const enough = 100
	return v.c != nil && v.c.Width() > 0 && v.c.Width() < enough
}

// rateText formats a rate with about three digits.
func rateText(f float64) string {
	switch {
	case f >= 100:
		return strconv.FormatFloat(f, 'f', 0, 64)
	case f >= 10:
		return strconv.FormatFloat(f, 'f', 1, 64)
	}
	return strings.TrimSuffix(strconv.FormatFloat(f, 'f', 2, 64), ".00")
}

// table returns the table of members. Numbers that change have fixed widths.
func (v *View) table() *render.Table {
	t := &render.Table{
		Header: []string{"NAME", "ID", "ADDRESS", "STATUS", "SINCE", "ROLE", "STRESS", "RTT", "TASKS", "LAG", "VERSION", "TAGS"},
		Shrink: []string{"TAGS"},
		Drop:   []string{"ID", "ADDRESS", "SINCE", "VERSION", "TAGS", "RTT", "LAG", "ROLE", "STRESS"},
		Paint:  "STATUS",
	}
	for _, m := range v.sorted() {
		trip := render.RTT(m.RTT)
		if m.Self {
			trip = ""
		}
		t.Rows = append(t.Rows, []string{
			m.Name, m.ID, render.Text(m.Address), statusWords(&m), clock(m.Since, v.at), render.Role(m.Role, m.Pool), v.stress(m), render.Pad(trip, 6), render.Pad(render.Slots(m.Tasks), 5), render.Pad(v.lag(m), 5),
			render.Text(m.Version), render.Tags(m.Tags),
		})
	}
	return t
}

// clock formats t, with its date unless that is today.
func clock(t *time.Time, now time.Time) string {
	switch {
	case t == nil:
		return ""
	case t.Local().Format(time.DateOnly) == now.Local().Format(time.DateOnly):
		return t.Local().Format(time.TimeOnly)
	}
	return t.Local().Format(time.DateTime)
}

// living reports whether the figures of a member are current.
func living(m api.Member) bool { return m.Status != "dead" && m.Status != "left" }

// stress returns a member's stress, with a bar if the terminal can show one.
func (v *View) stress(m api.Member) string {
	const bar = 5
	switch {
	case m.Stress == nil || !living(m):
		return render.Pad("", 4)
	case !v.wide:
		return render.Pad(strconv.Itoa(*m.Stress), 4)
	}
	full := min(bar, (*m.Stress*bar+500)/1000)
	return render.Pad(strconv.Itoa(*m.Stress), 4) + " " + strings.Repeat("█", full) + strings.Repeat("░", bar-full)
}

// lag returns how many committed entries a member has yet to apply.
func (v *View) lag(m api.Member) string {
	if m.Applied == nil || !living(m) {
		return ""
	}
	return fmt.Sprint(max(0, position(v.status.Commit)-position(m.Applied)))
}

// position reads an index; unknown is 0.
func position(text *string) float64 {
	n, _ := strconv.ParseUint(render.Text(text), 10, 64)
	return float64(n)
}

// order returns the column by which members are sorted.
func (v *View) order() string {
	switch {
	case v.sort != "":
		return v.sort
	case v.c != nil && v.c.Crowded(len(v.members)):
		return "status"
	}
	return "name"
}

// sorted returns the members that match the filter, in the chosen order.
func (v *View) sorted() []api.Member {
	list := slices.Clone(v.members)
	if v.filter.text != "" {
		list = slices.DeleteFunc(list, func(m api.Member) bool { return !v.filter.keeps(&m) })
	}
	known := func(n *int) int {
		if n == nil {
			return -1
		}
		return *n
	}
	order := map[string]func(a, b api.Member) int{
		"status": func(a, b api.Member) int { return cmp.Compare(problems.Rank(b), problems.Rank(a)) },
		"stress": func(a, b api.Member) int { return cmp.Compare(known(b.Stress), known(a.Stress)) },
		"tasks":  func(a, b api.Member) int { return cmp.Compare(known(b.Tasks.Running), known(a.Tasks.Running)) },
		"lag":    func(a, b api.Member) int { return cmp.Compare(position(a.Applied), position(b.Applied)) },
		"rtt": func(a, b api.Member) int {
			ra, rb := -1.0, -1.0
			if a.RTT != nil {
				ra = *a.RTT
			}
			if b.RTT != nil {
				rb = *b.RTT
			}
			return cmp.Compare(rb, ra)
		},
	}
	if by := order[v.order()]; by != nil {
		slices.SortStableFunc(list, by)
	}
	return list
}

// memberDetail returns the line that describes the selected member.
func memberDetail(m api.Member) string {
	parts := []string{m.Name, m.ID, render.Text(m.Address), "hb " + render.Text(m.Version)}
	if m.Since != nil {
		parts = append(parts, m.Status+" since "+m.Since.Local().Format(time.DateTime))
	}
	if len(m.Tags) > 0 {
		parts = append(parts, render.Tags(m.Tags))
	}
	if m.Blame != nil {
		parts = append(parts, *m.Blame)
	}
	return strings.Join(parts, "  ")
}

// maxPadding is the width up to which names are aligned. A longer one shifts only its own line.
const maxPadding = 24

// side returns the lines of tasks, and how many of them are about what runs. Those come first, and
// then the tasks that wait and those that have ended.
func (v *View) side() (lines []string, running int) {
	var rows [][4]string
	add := func(t *api.TaskRow) {
		command := render.NamedCommand(t)
		if progress := render.TaskProgress(t); progress != "" {
			command = "(" + progress + ") " + command
		}
		rows = append(rows, [4]string{t.Status, cmp.Or(render.TaskTime(t, v.at), "-"), render.TaskMachines(t), command})
	}
	for i := range v.tasks.running {
		t := &v.tasks.running[i]
		add(t)
		for _, e := range v.tasks.lines[t.ID] {
			rows = append(rows, [4]string{"", "", render.Text(e.Node), strings.TrimRight(fmt.Sprintf("  #%d %s", cmp.Or(e.ItemN, e.N), render.Text(e.Item)), " ")})
		}
	}
	running = len(rows)
	for i := range v.tasks.others {
		add(&v.tasks.others[i])
	}
	status, node := 0, 0
	for _, row := range rows {
		status = max(status, len(row[0]))
		node = max(node, min(len(row[2]), maxPadding))
	}
	lines = []string{"RECENT TASKS"}
	for _, row := range rows {
		lines = append(lines, fmt.Sprintf("%6s  %-*s  %s  %s", row[1], status, row[0], render.Pad(row[2], node), row[3]))
	}
	return lines, running
}

// tail returns the lines of recent events, newest last.
func (v *View) tail() []string {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	lines, widest, events := []string{"RECENT EVENTS"}, 0, render.FoldEvents(v.events)
	events = events[max(0, len(events)-eventsShown):]
	for _, e := range events {
		widest = max(widest, min(len(e.Subject), maxPadding))
	}
	for _, e := range events {
		lines = append(lines, fmt.Sprintf("%s  %-*s  %-*s  %s", e.Time.Local().Format(time.TimeOnly),
			len("member-unreachable"), e.Kind, widest, e.Subject, render.EventDetail(&e)))
	}
	return lines
}
