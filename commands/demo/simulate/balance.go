package simulate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/console"
	"hb/commands/demo/simulate/chart"
	"hb/commands/render"
	"hb/core/sim/balance"
	"hb/core/sim/lab"
)

// balanceDocument is what hb simulate balance prints as JSON.
type balanceDocument struct {
	Schema string       `json:"schema"`
	Seed   uint64       `json:"seed"`
	Rows   []balanceRow `json:"rows"`
}

type balanceRow struct {
	Policy       string  `json:"policy"`
	Members      int     `json:"members"`
	Slots        int     `json:"slots"`
	Speeds       string  `json:"speeds"`
	TasksPerSlot int     `json:"tasks_per_slot"`
	Sizes        string  `json:"sizes"`
	Estimates    string  `json:"estimates"`
	Error        float64 `json:"error"`
	Stale        float64 `json:"stale_seconds"`
	Arrivals     string  `json:"arrivals"`
	Others       float64 `json:"others_share"`
	Straggler    float64 `json:"straggler"`
	Runs         int     `json:"runs"`
	Makespan     float64 `json:"makespan_seconds"`
	Bound        float64 `json:"bound_seconds"`
	Over         float64 `json:"makespan_over_bound"`
	Worst        float64 `json:"worst_over_bound"`
	Imbalance    float64 `json:"imbalance"`
	Spared       *int    `json:"spared_after_reports"` // at most; null without a straggler
	// What tasks need, like cpus=1-4, and what members have of it.
	Needs []string `json:"needs,omitempty"`
	Has   []string `json:"has,omitempty"`
	// Makespan over what any policy needs on average that must learn how long tasks take; null
	// with known estimates.
	Learning *float64 `json:"makespan_over_learning_bound"`
}

// balanceRuns holds a case and the results of its runs.
type balanceRuns struct {
	balance.Case
	results []*balance.Result
}

// row returns the means over the runs. Worst and Spared are maxima.
func (b *balanceRuns) row() balanceRow {
	out := balanceRow{
		Policy: b.Policy, Members: b.Members, Slots: b.Slots, Speeds: fmt.Sprintf("%g-%g", b.Low, b.High), TasksPerSlot: b.TasksPerSlot,
		Sizes: b.Sizes, Estimates: b.Estimates, Error: b.Error, Stale: b.Stale.Seconds(), Arrivals: b.Arrivals,
		Others: b.Others, Straggler: b.Straggler, Runs: len(b.results),
	}
	for _, r := range b.Needs {
		out.Needs = append(out.Needs, r.Word())
	}
	for _, a := range b.Has {
		out.Has = append(out.Has, a.Word())
	}
	n := float64(len(b.results))
	if b.Estimates == balance.Learned {
		out.Learning = new(float64)
	}
	for _, r := range b.results {
		if out.Learning != nil {
			*out.Learning += float64(r.Makespan) / float64(r.Possible) / n
		}
		out.Makespan += r.Makespan.Seconds() / n
		out.Bound += r.Bound.Seconds() / n
		out.Over += r.Ratio() / n
		out.Worst = max(out.Worst, r.Ratio())
		out.Imbalance += r.Imbalance / n
		if b.Straggler > 0 && (out.Spared == nil || *out.Spared < r.SparedAfter) {
			out.Spared = &r.SparedAfter
		}
	}
	return out
}

// columns returns the figures of the JSON document, under the same names.
func (b *balanceRuns) columns() []column {
	r := b.row()
	value := func(name string, v float64) column { return column{name, strconv.FormatFloat(v, 'g', -1, 64)} }
	count := func(name string, n int) column { return column{name, strconv.Itoa(n)} }
	spared := ""
	if r.Spared != nil {
		spared = strconv.Itoa(*r.Spared)
	}
	return []column{
		{"policy", r.Policy}, count("members", r.Members), count("slots", r.Slots), {"speeds", r.Speeds}, count("tasks_per_slot", r.TasksPerSlot),
		{"sizes", r.Sizes}, {"estimates", r.Estimates}, value("error", r.Error), value("stale_seconds", r.Stale), {"arrivals", r.Arrivals},
		value("others_share", r.Others), value("straggler", r.Straggler), count("runs", r.Runs),
		value("makespan_seconds", r.Makespan), value("bound_seconds", r.Bound), value("makespan_over_bound", r.Over),
		value("worst_over_bound", r.Worst), value("imbalance", r.Imbalance), {"spared_after_reports", spared},
		{"needs", strings.Join(r.Needs, " ")}, {"has", strings.Join(r.Has, " ")}, {"makespan_over_learning_bound", digits(r.Learning, -1)},
	}
}

// balancePanels plots each policy against the speed of the fastest member, with a panel for
// each combination of the other parameters.
func balancePanels(rows []*balanceRuns) []chart.Panel {
	var panels []chart.Panel
	at := map[string]int{}
	colours, lines := map[string]int{}, map[string]int{}
	for i, policy := range balance.Policies() {
		colours[policy] = i
	}
	for _, b := range rows {
		title := fmt.Sprintf("%s sizes, %s, %s, %d members", b.Sizes, b.Estimates, b.Arrivals, b.Members)
		i, known := at[title]
		if !known {
			i = len(panels)
			at[title] = i
			panels = append(panels, chart.Panel{Title: title, X: "speed of the fastest member (slowest: " + strconv.FormatFloat(b.Low, 'g', -1, 64) + ")",
				Y: "makespan / lower bound", LogX: true, LogY: true})
		}
		p := &panels[i]
		key := title + b.Policy
		k, drawn := lines[key]
		if !drawn {
			k = len(p.Series)
			lines[key] = k
			p.Series = append(p.Series, chart.Series{Name: b.Policy + " (bar to the worst)", Colour: colours[b.Policy]})
		}
		s, row := &p.Series[k], b.row()
		s.X, s.Y = append(s.X, b.High), append(s.Y, row.Over)
		s.Low, s.High = append(s.Low, row.Over), append(s.High, row.Worst)
	}
	for i := range panels {
		p := &panels[i]
		for _, s := range p.Series {
			p.Marks = append(p.Marks, s.X...)
		}
		var low, high float64
		for n, x := range p.Marks {
			if n == 0 {
				low, high = x, x
			}
			low, high = min(low, x), max(high, x)
		}
		for k := range p.Series {
			p.Series[k].X = dodge(p.Series[k].X, k, len(p.Series), true)
		}
		p.Series = append(p.Series, chart.Series{Name: "the best possible", Theory: true, X: []float64{low, high * 1.0001}, Y: []float64{1, 1}})
	}
	return panels
}

// runBalance runs each case runs times, in parallel. The bar counts only the runs with hb's
// scheduler, which take nearly all of the time.
func runBalance(c *console.Console, cases []balance.Case, runs int) []*balanceRuns {
	rows := make([]*balanceRuns, len(cases))
	var hb, others []*balance.Result
	for i, k := range cases {
		rows[i] = &balanceRuns{Case: k}
		for range runs {
			r := &balance.Result{Case: k}
			rows[i].results = append(rows[i].results, r)
			if k.Policy == balance.HB {
				hb = append(hb, r)
			} else {
				others = append(others, r)
			}
			k.Seed++
		}
	}
	run := func(results []*balance.Result, progress func(float64)) {
		lab.SideBySide(len(results), progress, func(i int, progress func(float64)) { *results[i] = *results[i].Run(progress) })
	}
	run(others, nil)
	bar, begun := c.NewBar(), time.Now()
	run(hb, func(share float64) { bar.Estimate(begun, share) })
	bar.Clear()
	return rows
}

func printBalance(c *console.Console, rows []*balanceRuns, o Output) error {
	switch {
	case o.CSV:
		return writeTable(c.Stdout, rows, (*balanceRuns).columns, ',', true)
	case c.Form == "plain":
		return writeTable(c.Stdout, rows, (*balanceRuns).columns, '\t', false)
	}
	doc := balanceDocument{Schema: "hb.balance/1", Seed: o.Seed}
	t := &render.Table{Header: []string{"POLICY", "MEMBERS", "SPEEDS", "SIZES", "ESTIMATES", "ARRIVALS", "MAKESPAN", "BOUND", "OVER", "WORST", "IMBALANCE"}}
	if rows[0].Straggler > 0 {
		t.Header = append(t.Header, "SPARED")
	}
	learned := slices.ContainsFunc(rows, func(r *balanceRuns) bool { return r.Estimates == balance.Learned })
	if learned {
		t.Header = append(t.Header, "LEARNING")
	}
	var records []any
	for _, r := range rows {
		row := r.row()
		doc.Rows = append(doc.Rows, row)
		records = append(records, render.Record("hb.balanced/1", row))
		cells := []string{
			r.Policy, strconv.Itoa(r.Members), row.Speeds, r.Sizes, r.Estimates, r.Arrivals, fixedDigits(row.Makespan, 1), fixedDigits(row.Bound, 1),
			fixedDigits(row.Over, 3), fixedDigits(row.Worst, 3), fixedDigits(row.Imbalance, 3),
		}
		if row.Spared != nil {
			cells = append(cells, strconv.Itoa(*row.Spared))
		}
		if learned {
			cells = append(cells, "")
		}
		if row.Learning != nil {
			cells[len(cells)-1] = fixedDigits(*row.Learning, 3)
		}
		t.Rows = append(t.Rows, cells)
	}
	return c.Print(doc, records, t)
}

func fixedDigits(v float64, n int) string { return strconv.FormatFloat(v, 'f', n, 64) }
