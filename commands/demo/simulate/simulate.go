// Package simulate runs the experiments of hb simulate, and reports their results as tables,
// CSV, JSON and plots.
package simulate

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"

	"hb/commands/console"
	"hb/commands/demo/simulate/chart"
	"hb/commands/render"
	"hb/core"
	"hb/core/sim/balance"
	"hb/core/sim/lab"
)

// Output says how results are reported, besides the console's form.
type Output struct {
	CSV  bool
	Plot string // the file to draw to, or ""
	Seed uint64
}

// Detectors measures failure detectors in each case, and prints the results.
func Detectors(c *console.Console, cases []lab.Case, o Output) error {
	most := slices.MaxFunc(cases, func(a, b lab.Case) int {
		return cmp.Compare(a.Memory(runtime.NumCPU()), b.Memory(runtime.NumCPU()))
	})
	what := fmt.Sprintf("%s with %d members and %d crashes", most.Kind, most.Members, most.Kills)
	gcPercent, err := checkMemory(what, most.Memory(runtime.NumCPU()), availableMemory())
	if err != nil {
		return err
	}
	debug.SetGCPercent(gcPercent)
	var results []*lab.Result
	bar := c.NewBar()
	for i, k := range cases {
		what := fmt.Sprintf("%s, %d members, loss %g", k.Kind, k.Members, k.Loss)
		results = append(results, k.Run(func(share float64) { bar.Show((float64(i)+share)/float64(len(cases)), what) }))
	}
	bar.Clear()
	if o.Plot != "" {
		panels := detectorPanels(results)
		if len(panels) == 0 {
			return core.Faultf(core.CodeUsage, "--plot %s: without kills there is nothing to draw", o.Plot)
		}
		if err := chart.Write(o.Plot, panels); err != nil {
			return core.Faultf(core.CodeIO, "cannot write %s: %v", o.Plot, err)
		}
	}
	switch {
	case o.CSV:
		return writeCSV(c.Stdout, results, ',', true)
	case c.Form == "plain":
		return writeCSV(c.Stdout, results, '\t', false)
	}
	doc := detectorDocument{Schema: "hb.simulation/1", Seed: o.Seed}
	t := &render.Table{Header: []string{"DETECTOR", "NODES", "LOSS", "DETECTED", "P99", "MAX", "THEORY", "BOUND", "DEAD", "MISSED",
		"MISTAKES", "THEORY", "COUNT", "SENT", "MOST", "THEORY", "BYTES", "SPREAD", "P99", "ALL", "THEORY"}}
	var records []any
	for _, r := range results {
		row := newDetectorRow(r)
		doc.Rows = append(doc.Rows, row)
		records = append(records, struct {
			Schema string `json:"schema"`
			detectorRow
		}{"hb.simulated/1", row})
		t.Rows = append(t.Rows, detectorCells(r))
	}
	return c.Print(doc, records, t)
}

// Balance runs each case runs times, and prints how well the tasks were balanced.
func Balance(c *console.Console, cases []balance.Case, runs int, o Output) error {
	rows := runBalance(c, cases, runs)
	if o.Plot != "" {
		if err := chart.Write(o.Plot, balancePanels(rows)); err != nil {
			return core.Faultf(core.CodeIO, "cannot write %s: %v", o.Plot, err)
		}
	}
	return printBalance(c, rows, o)
}
