package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/text/hostlist"
)

const (
	// RoundTripWarn is the longest round trip that is no problem, in milliseconds.
	RoundTripWarn = 450
	// stressWarn is the stress, of 1000, at which a member answers late.
	stressWarn = 900
	// contactWait is how long after its start a node must have had a datagram, in seconds.
	contactWait = 15
	// network is the key of a cause that explains all that this node observes of others.
	network = "network"
	// starved is the key of this node's lack of processor time.
	starved = "starved"
)

// leader reports why the cluster is of no use from this node.
func (j *judge) leader() {
	s := j.Status
	var p *problem
	switch {
	case s.Cluster.ID == nil:
		j.add("not-in", s.Name, "the node is in no cluster yet")
		j.explained[network] = true
		return
	case s.Health == "isolated":
		p = j.add("isolated", s.Name, "the node hears none of the other %d members", s.Members-1).
			because("either %s is cut off from the network, or all others are down", s.Name).
			fix("%s", KindOf("isolated").Remedy).fix("check the network, on %s: hb doctor", s.Name)
		if addr := j.unreachedAddress(); addr != "" {
			p.unreached(addr)
			j.explained[network], j.explained[s.ID] = true, true
			return
		}
		j.explained[network], j.explained[s.ID] = true, true
		if s.Leader.ID != nil && *s.Leader.ID != s.ID && s.Role == "voter" {
			p.because("no UDP arrives at %s, although the leader reaches it by TCP", s.Name).Remedy = p.Remedy[1:]
			return
		}
	case s.Members == 2 && s.Uptime > contactWait && j.unreachedAddress() != "": // one of two never counts as isolated
		j.add("member-cut", s.Name, "the other member does not reach %s", s.Name).unreached(j.unreachedAddress())
		j.explained[network], j.explained[s.ID] = true, true
		return
	case s.Health != "no-quorum":
		return
	case s.Role == api.RoleWorker:
		p = j.add("no-quorum", "", "%s", text(s.Plight)).because("without a leader a worker gets no tasks")
	case j.onlyCutOff() && !slices.ContainsFunc(j.Members, isTooOld):
		j.add("no-quorum", "", "no leader: %s has no TCP connection to enough voters, although they are alive", s.Name).
			because("a firewall or a route probably drops its packets; the other members may be fine").fix("find out where, on %s: hb doctor", s.Name)
		j.explained[s.ID], j.explained["links "+s.ID] = true, true
		return
	case s.Plight == nil:
		j.add("no-quorum", "", "no leader that a quorum confirms").fix("wait for an election; if none comes, check each voter: hb doctor")
		return
	default:
		p = j.add("no-quorum", "", "no leader: %s", *s.Plight).because("without a leader the cluster takes no tasks, fires no schedules and grants no locks")
	}
	for _, m := range j.Members {
		if (m.Role == "voter" || m.Role == "leader") && m.Status != "alive" && !j.isCut(&m) {
			p.fix("%s", j.start(m.Name))
			j.explained[m.ID] = true
		}
	}
	for _, remedy := range core.Clauses(text(s.ToDo)) {
		p.fix("%s", strings.ReplaceAll(remedy, ": ", ", ")) // nothing in it is to be pasted unread
	}
}

// unreachedAddress returns this node's address if the log lists it and it follows another member,
// although no datagram has ever come from any. Otherwise it returns "".
func (j *judge) unreachedAddress() (addr string) {
	for _, m := range j.Members {
		if m.LastContact != nil || !m.Self && m.RTT != nil {
			return ""
		} else if m.Self && m.Role != "leader" && m.Agreed != nil && j.Status.Leader.ID != nil {
			addr = text(m.Address)
		}
	}
	return addr
}

// unreached explains p by the result of unreachedAddress.
func (p *problem) unreached(addr string) {
	p.because("it reaches the members, but no UDP arrives at %s: it is behind NAT or a firewall", addr).Remedy = []string{
		"open or forward TCP and UDP 7117 to it; behind NAT, also set advertise in its hb.toml",
		"or join it as a worker, which needs no open port: hb help token create",
	}
}

// onlyCutOff reports whether a majority of the voters is alive, and this node's connections fail.
func (j *judge) onlyCutOff() bool {
	_, udpOnly := j.brokenTo(j.Status.ID)
	alive := slices.DeleteFunc(slices.Clone(j.Members), func(m api.Member) bool { return m.Status != "alive" || m.Role != "voter" && m.Role != "leader" })
	return !udpOnly && 2*len(alive) > len(j.Status.Voters) && !j.explained[j.Status.ID]
}

// start returns how to start another member's node, which is probably run like this one.
func (j *judge) start(name string) string {
	if slices.ContainsFunc(j.Members, func(m api.Member) bool { return m.Name == name && m.Rebooting }) {
		return "wait until " + name + " is back from its reboot"
	}
	if j.Machine.Service {
		return "start its node, on " + name + ": systemctl start hb.service"
	}
	return "start the node on " + name + ", with hb node or as a service"
}

// about adds a problem of a member. The first one explains the later ones.
func (j *judge) about(m *api.Member, code, format string, args ...any) *problem {
	p := j.add(code, m.Name, format, args...).explains(m.ID)
	if !m.Self {
		p.follows(network)
	}
	return p
}

func (j *judge) members() {
	var otherVersions []string
	for i := range j.Members {
		m := &j.Members[i]
		j.tooOld(m)
		j.cut(m)
		j.absence(m)
		j.explained["absent "+m.ID] = m.Status == "dead" || m.Status == "unreachable"
		j.fitness(m)
		j.cloned(m)
		j.uncopied(m)
		j.fewCopies(m)
		j.lostResults(m)
		if m.Status != "alive" {
			continue
		}
		if m.DefinitionsRefused && !m.Self {
			j.add("definitions-refused", m.Name, "%s defines more tasks than the cluster accepts", m.Name)
		}
		if m.Version != nil && *m.Version != j.Status.Version && !m.TooOld {
			otherVersions = append(otherVersions, fmt.Sprintf("%s (hb %s)", m.Name, *m.Version))
		}
	}
	if len(otherVersions) > 0 {
		j.add("versions", "", "this node runs hb %s, unlike %s", j.Status.Version, hostlist.Some(otherVersions))
	}
}

// isTooOld reports whether a member runs, and stays out because of its version.
func isTooOld(m api.Member) bool { return m.TooOld && m.Status == "alive" }

// tooOld reports such a member. That explains its other problems.
func (j *judge) tooOld(m *api.Member) {
	if isTooOld(*m) {
		j.addTooOld(m)
		j.explained[m.ID] = true
		j.explained["links "+m.ID] = true
	}
}

func (j *judge) addTooOld(m *api.Member) {
	j.add("too-old", m.Name, "%s has hb %s, which is too old to work with hb %s", m.Name, text(m.Version), j.Status.Version).
		because("only a release and the next work together, so it gets no tasks").
		fix("install hb %s on %s", j.Status.Version, m.Name)
}

// fixDead adds the remedies for a dead member. A machine that returns without its data joins as
// a new member with the same name, and hb forget then needs the ID.
func (j *judge) fixDead(p *problem, m *api.Member) {
	ref, replaced := m.Name, false
	for i := range j.Members {
		if o := &j.Members[i]; o.Name == m.Name && o.ID != m.ID {
			ref, replaced = m.ID, replaced || o.Status == "alive"
		}
	}
	quorum := j.Status.Health != "no-quorum" && j.Status.VotersToSpare(j.Members) >= 0
	if m.Ephemeral && m.Role != "voter" { // hb forget would revoke the token of all machines like it
		p.fix("if the machine is gone for good, do nothing: the cluster forgets it by itself").fix("otherwise %s", j.start(m.Name))
		return
	}
	if replaced && quorum && !m.Ephemeral {
		p.fix("another member named %s runs; if it replaces this one: hb forget %s", m.Name, ref)
		return
	}
	if m.TooOld {
		p.fix("install hb %s on %s, because hb %s is too old", j.Status.Version, m.Name, text(m.Version))
	}
	p.fix("%s", j.start(m.Name)).fix("if that fails, on %s: hb doctor", m.Name)
	switch {
	case !quorum:
	case m.Ephemeral:
		p.fix("if the machine is gone for good, give its vote away; the cluster then forgets it: hb voters demote --force %s", ref)
	case m.Pool != "":
		p.fix("if the machine is gone for good, and no other is to join with its token: hb forget %s", ref)
	default:
		p.fix("if the machine is gone for good: hb forget %s", ref)
	}
}

// rebooting reports that a member is absent because a rolling run is rebooting it.
func (j *judge) rebooting(m *api.Member, code string) *problem {
	return j.about(m, code, "rebooting: %s", m.Name).because("it has its turn in a rolling run; %s", j.margin(m)).fix("%s", j.start(m.Name))
}

// absence reports a member that does not answer, or that the log has as down.
func (j *judge) absence(m *api.Member) {
	blame, down := text(m.Blame), cmp.Or(m.Down, &api.Down{Since: m.Since})
	dead := m.Status == "dead" || m.Status == "left" && text(m.Agreed) == "down"
	switch {
	case m.ScaledIn():
	case dead && m.Rebooting:
		j.rebooting(m, "member-dead").Since = down.Since
	case dead:
		if shutDown(m) {
			blame = "its node was shut down"
		}
		p := j.about(m, "member-dead", "dead: %s", m.Name).because("%s; %s", cmp.Or(blame, "it stopped answering"), j.margin(m))
		p.Since = down.Since
		j.fixDead(p, m)
		if m.TooOld && m.Role == api.RoleWorker { // the leader refuses it, so it counts as dead even if it runs
			j.addTooOld(m)
		}
	case m.Status == "unreachable":
		j.about(m, "member-unreachable", "unreachable: %s", m.Name).because("%s", blame)
	case m.Status == "alive" && text(m.Agreed) != "up" && slices.ContainsFunc(j.Members, func(o api.Member) bool {
		return o.Name == m.Name && o.Status == "alive" && text(o.Agreed) == "up"
	}):
		j.about(m, "member-name", "the member at %s has the name of another: %s", cmp.Or(text(m.Address), m.ID), m.Name)
	}
	markedDown := (m.Status == "alive" || m.Status == "suspect") && text(m.Agreed) == "down"
	if markedDown && m.Rebooting {
		j.rebooting(m, "member-down").Since = down.Since
	} else if markedDown {
		cause := map[string]string{
			ledger.Unsteady:    "it often answered too late, so either its node stalls or its network loses packets",
			ledger.Unreachable: "the leader could not connect to it",
		}[down.Reason]
		summary := "%s runs, but gets no tasks"
		switch {
		case cause != "":
		case m.Status == "suspect": // the leader has noticed a crash sooner than this node
			summary = "%s does not answer, and gets no tasks"
			cause = "the majority has marked it as down"
		default:
			cause = "it was down, and the leader has not taken it back yet"
		}
		j.about(m, "member-down", summary, m.Name).because("%s", cause).
			fix("find the cause, on %s: hb doctor", m.Name).Since = down.Since
	}
	// A node that has just started suspects the members that it has yet to meet.
	if m.Status == "suspect" && (m.LastContact != nil || j.Status.Uptime > 60) {
		j.add("member-suspect", m.Name, "suspect: %s", m.Name).because("%s", blame).follows(m.ID, network).Since = m.Since
	}
}

// fitness reports a member that answers, but cannot work well.
func (j *judge) fitness(m *api.Member) {
	s := j.Status
	if m.Self && s.Unfit != "" {
		j.about(m, "member-unfit", "%s takes no new tasks", m.Name).because("%s", s.Unfit).follows("disk-full")
	} else if IsUnfit(m) && (m.Self || text(m.Agreed) == directory.Left) { // it would know of any other cause
		j.about(m, "member-leaving", "%s is leaving or stopping", m.Name)
	} else if why := j.Obstacles[m.ID]; why != "" {
		j.about(m, "member-unfit", "%s takes no new tasks", m.Name).because("%s; %s", why, j.margin(m))
	} else if IsUnfit(m) && m.Rebooting {
		j.rebooting(m, "member-unfit")
	} else if IsUnfit(m) {
		j.about(m, "member-unfit", "%s takes no new tasks", m.Name).
			because("its disk is full, read-only or hangs, it cannot start processes, or it is leaving; %s", j.margin(m)).fix("see which, on %s: hb status", m.Name)
	}
	if m.Flapping > 0 {
		j.about(m, "member-flapping", "%s was lost %d times in a row", m.Name, m.Flapping).because("its network loses packets, a firewall drops UDP, or its node stalls").
			fix("find the cause, on %s: hb doctor", m.Name)
	}
	if i := slices.IndexFunc(s.Impaired, func(i api.Impaired) bool { return i.ID == m.ID }); i >= 0 {
		j.about(m, "member-impaired", "%s %s", m.Name, s.Impaired[i].Reason).fix("find the cause, on %s: hb doctor", m.Name)
	}
	if stressed(m) && s.Tasks.Assigned+s.Tasks.Queued == 0 {
		code := map[bool]string{true: "stress", false: "member-stress"}[m.Self]
		j.add(code, m.Name, "%s is busy: stress %d of 1000", m.Name, *m.Stress).follows(m.ID, network)
	}
}

// IsUnfit reports whether a member is alive, but offers no slots.
func IsUnfit(m *api.Member) bool {
	return m.Status == "alive" && m.Tasks.Slots != nil && *m.Tasks.Slots == 0
}

func stressed(m *api.Member) bool {
	return m.Status == "alive" && m.Stress != nil && *m.Stress >= stressWarn
}

// Rank orders members by how much they need attention. It is positive for those that do.
func Rank(m api.Member) int {
	if m.Status == "alive" && (text(m.Agreed) == "down" || m.Drained || IsUnfit(&m) || stressed(&m)) {
		return 1
	}
	return map[string]int{"left": -1, "pending": 1, "unreachable": 2, "suspect": 3, "dead": 4}[m.Status]
}

// margin says how many more voters may fail, now that m has.
func (j *judge) margin(m *api.Member) string {
	if m.Role == "member" {
		return "it has no vote"
	} else if m.Role == api.RoleWorker {
		return "it is a worker"
	}
	spare := j.Status.VotersToSpare(j.Members)
	effect := map[int]string{-1: "that is no majority, so the cluster has stopped", 0: "if one more fails, the cluster stops"}[max(spare, -1)]
	return fmt.Sprintf("%d of %d voters work: %s", j.Status.VotersFit(j.Members), len(j.Status.Voters), cmp.Or(effect, fmt.Sprint(spare, " more may fail")))
}

// brokenTo returns the members to which a member's link is broken, and whether TCP passes to all.
func (j *judge) brokenTo(id string) (peers []api.Named, udpOnly bool) {
	udpOnly = true
	for _, l := range j.Status.Links {
		if i := slices.IndexFunc(l.Between, func(n api.Named) bool { return text(n.ID) == id }); i >= 0 && !j.endsAtTooOld(l) {
			peers, udpOnly = append(peers, l.Between[len(l.Between)-1-i]), udpOnly && l.UDPOnly
		}
	}
	return peers, udpOnly
}

// endsAtTooOld reports whether a link only seems broken, because the hb at one end may be too old to
// answer its probes.
func (j *judge) endsAtTooOld(l api.BrokenLink) bool {
	return slices.ContainsFunc(j.Members, func(m api.Member) bool {
		return isTooOld(m) && slices.ContainsFunc(l.Between, func(end api.Named) bool { return text(end.ID) == m.ID })
	})
}

// isCut reports whether a member, and not its peers, is to blame for its broken links: it counts
// as absent, or has more of them than each peer. A node that stalls also breaks its connections.
func (j *judge) isCut(m *api.Member) bool {
	peers, udpOnly := j.brokenTo(m.ID)
	if len(peers) == 0 || !udpOnly && (m.Status == "dead" || m.Down != nil && m.Down.Reason == ledger.Unsteady) {
		return false
	}
	return doubted(m) && udpOnly || text(m.Agreed) == "down" || !slices.ContainsFunc(peers, func(peer api.Named) bool {
		theirs, _ := j.brokenTo(text(peer.ID))
		return len(theirs) >= len(peers)
	})
}

// doubted reports whether a member that has not shut down is suspected now, or again and again.
func doubted(m *api.Member) bool {
	return !shutDown(m) && m.Status != "left" && (m.Status != "alive" || m.Blame != nil || m.Down != nil || m.Flapping > 0)
}

func shutDown(m *api.Member) bool {
	return m.Down != nil && slices.Contains([]string{ledger.Shutdown, ledger.Restart, ledger.Overdue}, m.Down.Reason)
}

func (j *judge) cut(m *api.Member) {
	if !j.isCut(m) {
		return
	}
	peers, udpOnly := j.brokenTo(m.ID)
	var names []string
	for _, peer := range peers {
		names = append(names, text(peer.Name))
	}
	slices.Sort(names)
	p := j.about(m, "member-cut", "no %s passes between %s and %s", map[bool]string{true: "UDP", false: "TCP"}[udpOnly], m.Name, hostlist.Some(names)).
		because("its node runs, so a firewall or a route probably drops the packets").fix("find out where, on %s: hb doctor", m.Name)
	if text(m.Agreed) == "down" {
		p.What += ", so " + m.Name + " gets no tasks"
	}
	j.explained["links "+m.ID] = true
}

func (j *judge) links() {
	for _, l := range j.Status.Links {
		p := j.add("link-broken", "", "%s", l.Text).follows(network)
		for _, end := range l.Between {
			p.follows("links "+text(end.ID)).fix("find out why, on %s: hb doctor", text(end.Name))
			p.Subject = strings.TrimPrefix(p.Subject+"/"+text(end.Name), "/")
			p.consequence = p.consequence || slices.ContainsFunc(j.Members, func(m api.Member) bool { return m.ID == text(end.ID) && text(m.Agreed) == "down" })
		}
	}
}

// cluster reports what concerns the voters, the clocks and the queue.
func (j *judge) cluster() {
	s := j.Status
	for _, c := range s.WrongClocks {
		by := time.Duration(c.Ahead * float64(time.Second)).Round(time.Second)
		j.add("clock", c.Name, "the clock of %s is %s %s", c.Name, core.FormatDuration(by.Abs()), map[bool]string{true: "ahead", false: "behind"}[by > 0]).
			fix("let NTP set it, on %s: timedatectl set-ntp true", c.Name)
	}
	if ms := int(s.RoundTrip * 1000); ms > RoundTripWarn {
		p := j.add("round-trip", s.Name, "round trip %d ms to the leader or a majority; hb is made for up to 600 ms", ms).follows(network, starved)
		p.consequence = p.consequence || s.Slack >= 0.5 // the node itself is late
	}
	if what, remedy, ok := strings.Cut(s.EphemeralMajority, "; "); ok {
		j.add("ephemeral-majority", "", "%s", what).fix("%s", remedy)
	}
	if z := s.ZoneMajority; z != nil {
		j.add("zone-majority", z.Zone, "%d of %d voters are in zone %s, so the cluster stops if that zone fails", z.Votes, len(s.Voters), z.Zone)
	}
	if s.Fallbacks != "" {
		j.add("address-fallback", "", "%s", s.Fallbacks)
	}
	j.shares()
	if s.QueueFull != "" {
		j.add("queue-full", "", "%s", s.QueueFull)
	}
}

// shares reports the pools that have used up a share.
func (j *judge) shares() {
	effects := map[string]string{
		ledger.ShareQueue:   "further tasks for the pool, and those that its workers' events start, may be refused",
		ledger.ShareRecords: "its workers give tasks back again and again, or report very much; the details of their attempts are dropped",
		ledger.ShareOffers:  "its workers may be unable to define further tasks",
		ledger.ShareWorkers: "no further worker can join the pool",

		ledger.ShareConnections: "further connections of its workers are delayed or refused",
		ledger.ShareFrames:      "a worker of the pool sends too much, and is read more slowly",
		ledger.ShareJoins:       "its joins and renewals are delayed, and not logged one by one",
		ledger.ShareJournal:     "not all faults of its workers are logged",
	}
	for _, f := range j.Status.FullShares {
		j.add("pool-share", f.Pool+"/"+f.Resource, "%s", f.Text).because("%s", effects[f.Resource])
	}
}
