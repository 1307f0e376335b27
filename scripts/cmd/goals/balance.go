package main

import (
	"fmt"
	"time"

	"hb/core/sim/balance"
	"hb/core/sim/lab"
	"hb/core/wire"
)

// balanceGoals are those of the choice of members for tasks (core/sim/balance).
func balanceGoals() []goal {
	const sparrow = "Sparrow 1.12, Ray Tune 1.14"
	return []goal{
		{what: "balance: the scenarios of scripts/bench, over first free slot", best: "GNU parallel 1", want: "at most 1.05 in each", measure: scenarios},
		{what: "balance: makespan over the bound, known demands, all at once", best: sparrow, want: "at most 1.05 in every cell",
			measure: func(s scale) (string, verdict) { return overBound(s, balance.Known, balance.Batch, 1.05) }},
		{what: "balance: makespan over the bound, learned demands, all at once", best: sparrow, want: "at most 1.12 in every cell, or 1.12 times what is proven to be needed by who must learn",
			measure: func(s scale) (string, verdict) { return overBound(s, balance.Learned, balance.Batch, 1.12) },
			tried:   "no slot stays empty for a job that has not run yet, so a long task may start on a slow member, and hb moves no task that runs"},
		{what: "balance: makespan over the bound, known demands, arriving one by one", best: sparrow, want: "at most 1.05 in every cell",
			measure: func(s scale) (string, verdict) { return overBound(s, balance.Known, balance.Poisson, 1.05) }},
		{what: "balance: makespan over the bound, learned demands, arriving one by one", best: sparrow, want: "at most 1.12 in every cell, or 1.12 times what is proven to be needed by who must learn",
			measure: func(s scale) (string, verdict) { return overBound(s, balance.Learned, balance.Poisson, 1.12) }},
		{what: "balance: makespan over the bound, tasks need cores and memory, up to half of a member", best: "first fit, best fit: below", want: "at most 1.15 in every cell",
			measure: func(s scale) (string, verdict) { return packing(s, 2, 1.15) }},
		{what: "balance: the same, up to a whole member", best: "first fit, best fit: below", want: "at most 1.2 in every cell",
			measure: func(s scale) (string, verdict) { return packing(s, 1, 1.2) },
			tried:   "the bound knows how many tasks fit beside each other, and not which: of few that are so large no choice may reach it"},
		{what: "balance: imbalance with reports 1 s and 30 s old, others using a fifth", best: "–", want: "at most 1.10 and 1.20", measure: imbalances},
		{what: "balance: one of ten members turns 10 times slower", best: "LATE 2×, C3 3×", want: "no new work after 2 heartbeats, at most 1.15 × oracle",
			measure: func(s scale) (string, verdict) { return straggler(s, false) },
			tried:   "it still gets tasks that end in time: shutting it out gains nothing, and costs much if it recovers"},
		{what: "balance: the same, and the member does not know", best: "–", want: "the same",
			measure: func(s scale) (string, verdict) { return straggler(s, true) },
			tried:   "nobody can see it before tasks are overdue, which takes as long as a task does"},
	}
}

// scenarios measures the workloads that also run on real nodes.
func scenarios(s scale) (text string, v verdict) {
	const runs = 20
	text, ok := fmt.Sprintf("mean and worst of %d runs", runs), true
	for i, first := range balance.Scenarios(s.seed) {
		mean, worst := 0.0, 0.0
		for n := range uint64(runs) {
			scenario := balance.Scenarios(s.seed + n)[i]
			took, _ := scenario.Run(s.seed + n)
			ratio := float64(took) / float64(scenario.FirstFree())
			mean, worst = mean+ratio/runs, max(worst, ratio)
		}
		ok = ok && mean <= first.Allowance()
		text += fmt.Sprintf("\n            %s: %.2f, %.2f", first.Name, mean, worst)
	}
	return text, judge(ok)
}

// balanceCase is ten members of speeds 1 to 8.
func balanceCase(s scale) balance.Case {
	return balance.Case{Policy: balance.HB, Members: 10, Slots: 4, Low: 1, High: 8, TasksPerSlot: 10, Sizes: balance.LogNormal,
		Estimates: balance.Known, Stale: time.Second, Arrivals: balance.Batch, Seed: s.seed}
}

// overBound measures the matrix of members, speeds, sizes and lengths, and hb's
// rivals on a part of it.
func overBound(s scale, estimates, arrivals string, most float64) (text string, v verdict) {
	cases := matrix(s, estimates, arrivals)
	all := make(cells, len(cases))
	lab.SideBySide(len(cases), nil, func(i int, _ func(float64)) { all[i] = measure(cases[i], most) })
	text = all.text(most) + all.above(most)
	text += "\n            beside it, lognormal sizes, 10 members of 1-8:"
	c := balanceCase(s)
	c.Estimates, c.Arrivals = estimates, arrivals
	if c.Told = estimates == balance.Learned; c.Told {
		text += fmt.Sprintf(" hb, had tasks said what they take, %.2f;", few(c).ratio())
		c.Told, c.Recurring = false, true
		text += fmt.Sprintf(" hb, the second time, %.2f;", few(c).ratio())
		c.Recurring = false
	}
	for _, c.Policy = range balance.Policies() {
		text += fmt.Sprintf(" %s %.2f", c.Policy, few(c).ratio())
	}
	return text, judge(all.short(most) == 0)
}

// matrix has a case of each size, number of members, speed and length.
func matrix(s scale, estimates, arrivals string) (cases []balance.Case) {
	for _, sizes := range balance.Sizes() {
		for _, members := range []int{5, 10, 30} {
			for _, high := range []float64{1, 2, 4, 8} {
				for _, tasks := range []int{10, 30} {
					c := balanceCase(s)
					c.Estimates, c.Arrivals, c.Sizes, c.Members, c.High, c.TasksPerSlot = estimates, arrivals, sizes, members, high, tasks
					cases = append(cases, c)
				}
			}
		}
	}
	return cases
}

// packing measures tasks that need up to one part of so many of a member's cores and memory,
// and hb's rivals on all the same cells.
func packing(s scale, part uint64, most float64) (text string, v verdict) {
	const gig = 1 << 30
	policies := []string{balance.HB, balance.FirstFit, balance.BestFit}
	sum, worst, where := map[string]float64{}, map[string]float64{}, ""
	cells, beaten := 0, 0
	for _, sizes := range balance.Sizes() {
		for _, members := range []int{5, 10} {
			for _, high := range []float64{1, 4} {
				c := balanceCase(s)
				c.Slots, c.Sizes, c.Members, c.High = 8, sizes, members, high
				c.Has = []*wire.Amount{{Name: wire.Memory, Amount: 32 * gig}}
				c.Needs = []balance.Range{{Name: wire.Processors, Low: 1000, High: 8000 / part}, {Name: wire.Memory, Low: gig, High: 32 * gig / part}}
				cells++
				mean := map[string]float64{}
				for _, c.Policy = range policies {
					mean[c.Policy] = few(c).ratio()
					sum[c.Policy] += mean[c.Policy]
					if mean[c.Policy] > worst[c.Policy] {
						worst[c.Policy] = mean[c.Policy]
						if c.Policy == balance.HB {
							where = fmt.Sprintf("%s, %d members of 1-%g", sizes, members, high)
						}
					}
				}
				if min(mean[balance.FirstFit], mean[balance.BestFit]) < mean[balance.HB] {
					beaten++
				}
			}
		}
	}
	text = fmt.Sprintf("hb's worst cell: %s; another was better in %d of %d cells; of %d runs each", where, beaten, cells, fewestRuns)
	for _, policy := range policies {
		text += fmt.Sprintf("\n            %s: mean %.3f, worst cell %.3f", policy, sum[policy]/float64(cells), worst[policy])
	}
	return text, judge(worst[balance.HB] <= most)
}

func imbalances(s scale) (text string, v verdict) {
	ok := true
	for _, limit := range []struct {
		stale time.Duration
		most  float64
	}{{time.Second, 1.1}, {30 * time.Second, 1.2}} {
		worst := 0.0
		for _, estimates := range balance.Estimates() {
			for _, high := range []float64{1, 8} {
				for n := range 5 {
					c := balanceCase(s)
					c.Stale, c.Others, c.TasksPerSlot, c.High, c.Estimates = limit.stale, 0.2, 30, high, estimates
					c.Seed += uint64(n)
					worst = max(worst, c.Run(nil).Imbalance)
				}
			}
		}
		ok = ok && worst <= limit.most
		text += fmt.Sprintf("%v old: at most %.3f in 20 runs; ", limit.stale, worst)
	}
	return text, judge(ok)
}

func straggler(s scale, hidden bool) (text string, v verdict) {
	const runs = 20
	worst, mean, spared := 0.0, 0.0, 0
	for n := range runs {
		c := balanceCase(s)
		c.Straggler, c.Hidden, c.High, c.TasksPerSlot = 10, hidden, 1, 30
		c.Seed += uint64(n)
		r := c.Run(nil)
		worst, mean, spared = max(worst, r.Ratio()), mean+r.Ratio()/runs, max(spared, r.SparedAfter)
	}
	return fmt.Sprintf("the last new task after %d reports at most; %.3f × oracle on average, %.3f at most (%d runs; what it was running is left to it)",
		spared, mean, worst, runs), judge(spared <= 2 && worst <= 1.15)
}
