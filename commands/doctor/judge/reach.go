package judge

import (
	"fmt"
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// reach judges by probes how the others answer.
func (f *Facts) reach() (found []Finding) {
	if !f.answers() || f.Node.Members == nil || len(f.Node.Probes) == 0 || f.stalls() {
		return nil
	}
	sharers := f.sharers()
	well, others, asked, streamless := 0, 0, 0, f.streamless()
	var names []string // whom the findings are about
	for _, m := range f.Node.Members.Members {
		p, probed := f.Node.Probes[m.ID]
		faults := f.linkFaults(m, p)
		switch {
		case m.Self || m.Status == "left" || m.TooOld || f.explained(m, sharers):
			continue
		case len(faults) > 0:
			found, names = append(found, faults...), append(names, slices.Repeat([]string{m.Name}, len(faults))...)
			continue
		case f.cut():
			continue
		case m.Status == "dead":
			if f.runs(m) {
				lost := f.udpLost(m)
				lost.What = m.Name + " counts as dead, but its node runs: it answers by TCP, and not by UDP"
				found, names = append(found, lost), append(names, m.Name)
			}
			continue
		case probed:
			asked++
		}
		others++
		switch {
		case !probed || slices.Contains(streamless, m.Name) && p.UDP.OK:
		case p.UDP.OK && p.TCP.OK:
			well++
		default:
			found, names = append(found, f.unreached(m, p)), append(names, m.Name)
		}
	}
	found = alike(found, names)
	if len(streamless) > 0 && !f.cut() {
		found = slices.Insert(found, 0, f.noStreams(streamless))
	}
	switch {
	case len(found) > 0 || well == 0:
	case asked < others:
		found = append(found, ok("reach", "%d members answer by UDP and TCP; %d others were not asked", well, others-asked))
	default:
		found = append(found, ok("reach", "%d members answer by UDP and TCP", well))
	}
	return found
}

// runs reports whether a member that counts as dead answers all the same, by TCP alone.
func (f *Facts) runs(m api.Member) bool {
	p := f.Node.Probes[m.ID]
	return p.TCP.OK && !p.UDP.OK
}

// unreached tells of a member that does not answer as it should.
func (f *Facts) unreached(m api.Member, p api.Probe) Finding {
	switch {
	case p.AnsweredBy != nil:
		return bad("address-taken", "%s answers at the address of %s, %s", *p.AnsweredBy, m.Name, value(m.Address)).
			because("%s has moved or is gone, or both have the same address", m.Name).
			mend("on " + m.Name + ": hb doctor; check advertise under [node] in its hb.toml")
	case p.TCP.OK:
		return f.udpLost(m)
	case p.UDP.OK:
		finding := bad("tcp", "%s answers by UDP, but not by TCP: %s", m.Name, value(p.TCP.Error)).
			because("a firewall probably blocks TCP, by which members send the log and tasks").mend(there(m.Name, "TCP "+port(value(m.Address))))
		if len(f.Node.Probes) == 1 { // nobody else could tell on which side it is lost
			finding = finding.mend(f.Firewall.let()...)
		}
		return finding
	case slices.ContainsFunc(p.Via, func(v api.Via) bool { return v.OK }):
		return bad("cut", "%s does not answer this node, but answers other members", m.Name).
			because("something between the two drops their packets").
			mend(there(m.Name, "TCP and UDP "+port(value(m.Address))), "hb probe --mesh shows which other members cannot reach each other")
	}
	return warn("silent", "%s answers neither by UDP nor by TCP, and no other member reaches it", m.Name).
		mend("check whether the machine is on: ping "+shellwords.Quote(host(value(m.Address))), "if it is on, run hb doctor there")
}

// alike makes one of all findings of a kind when a line could not name all whom they are
// about.
func alike(found []Finding, names []string) (fewer []Finding) {
	others := map[string][]string{} // than the first, by the kind of finding
	for i, f := range found {
		others[f.ID] = append(others[f.ID], names[i])
	}
	for _, f := range found {
		of := others[f.ID]
		switch {
		case len(of) <= hostlist.MostNames:
			fewer = append(fewer, f)
		case !slices.ContainsFunc(fewer, func(before Finding) bool { return before.ID == f.ID }):
			f.What += fmt.Sprintf("; the same with %d others: %s", len(of)-1, hostlist.Few(of[1:]))
			fewer = append(fewer, f)
		}
	}
	return fewer
}

// streamless are the members that answer by UDP and not by TCP, if there are several
// and nobody does answer by TCP: then it is this machine whose connections get lost.
func (f *Facts) streamless() (names []string) {
	for _, m := range f.Node.Members.Members {
		switch p, probed := f.Node.Probes[m.ID]; {
		case !probed || m.Self || m.Status == "dead" || m.Status == "left":
		case p.TCP.OK:
			return nil
		case p.UDP.OK && len(f.linkFaults(m, p)) == 0 && p.AnsweredBy == nil:
			names = append(names, m.Name)
		}
	}
	if len(names) < 2 {
		return nil
	}
	return names
}

// noStreams tells of a machine that no member answers by TCP. A member answers by a
// connection of its own: where those from here get there, those from there do not get
// here.
func (f *Facts) noStreams(names []string) Finding {
	finding := bad("tcp-all", "members answer by UDP, but none by TCP: %s", hostlist.Some(names))
	open := slices.ContainsFunc(f.Doors, func(d Door) bool { return d.TCP == "open" })
	if open {
		finding = finding.because("connections from this machine arrive there, but theirs do not arrive here, probably because of a firewall; members send the log and tasks by TCP")
	} else {
		finding = finding.because("members send the log and tasks by TCP; since all of them fail, it is probably the firewall of this machine")
	}
	return finding.mend(f.Firewall.let()...).mend("if nothing drops TCP here: allow TCP 7117, both ways, wherever packets are filtered in between")
}

// udpLost says where the datagrams between this node and a member that answers by
// TCP get lost, as far as that was found out.
func (f *Facts) udpLost(m api.Member) Finding {
	out, in := f.arrives(m)
	finding := bad("udp", "%s answers by TCP, but not by UDP", m.Name)
	const cause = "the usual cause is a firewall that lets TCP pass and blocks UDP"
	switch {
	case out != nil && *out && (in == nil || !*in):
		return finding.because("this node's packets arrive there, but the answers do not arrive here").mend(f.Firewall.let()...).mend(cause)
	case in != nil && *in && (out == nil || !*out):
		return finding.because("its packets arrive here, but this node's do not arrive there").mend(there(m.Name, "UDP "+port(value(m.Address))), cause)
	}
	lines := append([]string{there(m.Name, "UDP "+port(value(m.Address)))}, f.Firewall.let()...)
	return finding.because("the cluster may take it for dead although it runs").mend(lines...).mend(cause)
}

// arrives says whether datagrams get through in each direction; nil: unknown.
func (f *Facts) arrives(m api.Member) (out, in *bool) {
	if p := f.Node.Probes[m.ID]; p.Heard {
		return new(false), new(true)
	} else if p.Out != nil {
		return new(!p.Out.Cut()), new(false)
	}
	if f.Node.Mesh == nil {
		return nil, nil
	}
	self := f.Node.Status.Name
	for _, p := range f.Node.Mesh.Pairs {
		switch {
		case p.From == self && p.To == m.Name:
			out = p.Arrives
		case p.From == m.Name && p.To == self:
			in = p.Arrives
		}
	}
	return out, in
}

// port is PORT of HOST:PORT.
func port(addr string) string {
	if i := strings.LastIndexByte(addr, ':'); i > 0 {
		return addr[i+1:]
	}
	return "7117"
}
