package commands

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

func probeCommand() *cli.Command {
	return &cli.Command{
		Name:      "probe",
		Usage:     "test the network between nodes, like ping",
		ArgsUsage: "[TARGET...]",
		Description: `Probes each TARGET, or every other member, over UDP, over TCP and through a few
other members. A target is the name or ID of a member, a pattern for names like
'web*', or HOST:PORT of any node. One probe sends 20 UDP packets on the direct
link, fewer if there are very many targets, and a few large ones.

    UDP, TCP    the round-trip time; that of TCP may include connecting
    LOSS        how many UDP round trips failed
    OUT, BACK   how many packets were lost on the way there, and on the way back
    LARGE       the largest packet that passed, of 1280 and 1500 bytes, or
                "lost"; OUT/BACK if they differ. hb needs 1280
    VIA         the round-trip time through other members

OUT, BACK and LARGE need a member that runs hb 0.3 or later. With --count the
table ends with a summary, also after Ctrl-C. The exit code is 0 if all targets
answered over both UDP and TCP, else 1. On a terminal, a list of more than 50
targets shows only those with a problem. With -o plain the columns are TARGET,
UDP, TCP, VIA, LOSS, OUT, BACK and LARGE.

--mesh makes all members, or the named ones, probe each other at the same time.
Each cell shows how packets from the row's member reach the column's: the
round-trip time, "arrive" if only this direction works, "lost" if it does not,
or "unknown" if neither side could tell. It adds a loss of 5% or more, and
whether large packets are lost. With --count it shows the sum of all probes, and
a summary of each direction. With more than 16 members each gets a line instead,
on a terminal only if it loses packets. With more than 128 members, and none
named, a sample takes part: members with a problem, voters, and others that
change each time. Dead members are not tested, only named. Problems are listed
below the table; the exit code is 1 if there are any. The mesh tests UDP. Of
TCP it lists the broken links that hb status knows; hb probe on a member tests
all TCP links of that member.

--lan finds every node on the local network that answers a UDP broadcast or
multicast, whatever its cluster, even nodes that are in none. Nodes on loopback
and nodes with beacons turned off do not answer. The exit code is 1 if none
answers.

Examples:

    hb probe --count 3
    hb probe --mesh`,
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "count", Aliases: []string{"c"}, Value: 1, Usage: "probe `N` times, and print a summary (default: 1)"},
			&cli.BoolFlag{Name: "mesh", Usage: "make all members ping each other"},
			&cli.BoolFlag{Name: "lan", Usage: "find all nodes on the local network; needs no node here"},
			&cli.StringSliceFlag{Name: "interface", Usage: "with --lan: use only the network interface `IF`; may be repeated"},
			&cli.DurationFlag{Name: "for", Value: censusTime, Usage: "with --lan: wait `DURATION` for answers (default: 1.5s)"},
			&cli.DurationFlag{Name: "interval", Aliases: []string{"i"}, Value: time.Second, Usage: "wait `DURATION` between two probes (default: 1s)"},
		},
		Action: plainWords(-1, runProbe),
	}
}

func runProbe(c *call) error {
	if err := c.checkProbe(); err != nil {
		return err
	}
	switch {
	case c.Bool("mesh"):
		return runProbeMesh(c)
	case c.Bool("lan"):
		return runProbeLAN(c)
	}
	cl, err := c.client()
	if err != nil {
		return err
	}
	targets, err := c.probeTargets(cl)
	if err != nil {
		return err
	}
	if len(targets) == 0 {
		fmt.Fprintln(c.stderr, "hb: there is no other member to probe")
		return exit(1)
	}
	all, totals := true, make([]probeTotal, len(targets))
	ended := c.repeatProbe(func(ctx context.Context) error {
		ok, err := probeOnce(ctx, c, cl, targets, totals)
		all = all && ok
		return err
	})
	if totals[0].probes == 0 {
		return ended
	}
	if c.IsSet("count") && c.form == "table" {
		if err := printProbeSummary(c, totals); err != nil {
			return err
		}
	}
	c.printNotes(probeNotes(totals))
	if ended == nil && !all {
		return exit(1)
	}
	return ended
}

// repeatProbe calls probe --count times, until it fails or is interrupted.
func (c *call) repeatProbe(probe func(context.Context) error) error {
	running, end := untilInterrupt(c.Context.Context)
	defer end()
	for i := range c.Int("count") {
		if i > 0 {
			select {
			case <-time.After(c.Duration("interval")):
			case <-running.Done():
				return context.Cause(running)
			}
		}
		ctx, cancel, err := c.answerContext()
		if err != nil {
			return err
		}
		stop := context.AfterFunc(running, cancel)
		err = probe(ctx)
		stop()
		cancel()
		if err != nil {
			return cmp.Or(context.Cause(running), err)
		}
	}
	return nil
}

// untilInterrupt returns a context that SIGINT cancels, with the error that ends hb as its cause.
func untilInterrupt(parent context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 1)
	heed(signals, syscall.SIGINT)
	go func() {
		select {
		case <-signals:
			cancel(endedBy(syscall.SIGINT))
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		cancel(nil)
	}
}

// checkProbe refuses flags that mean nothing together.
func (c *call) checkProbe() error {
	mesh, lan := c.Bool("mesh"), c.Bool("lan")
	switch {
	case mesh && lan:
		return usage("--mesh and --lan: only one of the two is possible")
	case lan && (c.IsSet("count") || c.IsSet("interval")):
		return usage("--count and --interval are not for --lan")
	case c.Int("count") < 1 || c.Duration("interval") < 0:
		return usage("-c %d -i %v: the number must be at least 1, and the interval must not be negative", c.Int("count"), core.FormatDuration(c.Duration("interval")))
	case !lan && (c.IsSet("interface") || c.IsSet("for")):
		return usage("--interface and --for need --lan")
	case lan && len(c.words) > 0:
		return usage("--lan takes no target: %q", c.words[0])
	}
	return nil
}

// probeTargets are those named, or all other members that have not left, by ID.
func (c *call) probeTargets(cl *client.Client) ([]string, error) {
	ctx, cancel, err := c.answerContext()
	if err != nil {
		return nil, err
	}
	defer cancel()
	if len(c.words) > 0 {
		return namesLike(ctx, cl, c.words)
	}
	list, err := cl.Members(ctx)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, m := range list.Members {
		if !m.Self && m.Status != "left" {
			ids = append(ids, m.ID)
		}
	}
	return ids, nil
}

// probeOnce probes all targets, prints the results and adds them to totals. It reports
// whether all answered by UDP and TCP.
func probeOnce(ctx context.Context, c *call, cl *client.Client, targets []string, totals []probeTotal) (all bool, err error) {
	got, err := cl.Probe(ctx, targets)
	if err != nil {
		return false, err
	}
	if len(c.words) == 0 || slices.ContainsFunc(c.words, isPattern) {
		nameTargets(ctx, cl, got)
	}
	if len(got.Results) != len(totals) {
		return false, fmt.Errorf("the node reports on %d of %d targets", len(got.Results), len(totals))
	}
	crowd := c.crowd(len(got.Results))
	t := &render.Table{
		Header: []string{"TARGET", "UDP", "TCP", "LOSS", "OUT", "BACK", "LARGE", "VIA"}, Shrink: []int{1, 2, 7},
		Bare: totals[0].probes > 0 && !crowd,
	}
	if c.Int("count") > 1 { // later rows stay under the header
		t.Least = []int{0, len("no answer"), len("connection refused"), 0, len("100%"), 0, len("1500/lost"), 0}
	}
	var records []any
	well := 0
	for i, p := range got.Results {
		totals[i].add(p)
		well += count(p.UDP.OK && p.TCP.OK)
		if crowd && p.UDP.OK && p.TCP.OK && len(linkProblems(p)) == 0 {
			continue
		}
		row, at := []string{p.Target, reach(p.UDP), reach(p.TCP), via(p.Via)}, 3
		if c.form == "plain" {
			at = len(row)
		}
		t.Rows = append(t.Rows, slices.Insert(row, at, pingLoss(p.Pings), directionLoss(p.Out), directionLoss(p.Back), largeBothWays(p)))
		records = append(records, render.Record("hb.probed/1", p))
	}
	all = well == len(got.Results)
	if crowd {
		if _, err := fmt.Fprintf(c.stdout, "%d of %d answer by UDP and TCP\n", well, len(got.Results)); err != nil || len(t.Rows) == 0 {
			return all, err
		}
	}
	return all, c.print(got, records, t)
}

// nameTargets shows members by name when it was we who chose their IDs.
func nameTargets(ctx context.Context, cl *client.Client, got *api.Probed) {
	list, err := cl.Members(ctx)
	if err != nil {
		return // IDs do as well
	}
	names := map[string]string{}
	for _, m := range list.Members {
		names[m.ID] = m.Name
	}
	for i := range got.Results {
		p := &got.Results[i]
		p.Target = cmp.Or(names[p.Target], p.Target)
	}
}

func reach(r api.Reach) string {
	if r.OK {
		return rtt(r.RTT)
	}
	if e := orEmpty(r.Error); e != "" {
		return e
	}
	return "no answer"
}

func via(ways []api.Via) string {
	var words []string
	for _, w := range ways {
		how := "no answer"
		if w.OK {
			how = rtt(w.RTT)
		}
		words = append(words, w.Node+" "+how)
	}
	return strings.Join(words, ", ")
}
