package demo

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/demo/simulate"
	"hb/commands/demo/simulate/chart"
	"hb/core"
	"hb/core/membership/detect/kinds"
	"hb/core/membership/spread"
	"hb/core/sim/lab"
)

// SimulateCommand returns the command hb simulate.
func SimulateCommand() *cli.Command {
	return &cli.Command{
		Name:  "simulate",
		Usage: "measure failure detection and scheduling in simulated clusters",
		Description: `Runs the code of hb's nodes on a simulated network and clock. The same random
seed (--seed) gives the same output, byte for byte.

Examples:

    hb simulate detectors --nodes 20 --kills 10`,
		Action: call.Action(-1, func(c *call.Call) error {
			return call.Usagef("hb simulate needs a subcommand: detectors or balance")
		}),
		Subcommands: []*cli.Command{simulateDetectorsCommand(), simulateBalanceCommand()},
	}
}

func simulateDetectorsCommand() *cli.Command {
	return &cli.Command{
		Name:  "detectors",
		Usage: "measure failure detectors and compare them with theory",
		Description: `Crashes members of a simulated cluster, and compares what happens with theory.
It measures how soon a crash is noticed, and how fast the news spreads. It also
counts packets and false suspicions.

--detector, --nodes and --loss accept several values, separated by commas or in
repeated flags; each combination gets a row.

The table gives all times in periods. A period (--period) is the time between
two probes or heartbeats of a member. The columns answer four questions.

How soon is a crash noticed?

    DETECTED  the average time until the first member suspects the crashed one
    P99, MAX  the 99th percentile and the maximum of that time
    THEORY    the prediction for DETECTED
    BOUND     the longest that detection can take if no packet is lost
    DEAD      two times: until the first member calls it dead, and until all do
    MISSED    how many crashes were still unknown to some member at the end

How often is a living member suspected?

    MISTAKES  false suspicions per member and period; the brackets hold the
              95 % confidence interval
    COUNT     the total number of false suspicions

How much does a member send per period?

    SENT      the average number of datagrams
    MOST      the number for the busiest member
    BYTES     the average number of bytes

How fast does the news spread after the first suspicion?

    SPREAD    the time until half of the members know
    P99, ALL  the time until 99 % know, and until all know
    THEORY    the prediction for ALL

By default the whole machine crashes, and is silent. With --refuse, only the
node's process crashes, and its machine stays up. The kernel then rejects
packets for the node, and closes its connections. Three other members keep a
connection open to each node, so these three notice the crash at once.

--pure runs the published algorithms without hb's improvements, so the results
should match the theory. For example, the detector "swim" then probes random
members in synchronous rounds, as the SWIM paper assumes.

With --pure, false suspicions can be too rare to count. The simulator then drops
more packets than --loss asks for. It counts the false suspicions, and uses that
count to estimate how many there would be at your --loss. An asterisk in the
column COUNT marks such an estimate.

With --config FILE, hb reads "kind", "spread" and "period" from the section
[detector] of FILE. Flags override these settings.

Examples:

    hb simulate detectors --nodes 10,100 --kills 20 --plot detection.svg
    hb simulate detectors --pure --nodes 20 --loss 0,0.05 --kills 50`,
		Flags: call.GroupFlags([][2]string{
			{"What is compared", "detector spread nodes loss pure"},
			{"Runs and output", "kills seed csv plot"},
			{"Seldom needed", "period delay indirect time refuse exit streams processors handling"},
		}, []cli.Flag{
			&cli.StringSliceFlag{Name: "detector", Usage: "use the failure detector `KIND`: " + strings.Join(kinds.Names(), ", ") + ", or all (default: swim)"},
			&cli.StringFlag{Name: "spread", Usage: "how news spreads: `HOW` is piggyback (default), unicast or multicast"},
			&cli.StringSliceFlag{Name: "nodes", Usage: "simulate `N` members (default: 100, at most 100000; gossip 5000, all-to-all 2000)"},
			&cli.StringSliceFlag{Name: "loss", Usage: "lose datagrams with probability `P` (default: 0)"},
			&cli.DurationFlag{Name: "delay", Value: time.Millisecond, Usage: "a datagram takes `DURATION` on average (default: 1ms)"},
			&cli.IntFlag{Name: "indirect", Value: 3, Usage: "with swim: `K` other members ping a member that did not answer (default: 3)"},
			&cli.IntFlag{Name: "kills", Value: 200, Usage: "crash `N` members (default: 200); if N is more than a tenth of the members, the crashes are spread over several runs"},
			&cli.DurationFlag{Name: "period", Value: time.Second, Usage: "each member sends a probe or heartbeat every `DURATION` (default: 1s)"},
			&cli.DurationFlag{Name: "time", Usage: "watch the members for `DURATION` before the first crash (default: 20 periods)"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "the random seed (default: 1); the same `N` gives the same output"},
			&cli.BoolFlag{Name: "pure", Usage: "use only the published algorithms"},
			&cli.BoolFlag{Name: "refuse", Usage: "crash only the process: its host refuses packets"},
			&cli.DurationFlag{Name: "exit", Usage: "with --refuse: the host takes `DURATION` to end the process (default: 0s)"},
			&cli.IntFlag{Name: "streams", Usage: "with --refuse: `N` others have a connection to each member (default: the 3 that watch it)"},
			&cli.IntFlag{Name: "processors", Usage: "all members share one machine with `N` processors"},
			&cli.DurationFlag{Name: "handling", Usage: "with --processors: a datagram occupies one of them for `DURATION`"},
			&cli.BoolFlag{Name: "csv", Usage: "print comma-separated values with a header"},
			&cli.StringFlag{Name: "plot", Usage: "draw the results to `FILE`, which must end in .svg or .png"},
		}),
		Action: call.PlainAction(0, runSimulateDetectors),
	}
}

func runSimulateDetectors(c *call.Call) error {
	cases, err := detectorCases(c)
	if err != nil {
		return err
	}
	file := c.String("plot")
	if c.IsSet("plot") && !chart.Draws(file) {
		return call.Usagef("--plot %s: the file must end in .svg or .png", file)
	}
	if _, err := os.Stat(filepath.Dir(file)); file != "" && err != nil { // before the work, not after it
		return core.Faultf(core.CodeIO, "cannot write %s: %v", file, err)
	}
	return simulate.Detectors(c.Console(), cases, simulate.Output{CSV: c.Bool("csv"), Plot: file, Seed: c.Uint64("seed")})
}

// detectorCases makes a case of each combination that the flags ask for.
func detectorCases(c *call.Call) ([]lab.Case, error) {
	base := lab.Case{
		Kind: kinds.Default, Helpers: c.Int("indirect"), Delay: c.Duration("delay"), Period: c.Duration("period"),
		Time: c.Duration("time"), Kills: c.Int("kills"), Seed: c.Uint64("seed"), Pure: c.Bool("pure"), Refuse: c.Bool("refuse"),
		Exit: c.Duration("exit"), Streams: c.Int("streams"), Machine: lab.Machine{Processors: c.Int("processors"), Handling: c.Duration("handling")},
	}
	if c.String("config") != "" || os.Getenv("HB_CONFIG") != "" {
		conf, err := c.LoadConfig()
		if err != nil {
			return nil, err
		}
		base.Kind = conf.Detector.Kind
		base.Spread, _ = spread.ParseMode(conf.Detector.Spread)
		if !c.IsSet("period") {
			base.Period = conf.Detector.Period
		}
	}
	if c.IsSet("spread") {
		var known bool
		if base.Spread, known = spread.ParseMode(c.String("spread")); !known {
			return nil, call.Usagef("--spread %s: there is piggyback, unicast and multicast", c.String("spread"))
		}
	}
	names := flagValues(c, "detector", base.Kind)
	if len(names) == 1 && names[0] == "all" {
		names = kinds.Names()
	}
	sizes, err := numbers(c, "nodes", "100", strconv.Atoi)
	if err != nil {
		return nil, err
	}
	losses, err := numbers(c, "loss", "0", func(s string) (float64, error) { return strconv.ParseFloat(s, 64) })
	if err != nil {
		return nil, err
	}
	var cases []lab.Case
	for _, kind := range names {
		for _, n := range sizes {
			for _, loss := range losses {
				k := base
				k.Kind, k.Members, k.Loss = kind, n, loss
				if _, known := kinds.Find(kind); !known {
					return nil, call.Usagef("there is no detector %q", kind).WithHint("detectors are %s", strings.Join(kinds.Names(), ", "))
				}
				if err := k.Check(); err != nil {
					return nil, call.Usagef("%v", err)
				}
				cases = append(cases, k)
			}
		}
	}
	return cases, nil
}

// flagValues returns the values of a flag that may be repeated or have commas.
func flagValues(c *call.Call, name, fallback string) []string {
	var all []string
	for _, v := range c.StringSlice(name) {
		all = append(all, strings.Split(v, ",")...)
	}
	if len(all) == 0 {
		return []string{fallback}
	}
	return all
}

func numbers[T any](c *call.Call, name, fallback string, parse func(string) (T, error)) ([]T, error) {
	var all []T
	for _, v := range flagValues(c, name, fallback) {
		n, err := parse(v)
		if err != nil {
			return nil, call.Usagef("--%s %s: %q is not a number", name, strings.Join(flagValues(c, name, fallback), ","), v)
		}
		all = append(all, n)
	}
	return all, nil
}
