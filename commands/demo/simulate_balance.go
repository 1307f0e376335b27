package demo

import (
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/demo/simulate"
	"hb/commands/demo/simulate/chart"
	"hb/core/sim/balance"
	"hb/core/wire"
)

func simulateBalanceCommand() *cli.Command {
	return &cli.Command{
		Name:  "balance",
		Usage: "measure how well tasks are balanced, compared with the optimum",
		Description: `Runs hb's scheduler on simulated members of different speeds. It compares the
result with simpler policies and with the optimum:

    MAKESPAN   the time until all tasks have ended, in seconds
    BOUND      a lower limit for MAKESPAN, which no policy can beat
    OVER       MAKESPAN divided by BOUND; 1 is perfect
    WORST      OVER in the worst run
    IMBALANCE  the busiest member's work divided by its fair share; 1 is even
    SPARED     with --straggler: how soon the policy avoids the slow member
    LEARNING   with --estimates learned: like OVER, but with a fairer bound

Each row combines several runs (--runs). WORST and SPARED show the worst run,
and the other columns show the average.

BOUND is the total work divided by the total speed of all members. If the
largest tasks take longer than that even on the fastest cores, BOUND is their
time instead. With "--estimates learned", no policy knows a task's size in
advance, so BOUND is too strict. The column LEARNING therefore divides MAKESPAN
by a higher bound.

A task takes ten seconds on average on a core of speed 1. The speeds of the
members are spread evenly over the range of --speeds.

With "--estimates known", each task comes with an estimate of its size. --error
sets how inaccurate these estimates are. With "--estimates learned", there are
ten kinds of tasks, and the scheduler must learn the size of each kind. Tasks of
one kind differ in size by about 20 %. Members also misjudge their own speed by
about 20 %.

--others simulates other programs, which use a changing share of each member.

--straggler makes one member slow after a third of the run. BOUND then assumes a
perfect scheduler, which notices the slowdown at once. SPARED shows how long the
policy kept giving tasks to the slow member. The unit is the time between two
load reports (--stale), which is one second by default.

Each task takes one core, unless you give --needs. To give the members other
resources, such as memory, use --has. BOUND then depends on the resource that
limits the tasks most.

The policies first-fit and best-fit keep one queue for all members, and always
know each member's free resources. The policy first-fit gives a task to the
first member that has room for it. The policy best-fit looks at each member's
free resources, and picks the waiting tasks that fill them best. The other
simple policies (random, round-robin, least-loaded and two-choices) assign each
task as soon as it arrives.

To compare several cases, give a list with commas to --policy, --sizes,
--estimates, --arrivals, --members or --speeds. Each combination gets a row. You
can also give "all" to --policy, --sizes, --estimates and --arrivals.

Examples:

    hb simulate balance --speeds 1-8 --sizes all --estimates all
    hb simulate balance --slots 8 --has mem=32G --needs cpus=1-4,mem=1G-16G
    hb simulate balance --policy hb --speeds 1-1,1-2,1-4,1-8 --plot balance.svg`,
		Flags: call.GroupFlags([][2]string{
			{"The members", "policy members slots speeds has"},
			{"The tasks", "tasks-per-slot sizes estimates error needs arrivals"},
			{"Runs and output", "runs seed csv plot"},
			{"Seldom needed", "stale others straggler hidden"},
		}, []cli.Flag{
			&cli.StringSliceFlag{Name: "policy", Usage: "choose members by `POLICY`: " + strings.Join(balance.Policies(), ", ") + " (default: all)"},
			&cli.StringSliceFlag{Name: "members", Usage: "simulate `N` members (default: 10)"},
			&cli.IntFlag{Name: "slots", Value: 4, Usage: "each member has `N` cores (default: 4)"},
			&cli.StringSliceFlag{Name: "speeds", Usage: "the slowest and the fastest speed, as `A-B` (default: 1-8)"},
			&cli.IntFlag{Name: "tasks-per-slot", Value: 10, Usage: "run `N` tasks per core (default: 10)"},
			&cli.StringSliceFlag{Name: "sizes", Usage: "how the sizes of tasks are distributed: `HOW` is " + strings.Join(balance.Sizes(), ", ") + " (default: lognormal)"},
			&cli.StringSliceFlag{Name: "estimates", Usage: "what the scheduler knows about sizes: `WHAT` is known (tasks state them, default) or learned"},
			&cli.Float64Flag{Name: "error", Usage: "how wrong known estimates are: `E` is the standard deviation of log(estimate/size)"},
			&cli.StringSliceFlag{Name: "needs", Usage: "what each task `NEEDS`: cpus=2, or cpus=1-4 for any amount in between"},
			&cli.StringSliceFlag{Name: "has", Usage: "what each member `HAS` besides its cores, like mem=32G"},
			&cli.DurationFlag{Name: "stale", Value: time.Second, Usage: "each member reports its load every `DURATION` (default: 1s)"},
			&cli.StringSliceFlag{Name: "arrivals", Usage: "how tasks arrive: `HOW` is batch (all at once, default) or poisson (at four fifths of the capacity)"},
			&cli.Float64Flag{Name: "others", Usage: "other programs use this `SHARE` of each member on average, like 0.3"},
			&cli.Float64Flag{Name: "straggler", Usage: "one member becomes `F` times slower during the run"},
			&cli.BoolFlag{Name: "hidden", Usage: "with --straggler: this member does not know that it is slow"},
			&cli.IntFlag{Name: "runs", Value: 3, Usage: "repeat each case `N` times, with consecutive seeds (default: 3)"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "the random seed (default: 1); the same `N` gives the same output"},
			&cli.BoolFlag{Name: "csv", Usage: "print comma-separated values with a header"},
			&cli.StringFlag{Name: "plot", Usage: "draw the results to `FILE`, which must end in .svg or .png"},
		}),
		Action: call.PlainAction(0, runSimulateBalance),
	}
}

func runSimulateBalance(c *call.Call) error {
	cases, err := balanceCases(c)
	if err != nil {
		return err
	}
	file, runs := c.String("plot"), c.Int("runs")
	switch {
	case c.IsSet("plot") && !chart.Draws(file):
		return call.Usagef("--plot %s: the file must end in .svg or .png", file)
	case runs < 1 || runs > 10_000:
		return call.Usagef("--runs %d: from 1 to 10000", runs)
	}
	return simulate.Balance(c.Console(), cases, runs, simulate.Output{CSV: c.Bool("csv"), Plot: file, Seed: c.Uint64("seed")})
}

// balanceCases makes a case of each combination that the flags ask for.
func balanceCases(c *call.Call) ([]balance.Case, error) {
	base := balance.Case{
		Slots: c.Int("slots"), TasksPerSlot: c.Int("tasks-per-slot"), Error: c.Float64("error"), Stale: c.Duration("stale"),
		Others: c.Float64("others"), Straggler: c.Float64("straggler"), Hidden: c.Bool("hidden"), Seed: c.Uint64("seed"),
	}
	members, err := numbers(c, "members", "10", strconv.Atoi)
	if err != nil {
		return nil, err
	}
	if c.IsSet("has") {
		if base.Has, err = wire.ParseAmounts(flagValues(c, "has", "")); err != nil {
			return nil, call.Usagef("--has %v", err)
		}
	}
	if c.IsSet("needs") {
		if base.Needs, err = parseNeeds(flagValues(c, "needs", "")); err != nil {
			return nil, call.Usagef("--needs %v", err)
		}
	}
	var cases []balance.Case
	for _, n := range members {
		for _, speeds := range flagValues(c, "speeds", "1-8") {
			low, high, err := parseSpeeds(speeds)
			if err != nil {
				return nil, err
			}
			for _, sizes := range valuesOrAll(c, "sizes", balance.LogNormal, balance.Sizes()) {
				for _, estimates := range valuesOrAll(c, "estimates", balance.Known, balance.Estimates()) {
					for _, arrivals := range valuesOrAll(c, "arrivals", balance.Batch, balance.Arrivals()) {
						for _, policy := range valuesOrAll(c, "policy", "all", balance.Policies()) {
							k := base
							k.Members, k.Low, k.High, k.Sizes, k.Estimates, k.Arrivals, k.Policy = n, low, high, sizes, estimates, arrivals, policy
							if err := k.Check(); err != nil {
								return nil, call.Usagef("%v", err)
							}
							cases = append(cases, k)
						}
					}
				}
			}
		}
	}
	return cases, nil
}

// valuesOrAll is like flagValues, but expands "all".
func valuesOrAll(c *call.Call, name, fallback string, all []string) []string {
	if list := flagValues(c, name, fallback); len(list) != 1 || list[0] != "all" {
		return list
	}
	return all
}

// parseNeeds reads what tasks need, each NAME=AMOUNT or NAME=LEAST-MOST.
func parseNeeds(words []string) (needs []balance.Range, err error) {
	for _, word := range words {
		from, to, isRange := strings.Cut(word, "-")
		if name, _, _ := strings.Cut(from, "="); isRange {
			to = name + "=" + to
		} else {
			to = from
		}
		least, err := wire.ParseAmount(from)
		if err != nil {
			return nil, err
		}
		most, err := wire.ParseAmount(to)
		if err != nil {
			return nil, err
		}
		needs = append(needs, balance.Range{Name: least.Name, Low: least.Amount, High: most.Amount})
	}
	return needs, nil
}

func parseSpeeds(word string) (low, high float64, err error) {
	from, to, _ := strings.Cut(word, "-")
	if to == "" {
		to = from
	}
	if low, err = strconv.ParseFloat(from, 64); err == nil {
		high, err = strconv.ParseFloat(to, 64)
	}
	if err != nil {
		return 0, 0, call.Usagef("--speeds %s: must be two numbers, like 1-8", word)
	}
	return low, high, nil
}
