package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/problems"
	"hb/core/text/hostlist"
)

// FindingOf presents a problem as a finding.
func FindingOf(p api.Problem) Finding {
	severity := map[api.Severity]Severity{api.Critical: Bad, api.Warning: Warn}[p.Severity]
	return Finding{ID: p.Code, Severity: cmp.Or(severity, Note), What: p.What, Why: p.Cause, Remedy: slices.Clone(p.Remedy), Subject: p.Subject, Since: p.Since}
}

// problems presents the node's list, except where one of doctor's own findings has the same ID.
func (f *Facts) problems(own []Finding) (found []Finding) {
	n := f.Node
	switch {
	case n == nil:
		return nil
	case n.Fault != "":
		return []Finding{bad("node-fault", "the node does not report its status: %s", n.Fault).mend(cmp.Or(n.Hint, f.nodeLog()))}
	case f.Worker && n.Status.Leader.ID != nil:
		found = append(found, ok("cluster", "%s: worker in the pool %s, leader %s", value(n.Status.Cluster.Name), n.Status.Pool, value(n.Status.Leader.Name)))
	case !f.cut() && n.Status.Health != "no-quorum":
		s := n.Status
		found = append(found, ok("cluster", "%s: %s, %d of %d members alive, leader %s", value(s.Cluster.Name), problems.Health(s, n.Problems), s.MembersAlive, s.Members, value(s.Leader.Name)))
	}
	// Scripts look for member-dead and member-unfit, also where no-quorum or disk-full explains them.
	kept := slices.DeleteFunc(slices.Clone(n.Consequences), func(p api.Problem) bool {
		return f.cut() || p.Code != "member-unfit" && (p.Code != "member-dead" || n.Status.Health != "no-quorum")
	})
	for _, p := range problems.Fold(slices.Concat(n.Problems, kept)) {
		finding := FindingOf(p)
		switch scope := problems.KindOf(p.Code).Scope; {
		case p.Machine != "": // hb doctor judges this machine
			finding.Severity = Note
		case p.Code == "versions" && n.Status.Version != f.Version, // node-old
			slices.ContainsFunc(own, func(o Finding) bool { return o.ID == p.Code && o.Severity != OK }),
			p.Code == "member-dead" && n.Members != nil && slices.ContainsFunc(n.Members.Members, func(m api.Member) bool { return m.Name == p.Subject && f.runs(m) }):
			continue
		case scope == problems.Job:
			finding.Severity = Note
		case scope == problems.Advice:
			finding.Severity = Warn
		case p.Code == "isolated" && f.unlinked():
			finding.Why, finding.Remedy = "this machine's network interface does not work", []string{linkFirst}
		case p.Code == "isolated", slices.Contains(p.Remedy, "find out where, on "+n.Status.Name+": hb doctor"):
			finding.Remedy = append(f.Firewall.let(), "hb doctor HOST:PORT, with a member's address, finds out where the connection fails")
		}
		found = append(found, finding)
	}
	return found
}

// stalls reports whether this node stands still so often that its probes say nothing of the network.
func (f *Facts) stalls() bool {
	return f.Node != nil && slices.ContainsFunc(f.Node.Problems, func(p api.Problem) bool { return p.Code == "node-starved" && p.Severity != api.Note && p.Machine == "" })
}

// cut says whether the node hears nobody, or is in nothing: then what is said of the
// others one by one says nothing new.
func (f *Facts) cut() bool {
	return !f.answers() || f.Node.Status.Cluster.ID == nil || f.Node.Status.Health == "isolated"
}

// versions judges which hb the others run.
func (f *Facts) versions() (found []Finding) {
	if f.answers() && f.Node.Status.Version != f.Version {
		return []Finding{warn("node-old", "the node runs hb %s, but hb %s is installed", f.Node.Status.Version, f.Version).mend("restart the node: " + f.restart())}
	} else if f.answers() {
		return nil // its list compares the members
	}
	var other []string
	for _, n := range f.others() {
		if n.Version != "" && n.Version != f.Version {
			other = append(other, fmt.Sprintf("%s (hb %s)", n.Name, n.Version))
		}
	}
	slices.Sort(other)
	if other = slices.Compact(other); len(other) > 0 {
		found = append(found, warn("versions", "not hb %s: %s", f.Version, hostlist.Some(other)).
			because("during an upgrade versions may differ; new features wait until all members have the new version").
			mend("install the same version on all machines, one after the other: hb-operations(7), UPGRADE"))
	}
	return found
}

// others are the nodes of the cluster that answered doctor.
func (f *Facts) others() (list []Neighbour) {
	if f.LAN != nil {
		for _, n := range f.LAN.Nodes {
			if n.Cluster != "" && (!f.member() || strings.HasPrefix(f.cluster(), n.Cluster)) {
				list = append(list, n)
			}
		}
	}
	for _, d := range f.Doors {
		if d.Seen != nil {
			list = append(list, Neighbour{Name: callName(d), Version: d.Seen.Program})
		}
	}
	return list
}

// value is what a pointer points to; unknown is empty.
func value(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
