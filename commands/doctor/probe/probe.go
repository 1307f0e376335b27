// Package probe measures the network for hb probe: the links from this node, the links
// between all members, and which nodes answer on the local network.
package probe

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// Options say what is probed, and how often.
type Options struct {
	Targets []string
	// ShowNames replaces the IDs among the targets with the members' names.
	ShowNames bool
	Count     int
	Summary   bool // a table ends with the sum of all probes
	Interval  time.Duration
	Timeout   time.Duration // of each probe; 0 means none
}

// statusTime is how long the node may take to report the broken links after a mesh.
const statusTime = 10 * time.Second

// Links probes the targets from this node and prints the results. It returns exit code 1
// unless all of them answer over UDP and TCP.
func Links(ctx context.Context, c *console.Console, cl *client.Client, o Options) error {
	if len(o.Targets) == 0 {
		fmt.Fprintln(c.Stderr, "hb: there is no other member to probe")
		return console.Exit(1)
	}
	all, totals := true, make([]probeTotal, len(o.Targets))
	ended := o.repeat(ctx, func(ctx context.Context) error {
		ok, err := probeOnce(ctx, c, cl, o, totals)
		all = all && ok
		return err
	})
	if totals[0].probes == 0 {
		return ended
	}
	if o.Summary && c.Form == "table" {
		if err := printProbeSummary(c, totals); err != nil {
			return err
		}
	}
	printNotes(c, probeNotes(totals))
	if ended == nil && !all {
		return console.Exit(1)
	}
	return ended
}

// repeat calls probe Count times, until it fails or is interrupted.
func (o Options) repeat(ctx context.Context, probe func(context.Context) error) error {
	running, end := console.UntilInterrupt(ctx)
	defer end()
	for i := range o.Count {
		if i > 0 {
			select {
			case <-time.After(o.Interval):
			case <-running.Done():
				return context.Cause(running)
			}
		}
		ctx, cancel := running, context.CancelFunc(func() {})
		if o.Timeout > 0 {
			ctx, cancel = context.WithTimeout(running, o.Timeout)
		}
		err := probe(ctx)
		cancel()
		if err != nil {
			return cmp.Or(context.Cause(running), err)
		}
	}
	return nil
}

// probeOnce probes all targets, prints the results and adds them to totals. It reports
// whether all answered by UDP and TCP.
func probeOnce(ctx context.Context, c *console.Console, cl *client.Client, o Options, totals []probeTotal) (all bool, err error) {
	got, err := cl.Probe(ctx, o.Targets)
	if err != nil {
		return false, err
	}
	if o.ShowNames {
		nameTargets(ctx, cl, got)
	}
	if len(got.Results) != len(totals) {
		return false, fmt.Errorf("the node reports on %d of %d targets", len(got.Results), len(totals))
	}
	crowd := c.Crowded(len(got.Results))
	t := &render.Table{
		Header: []string{"TARGET", "UDP", "TCP", "LOSS", "OUT", "BACK", "LARGE", "VIA"}, Shrink: []string{"UDP", "TCP", "VIA"},
		Bare: totals[0].probes > 0 && !crowd,
	}
	if o.Count > 1 { // later rows stay under the header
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
		row := []string{p.Target, reach(p.UDP), reach(p.TCP), via(p.Via)}
		if c.Form != "plain" { // scripts count its columns
			row = slices.Insert(row, 3, pingLoss(p.Pings), directionLoss(p.Out), directionLoss(p.Back), largeBothWays(p))
		}
		t.Rows = append(t.Rows, row)
		records = append(records, render.Record("hb.probed/1", p))
	}
	all = well == len(got.Results)
	if crowd {
		if _, err := fmt.Fprintf(c.Stdout, "%d of %d answer by UDP and TCP\n", well, len(got.Results)); err != nil || len(t.Rows) == 0 {
			return all, err
		}
	}
	return all, c.Print(got, records, t)
}

// nameTargets replaces the IDs of members with their names.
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
		return render.RTT(r.RTT)
	}
	if e := render.Text(r.Error); e != "" {
		return e
	}
	return "no answer"
}

func via(ways []api.Via) string {
	var words []string
	for _, w := range ways {
		how := "no answer"
		if w.OK {
			how = render.RTT(w.RTT)
		}
		words = append(words, w.Node+" "+how)
	}
	return strings.Join(words, ", ")
}
