package probe

import (
	"fmt"
	"slices"
	"strconv"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/text/hostlist"
)

// lossText shows a loss in per cent, and never rounds it to none or to all.
func lossText(sent, arrived int) string {
	percent := (100*(sent-arrived) + sent/2) / sent
	if arrived > 0 && arrived < sent {
		percent = min(max(percent, 1), 99)
	}
	return strconv.Itoa(percent) + "%"
}

func pingLoss(p *api.Pings) string {
	if p == nil {
		return ""
	}
	return lossText(p.Sent, p.Answered)
}

func directionLoss(d *api.Direction) string {
	if d == nil {
		return ""
	}
	return lossText(d.Sent, d.Received)
}

// largeText shows which size of packets passes in one direction; empty if that is unknown.
func largeText(d *api.Direction) string {
	switch {
	case d.DropsLarge():
		return "lost"
	case d == nil || d.Passed == nil:
		return ""
	}
	return strconv.Itoa(*d.Passed)
}

// largeBothWays is largeText for both directions, as OUT/BACK if they differ.
func largeBothWays(p api.Probe) string {
	out, back := largeText(p.Out), largeText(p.Back)
	if out == back {
		return out
	}
	return render.Pad(out, 0) + "/" + render.Pad(back, 0)
}

// roundTrips sums up the measurements of one link.
type roundTrips struct {
	pings   *api.Pings
	seconds float64 // the sum of the round-trip times
	count   int     // how many these are
}

func (r *roundTrips) add(pings *api.Pings, mean *float64) {
	r.pings = r.pings.Add(pings)
	if mean == nil {
		return
	}
	weight := 1
	if pings != nil {
		weight = max(pings.Answered, 1)
	}
	r.seconds, r.count = r.seconds+*mean*float64(weight), r.count+weight
}

func (r *roundTrips) mean() *float64 {
	if r.count == 0 {
		return nil
	}
	return new(r.seconds / float64(r.count))
}

// pingCells returns the cells SENT, LOSS, BEST, AVG and WORST.
func pingCells(p *api.Pings, mean *float64) []string {
	if p == nil {
		return []string{"", "", "", render.RTT(mean), ""}
	}
	return []string{strconv.Itoa(p.Sent), pingLoss(p), render.RTT(p.Best), render.RTT(mean), render.RTT(p.Worst)}
}

// probeTotal sums up the probes of one target.
type probeTotal struct {
	api.Probe
	trips          roundTrips
	probes, tcpOKs int
}

func (t *probeTotal) add(p api.Probe) {
	t.trips.add(p.Pings, p.UDP.RTT)
	p.Pings, p.Out, p.Back, p.Heard = t.trips.pings, t.Out.Add(p.Out), t.Back.Add(p.Back), t.Heard || p.Heard
	t.Probe, t.probes, t.tcpOKs = p, t.probes+1, t.tcpOKs+count(p.TCP.OK)
}

// healthy reports whether the target can be left out of a long list.
func (t *probeTotal) healthy() bool {
	return t.trips.count > 0 && t.tcpOKs == t.probes && len(linkProblems(t.Probe)) == 0
}

// printProbeSummary prints a line for each target, like the report of mtr.
func printProbeSummary(c *console.Console, totals []probeTotal) error {
	t := &render.Table{
		Header: []string{"TARGET", "SENT", "LOSS", "BEST", "AVG", "WORST", "OUT", "BACK", "LARGE", "TCP"},
		Drop:   []string{"BEST", "WORST", "SENT"},
	}
	for _, total := range totals {
		if c.Crowded(len(totals)) && total.healthy() {
			continue
		}
		t.Rows = append(t.Rows, slices.Concat([]string{total.Target}, pingCells(total.Pings, total.trips.mean()), []string{
			directionLoss(total.Out), directionLoss(total.Back), largeBothWays(total.Probe), fmt.Sprintf("%d/%d", total.tcpOKs, total.probes),
		}))
	}
	if len(t.Rows) == 0 {
		return nil
	}
	if _, err := fmt.Fprintf(c.Stdout, "\nsummary of %s:\n", render.Plural(totals[0].probes, "probe")); err != nil {
		return err
	}
	return t.Write(c.Stdout, c.Width(), c.Color())
}

// linkProblems describes what is wrong with the link to a target. Each is a format for the
// names of the targets.
func linkProblems(p api.Probe) (formats []string) {
	add := func(is bool, format string) {
		if is {
			formats = append(formats, format)
		}
	}
	unanswered := p.Pings != nil && !p.UDP.OK && p.Pings.Answered == 0
	add(unanswered && p.Heard, "UDP packets from %s arrive here, but this node's do not arrive there")
	add(!p.Heard && p.Out != nil && !p.Out.Cut(), "this node's UDP packets arrive at %s, but none come back")
	add(p.Out.Lossy(), "packets to %s are lost")
	add(p.Back.Lossy(), "packets from %s are lost")
	add(p.Pings.Lossy() && !p.Out.Lossy() && !p.Back.Lossy(), "packets to or from %s are lost")
	add(p.Out.DropsLarge(), "large packets to %s are lost; "+needsMTU)
	add(p.Back.DropsLarge(), "large packets from %s are lost; "+needsMTU)
	return formats
}

const needsMTU = "hb needs an MTU of at least 1280"

// probeNotes describes the problems of the links, and what could not be measured. Targets with
// the same note share a line.
func probeNotes(totals []probeTotal) (lines []string) {
	var formats []string
	targets := map[string][]string{}
	for _, t := range totals {
		if t.Pings == nil {
			continue
		}
		notes := linkProblems(t.Probe)
		if t.Unmeasured != nil && t.Pings.Answered > 0 {
			notes = append(notes, unmeasuredNote+render.Safe(*t.Unmeasured))
		}
		for _, format := range notes {
			if targets[format] == nil {
				formats = append(formats, format)
			}
			targets[format] = append(targets[format], t.Target)
		}
	}
	for _, format := range formats {
		lines = append(lines, fmt.Sprintf(format, hostlist.Few(targets[format])))
	}
	return lines
}

const unmeasuredNote = "the direction of loss and large packets are not measured for %s: "

// printNotes writes lines below a table for people.
func printNotes(c *console.Console, lines []string) {
	if c.Form != "table" || c.Quiet {
		return
	}
	for _, line := range lines {
		fmt.Fprintln(c.Stderr, "hb: "+render.Safe(line))
	}
}
