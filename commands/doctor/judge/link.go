package judge

import (
	"fmt"
	"slices"

	"hb/core/api"
	"hb/core/text/shellwords"
)

// linkFaults returns what the measurement of the direct link to a member shows: large
// packets that are dropped, loss, or a cut of one direction. Each of them also breaks TCP,
// which then says nothing about a firewall.
func (f *Facts) linkFaults(m api.Member, p api.Probe) (found []Finding) {
	if out, back := p.Out.DropsLarge(), p.Back.DropsLarge(); out || back {
		found = append(found, bad("mtu", "large packets %s %s are lost, and small ones pass: the MTU of the path is below %d", direction(out, back), m.Name, api.LargePacket).
			because("the log, tasks and files travel in packets of up to %d bytes, so connections hang while the member seems alive", api.LargePacket).
			mend("ip link shows the MTU here and on "+m.Name+"; compare it with that of each switch, bridge and tunnel in between",
				fmt.Sprintf("raise it there to %d or more, or lower the MTU of both machines to that of the path", api.LargePacket)))
	}
	// If both directions pass all packets, failed pings were answered late, and not lost.
	if p.Pings.Lossy() && (p.Out == nil || p.Back == nil || p.Out.Received < p.Out.Sent || p.Back.Received < p.Back.Sent) || p.Out.Lossy() || p.Back.Lossy() {
		found = append(found, warn("loss", "packet loss on the link to %s: %s", m.Name, losses(p)).
			because("loss slows the log and tasks down, and makes members suspect each other").
			mend("hb probe --mesh -c 5 shows which links lose packets; check cables, Wi-Fi and load there (ip -s link)"))
	}
	if p.UDP.OK || p.TCP.OK {
		return found
	}
	const why = "neither UDP nor TCP works with one direction alone; a route or a filter on the way drops the other"
	switch {
	case p.Heard:
		found = append(found, bad("one-way", "one-way cut: packets from %s arrive here, but this node's do not arrive there", m.Name).because(why).
			mend("check the route from here: ip route get "+shellwords.Quote(host(value(m.Address))), there(m.Name, "TCP and UDP "+port(value(m.Address)))))
	case p.Out != nil && !p.Out.Cut():
		found = append(found, bad("one-way", "one-way cut: this node's packets arrive at %s, but its packets do not arrive here", m.Name).because(why).
			mend("on "+m.Name+": hb doctor, and check its route to this machine").mend(f.Firewall.let()...))
	}
	return found
}

func direction(out, back bool) string {
	switch {
	case out && back:
		return "to and from"
	case out:
		return "to"
	}
	return "from"
}

// losses gives the loss of each direction, or of round trips where only that is known.
func losses(p api.Probe) string {
	percent := func(sent, arrived int) int { return 100 * (sent - arrived) / max(sent, 1) }
	if p.Out == nil || p.Back == nil {
		return fmt.Sprintf("%d%% of round trips fail, in a direction that cannot be measured", percent(p.Pings.Sent, p.Pings.Answered))
	}
	return fmt.Sprintf("%d%% on the way there, %d%% on the way back", percent(p.Out.Sent, p.Out.Received), percent(p.Back.Sent, p.Back.Received))
}

// explained reports whether a duplicate address accounts for whatever a probe of a member shows.
func (f *Facts) explained(m api.Member, sharers map[string][]api.Member) bool {
	return f.running(m) && sharers[value(m.Address)] != nil || len(f.rivals(m)) > 0
}

// knownFaulty reports whether another finding says why a connection to a member's address fails.
func (f *Facts) knownFaulty(addr string) bool {
	if !f.answers() || f.Node.Members == nil {
		return false
	}
	return slices.ContainsFunc(f.Node.Members.Members, func(m api.Member) bool {
		return m.Self && len(f.rivals(m)) > 0 || value(m.Address) == addr && len(f.linkFaults(m, f.Node.Probes[m.ID]))+len(f.rivals(m)) > 0
	})
}
