package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/text/hostlist"
)

// stressWarn is from where a member's stress (of 1000) makes it answer late.
const stressWarn = 900

// health judges what the node says of its cluster.
func (f *Facts) health() (found []Finding) {
	n := f.Node
	switch {
	case n == nil:
		return nil
	case n.Fault != "":
		return []Finding{bad("node-fault", "the node does not report its status: %s", n.Fault).mend(cmp.Or(n.Hint, f.nodeLog()))}
	case n.Status == nil:
		return nil
	}
	s := n.Status
	switch {
	case s.Cluster.ID == nil:
		found = append(found, bad("not-in", "the node runs, but is not in a cluster yet").
			mend(f.nodeLog()+" shows which members it asks; name one that answers: cluster.seeds in hb.toml"))
	case s.Health == "isolated" && f.unlinked():
		found = append(found, bad("isolated", "this node gets no answer from any of the other %d members%s", s.Members-1, f.listed()).
			because("this machine's network interface does not work").mend(linkFirst))
	case s.Health == "isolated":
		found = append(found, bad("isolated", "this node gets no answer from any of the other %d members%s", s.Members-1, f.listed()).
			because("either this machine is cut off from the network, or all others are down").
			mend(append(f.Firewall.let(), "hb doctor HOST:PORT, with a member's address, finds out where the connection fails")...))
	case s.Health == "no-quorum":
		why := "no leader is known"
		if s.Plight != nil {
			why = *s.Plight
		}
		found = append(found, bad("no-quorum", "there is no leader: %s", why).
			because("without a leader the cluster takes no tasks, fires no schedules and gives out no locks").
			mend(cmp.Or(value(s.ToDo), "wait a moment; if there is still no leader: hb doctor on the other members")))
	default:
		found = append(found, ok("cluster", "%s: %s, %d of %d members alive, leader %s", value(s.Cluster.Name), s.Health, s.MembersAlive, s.Members, value(s.Leader.Name)))
	}
	if s.Damage != "" {
		found = append(found, warn("damage", "%s", s.Damage).
			because("either the disk fails, or another program changes files in the data directory").
			mend("dmesg shows errors of the disk; keep cleanup jobs away from the data directory"))
	}
	if s.Stress >= stressWarn {
		found = append(found, warn("stress", "this machine is overloaded: stress %d of 1000", s.Stress).
			because("a node that waits for processor, memory or disk answers late, and others suspect it of having failed").
			mend("hb top and top show what keeps it busy; hb drain keeps new tasks away"))
	}
	return found
}

// cut says whether the node hears nobody, or is in nothing: then what is said of the
// others one by one says nothing new.
func (f *Facts) cut() bool {
	return !f.answers() || f.Node.Status.Cluster.ID == nil || f.Node.Status.Health == "isolated"
}

func (f *Facts) members() (found []Finding) {
	if f.cut() || f.Node.Members == nil {
		return nil
	}
	var dead, suspect, tired, unfit []string
	for _, m := range f.Node.Members.Members {
		if own := f.Node.Status; Unfit(&m) && m.ID == own.ID && own.Unfit != "" {
			found = append(found, warn("member-unfit", "gets no tasks, because it could not start them: %s", m.Name).
				because("%s; %s", own.Unfit, f.survives()).
				mend("remove that cause; the node takes tasks again within ten seconds"))
		} else if Unfit(&m) {
			unfit = append(unfit, m.Name)
		}
		switch {
		case m.Status == "dead" && f.runs(m): // see reach
		case m.Status == "dead":
			dead = append(dead, m.Name)
		case m.Status == "suspect":
			suspect = append(suspect, strings.TrimSpace(m.Name+" "+parenthesis(value(m.Blame))))
		case !m.Self && m.Status == "alive" && m.Stress != nil && *m.Stress >= stressWarn:
			tired = append(tired, m.Name)
		}
	}
	for _, m := range namesakes(f.Node.Members.Members) {
		found = append(found, warn("member-name", "the member at %s has the name of another: %s", cmp.Or(value(m.Address), m.ID), m.Name).
			because("the cluster does not count it, and gives it no tasks").
			mend("on that machine, set name under [node] in hb.toml to one that no member has; then restart its node (with the package: systemctl restart hb.service)"))
	}
	if len(dead) > 0 {
		found = append(found, f.dead(dead))
	}
	if len(suspect) > 0 {
		found = append(found, warn("member-suspect", "suspected of having failed: %s", hostlist.Some(suspect)).
			mend("hb probe --mesh shows which members reach each other; if it stays so: hb doctor on that machine"))
	}
	if len(unfit) > 0 {
		found = append(found, warn("member-unfit", "gets no tasks, because it could not start them: %s", hostlist.Some(unfit)).
			because("its disk is full, read-only or hangs, its runner process is frozen, or it cannot create processes; %s", f.survives()).
			mend("hb doctor on that machine; the node's log there (with the package: journalctl -u hb.service) says which of these it is, after \"takes no tasks\""))
	}
	if len(tired) > 0 {
		found = append(found, warn("member-stress", "overloaded: %s", hostlist.Some(tired)).mend("hb members shows their stress; hb drain NODE keeps new tasks away from one"))
	}
	return found
}

// dead tells of members that are dead. Without a majority nothing is agreed on, and so
// nobody can be forgotten: that is not advised.
func (f *Facts) dead(names []string) Finding {
	finding := warn("member-dead", "dead: %s", hostlist.Some(names)).because("%s", f.survives()).
		mend("start the node there (systemctl start hb.service, or hb node); hb doctor on that machine says why it does not run")
	if fit := f.Node.Status.VotersFit(f.Node.Members.Members); f.Node.Status.Health == "no-quorum" || 2*fit <= len(f.Node.Status.Voters) {
		return finding
	}
	if len(names) == 1 {
		return finding.mend("if the machine is gone for good: hb forget " + names[0])
	}
	shown := names[:min(len(names), hostlist.MostNames)]
	return finding.mend("for each that is gone for good: hb forget " + strings.Join(shown, ", hb forget "))
}

// listed are the names of the other members, behind their number.
func (f *Facts) listed() string {
	if f.Node.Members == nil {
		return ""
	}
	var names []string
	for _, m := range f.Node.Members.Members {
		if !m.Self && m.Status != "left" {
			names = append(names, m.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return ": " + hostlist.Some(names)
}

// namesakes are the members that live and that the cluster does not count, because another
// has their name.
func namesakes(members []api.Member) (list []api.Member) {
	up := map[string]bool{}
	for _, m := range members {
		up[m.Name] = up[m.Name] || m.Status == "alive" && value(m.Agreed) == "up"
	}
	for _, m := range members {
		if m.Status == "alive" && value(m.Agreed) != "up" && up[m.Name] {
			list = append(list, m)
		}
	}
	return list
}

// Troubles names the members that are not well, by what they are.
func Troubles(members []api.Member) string {
	by, twice := map[string][]string{}, namesakes(members)
	for _, m := range members {
		state, name := m.Status, m.Name
		switch {
		case slices.ContainsFunc(twice, func(other api.Member) bool { return other.ID == m.ID }):
			state, name = "has the name of another member", m.Name+" at "+cmp.Or(value(m.Address), m.ID)
		case m.Status == "alive" && value(m.Agreed) == "down":
			state = "answers, but still counts as down"
		case Unfit(&m):
			state = "takes no tasks (hb doctor there says why)"
		}
		by[state] = append(by[state], name)
	}
	delete(by, "alive")
	delete(by, "left")
	var all []string
	for _, state := range slices.Sorted(maps.Keys(by)) {
		all = append(all, state+": "+hostlist.Some(by[state]))
	}
	return strings.Join(all, "; ")
}

// Unfit reports whether a member is there and cannot start tasks: its disk is full, its
// runner process is frozen, or the like.
func Unfit(m *api.Member) bool {
	return m.Status == "alive" && m.Tasks.Slots != nil && *m.Tasks.Slots == 0
}

// Unwell reports whether a member wants a look: it is not there, gets no tasks, or is
// overloaded. Who has left is not missed.
func Unwell(m *api.Member) bool {
	if m.Status != "alive" {
		return m.Status != "left"
	}
	return value(m.Agreed) == "down" || m.Drained || Unfit(m) || m.Stress != nil && *m.Stress >= stressWarn
}

// survives says how many voters may still be lost.
func (f *Facts) survives() string {
	s := f.Node.Status
	fit := s.VotersFit(f.Node.Members.Members)
	switch spare := s.VotersToSpare(f.Node.Members.Members); {
	case spare < 0:
		return fmt.Sprintf("%d of %d voters work: that is no majority, so the cluster has stopped", fit, len(s.Voters))
	case spare == 0:
		return fmt.Sprintf("%d of %d voters work: if one more fails, the cluster stops", fit, len(s.Voters))
	default:
		return fmt.Sprintf("%d of %d voters work: %d more may fail", fit, len(s.Voters), spare)
	}
}

func parenthesis(text string) string {
	if text == "" {
		return ""
	}
	return "(" + text + ")"
}

// versions judges which hb the others run.
func (f *Facts) versions() (found []Finding) {
	if f.answers() {
		if v := f.Node.Status.Version; v != f.Version {
			found = append(found, warn("node-old", "the node runs hb %s, but hb %s is installed", v, f.Version).mend("restart the node: "+f.restart()))
		}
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

// others are the nodes whose versions matter: the members, or who answered.
func (f *Facts) others() (list []Neighbour) {
	if f.answers() && f.Node.Members != nil {
		for _, m := range f.Node.Members.Members {
			if !m.Self && m.Status != "left" && m.Status != "dead" {
				list = append(list, Neighbour{Name: m.Name, Version: value(m.Version)})
			}
		}
		return list
	}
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
