package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/text/shellwords"
)

const (
	// clockWarn and clockBad are by how much clocks may differ.
	clockWarn, clockBad = 10 * time.Second, 10 * time.Minute
)

// lan judges who answers on the local network.
func (f *Facts) lan() (found []Finding) {
	l := f.LAN
	if l == nil || f.OnLoopback() {
		return nil
	}
	if l.Fault != "" && !f.hasIPv4() && (len(f.Doors) > 0 || f.Node != nil) {
		return nil // IPv6 has no broadcast, and this machine needs none
	}
	if l.Fault != "" {
		return []Finding{warn("beacons", "no members can be looked for on the local network: %s", l.Fault).
			mend("name a member (cluster.seeds in hb.toml, or hb join TOKEN HOST:PORT); finding one takes an interface with IPv4 and broadcast")}
	}
	clusters, own, others := []string{}, false, []string{}
	for _, n := range l.Nodes {
		own = own || n.Self
		if !n.Self {
			others = append(others, n.Name)
		}
		if n.Cluster != "" && !slices.Contains(clusters, n.Cluster) {
			clusters = append(clusters, n.Cluster)
		}
	}
	if l.Own && !own && !f.inboundDropped() && !f.stalls() && !f.closed() {
		found = append(found, warn("beacons", "this machine's own node does not receive broadcasts from the local network").
			because("other machines cannot find it by broadcast").mend(f.Firewall.let()...))
	}
	switch {
	case len(others) == 0 && f.answers() && f.alone():
		found = append(found, ok("lan", "no other node answers on the local network, and this cluster has one member"))
	case len(others) == 0 && f.alone() && !f.named() && !f.closed():
		found = append(found, warn("lan", "no other node answers on the local network").
			because("either no node runs there, or UDP port 7118 is closed on the other machines, or the network does not pass on broadcast and multicast (as in clouds and many Wi-Fi networks)").
			mend("name a member: hb join TOKEN HOST:PORT; hb doctor HOST:PORT says why that fails", "on the other machine: hb doctor"))
	case !f.member() && len(clusters) > 1:
		found = append(found, warn("clusters", "%d clusters answer on the local network: %s", len(clusters), describe(l.Nodes)).
			because("a token is for one of them; hb join asks all, and finds the right one").
			mend("to choose, name a member: hb join TOKEN HOST:PORT"))
	case len(others) > 0:
		found = append(found, ok("lan", "%d nodes answer on the local network: %s", len(others), strings.Join(others, ", ")))
	}
	return found
}

// named says whether members to ask are named: then it does not matter who calls.
func (f *Facts) named() bool {
	return slices.ContainsFunc(f.Doors, func(d Door) bool { return d.Named || d.Seed })
}

// closed says that a node runs here, and does not say whom it has met.
func (f *Facts) closed() bool {
	return slices.ContainsFunc(f.Sockets, func(s Socket) bool { return s.State == "denied" || s.State == "hangs" })
}

// alone says whether nobody that the machine should meet was met otherwise.
func (f *Facts) alone() bool {
	for _, d := range f.Doors {
		if d.Seen != nil {
			return false
		}
	}
	return f.Node == nil || f.Node.Members == nil || len(f.Node.Members.Members) < 2
}

// member says whether this machine is a member of a cluster.
func (f *Facts) member() bool {
	return f.Credentials != nil && !f.Credentials.None && f.Credentials.Fault == "" || f.answers() && f.Node.Status.Cluster.ID != nil
}

func (f *Facts) inboundDropped() bool {
	return slices.ContainsFunc(f.Inbound, func(in Inbound) bool { return !in.Heard })
}

func describe(nodes []Neighbour) string {
	var words []string
	for _, n := range nodes {
		if n.Cluster != "" && !n.Self {
			words = append(words, fmt.Sprintf("%s at %s (%.8s)", n.Name, n.Address, n.Cluster))
		}
	}
	return strings.Join(words, ", ")
}

// seeds judges the members that the call and the configuration name, but for seeds
// that the node calls dead or whose link is faulty, which is told of the member.
func (f *Facts) seeds() (found []Finding) {
	successor := f.successor()
	if successor != nil {
		found = append(found, bad("new-authority", "this machine's cluster has a new certificate authority, as %s says", f.called(successor.Addr)).
			because("the certificate of this machine is from the old authority, and members refuse it").
			mend("hb token create, on "+callName(*successor), "here: "+f.stop()+", then hb join TOKEN; the machine stays the same member"))
	}
	for _, d := range f.Doors {
		if d.Named || f.Worker || d.Seed && !(d.Seen == nil && (f.knownDead(d.Addr) || f.knownFaulty(d.Addr))) {
			if successor == nil || d.Seen == nil || !d.Seen.Foreign {
				found = append(found, f.door(d))
			}
		}
	}
	return found
}

// successor is a member of this machine's cluster whose certificate is of another
// authority than this machine's: hb recover or a restored snapshot has begun that.
func (f *Facts) successor() *Door {
	for i, d := range f.Doors {
		if f.Token == nil && f.cluster() != "" && d.Seen != nil && d.Seen.Foreign && d.Seen.Server.Cluster.String() == f.cluster() {
			return &f.Doors[i]
		}
	}
	return nil
}

// knownDead says whether a member at an address is dead to the node.
func (f *Facts) knownDead(addr string) bool {
	return !f.cut() && f.Node.Members != nil && slices.ContainsFunc(f.Node.Members.Members, func(m api.Member) bool {
		return value(m.Address) == addr && m.Status == "dead"
	})
}

func (f *Facts) door(d Door) Finding {
	finding := f.heard(d)
	if f.Worker && !d.Named && !d.Seed && d.TCP != "open" && slices.ContainsFunc(f.Doors, func(d Door) bool { return d.Seen != nil && !d.Seen.Foreign }) {
		finding.Severity = Note
		return finding.because("a worker needs no direct connection: it goes through another member")
	}
	if d.Seed && finding.Severity != OK && d.Seen == nil && !f.cut() && f.called(d.Addr) == d.Addr {
		// The others answer, and none of them has this address.
		finding.Severity = Warn
		return finding.mend("if no member has this address any more, remove it from cluster.seeds in hb.toml, then " + reload)
	}
	return finding
}

// heard judges what came of asking a member.
func (f *Facts) heard(d Door) Finding {
	id, who := map[bool]string{true: "host", false: "seed"}[!d.Seed], f.called(d.Addr)
	if (d.TCP == "filtered" || d.TCP == "unreachable") && f.unlinked() {
		return bad(id+"-unreachable", "%s cannot be reached, since this machine's network interface does not work", who).mend(linkFirst)
	}
	switch d.TCP {
	case "unknown":
		return bad(id+"-name", "the name %s cannot be resolved: %s", host(d.Addr), d.Detail).mend("use the IP address, or correct the name: getent hosts " + shellwords.Quote(host(d.Addr)) + "; cat /etc/resolv.conf")
	case "refused":
		return bad(id+"-refused", "%s refuses connections: no node listens there", who).
			because("the machine itself answers, so the network works").
			mend("on that machine, run hb doctor: the node does not run, or listens on another address (node.bind)", "if it uses another port, name it: HOST:PORT"+orSeed(d))
	case "filtered":
		if d.UDP == "answers" {
			return bad(id+"-filtered", "%s answers by UDP, but not by TCP", who).because("the machine is on, and only TCP is dropped, there or here").
				mend(there(host(d.Addr), "TCP 7117"))
		}
		ports := "TCP 7117 and UDP 7117-7118"
		if f.Worker {
			ports = "TCP 7117"
		}
		return bad(id+"-filtered", "%s does not answer: the machine is off, or a firewall drops the packets", who).
			because("there was no answer by TCP%s", map[string]string{"silent": ", and none by UDP"}[d.UDP]).
			mend(there(host(d.Addr), ports), "ping "+shellwords.Quote(host(d.Addr))+" shows whether it is on")
	case "unreachable":
		return bad(id+"-unreachable", "%s cannot be reached: %s", who, d.Detail).mend("ip route get " + shellwords.Quote(host(d.Addr)) + " shows the route; the address may be wrong, or a gateway or firewall refuses")
	}
	switch {
	case d.Fault != "":
		return bad(id+"-stranger", "%s: %s", who, d.Fault).mend("name a machine that hb init or hb join has made a member")
	case d.Seen == nil:
		return ok(id, "%s answers", who)
	case d.Seen.Foreign && f.Token != nil:
		return bad("wrong-cluster", "the token is for another cluster than that of %s (%.8s)", who, d.Seen.Server.Cluster).
			mend("use a token of that cluster: hb token create, on one of its members", "or name a member of the token's cluster: hb join TOKEN HOST:PORT")
	case d.Seen.Foreign:
		return bad("wrong-cluster", "%s is a member of another cluster (%.8s) than this machine", who, d.Seen.Server.Cluster).
			because("this machine belongs to %.8s", f.cluster()).
			mend("name a member of this machine's cluster"+orSeed(d), "or hb leave here, then hb join with a token of that cluster")
	case d.UDP == "silent" && d.Named:
		return warn(id+"-udp", "%s answers by TCP, but not by UDP (port 7118)", who).
			because("either its beacons are turned off, or UDP is dropped on the way; without UDP 7117 members take each other for dead").
			mend(there(host(d.Addr), "UDP 7117-7118"))
	}
	return ok(id, "%s answers%s", who, map[bool]string{true: " by TCP and UDP"}[d.UDP == "answers"])
}

func orSeed(d Door) string {
	if d.Seed {
		return ", in cluster.seeds of hb.toml"
	}
	return ""
}

// cluster is the ID of this machine's cluster.
func (f *Facts) cluster() string {
	switch {
	case f.Credentials != nil && f.Credentials.Cluster != "":
		return f.Credentials.Cluster
	case f.answers():
		return value(f.Node.Status.Cluster.ID)
	}
	return ""
}

// called is who has an address, as people say it: with the name, where one is known.
func (f *Facts) called(addr string) string {
	name := ""
	if f.Node != nil && f.Node.Members != nil {
		for _, m := range f.Node.Members.Members {
			if value(m.Address) == addr && m.Status != "left" {
				name = m.Name
			}
		}
	}
	for _, d := range f.Doors {
		if d.Addr == addr && name == "" {
			if name = d.Name; name == "" && d.Seen != nil {
				name = d.Seen.Server.Name
			}
		}
	}
	if f.LAN != nil {
		for _, n := range f.LAN.Nodes {
			if n.Address == addr && name == "" {
				name = n.Name
			}
		}
	}
	if name == "" {
		return addr
	}
	return name + " (" + addr + ")"
}

// host is HOST of HOST:PORT.
func host(addr string) string {
	if i := strings.LastIndexByte(addr, ':'); i > 0 {
		return strings.Trim(addr[:i], "[]")
	}
	return addr
}

// token judges the token that the call shows, by what a member said of it, or else
// by its own date.
func (f *Facts) token() []Finding {
	t := f.Token
	if t == nil {
		return nil
	}
	fresh := "hb token create, on a member, prints a new one"
	if t.Fault != "" {
		return []Finding{bad("token", "%s", t.Fault).mend(cmp.Or(t.Hint, fresh))}
	}
	for _, d := range f.Doors {
		if d.Seen == nil || !d.Seen.Tried {
			continue
		}
		no := d.Seen.Refused
		switch {
		case no == nil:
			return []Finding{ok("token", "with the token %s this machine can join, as %s says", t.ID, f.called(d.Addr))}
		case no.Code == core.CodeDenied || no.Code == core.CodeBadInput:
			return []Finding{bad("token", "%s", no.Message).because("this is the answer of %s", f.called(d.Addr)).mend(cmp.Or(no.Hint, fresh))}
		}
		return []Finding{warn("token", "%s cannot check the token now: %s", f.called(d.Addr), no.Message).mend(cmp.Or(no.Hint, "try again in a moment"))}
	}
	if f.Now.After(t.Expiry) {
		return []Finding{bad("token", "the token %s expired at %s, by this machine's clock", t.ID, t.Expiry.UTC().Format(time.RFC3339)).mend(fresh)}
	}
	if slices.ContainsFunc(f.Doors, func(d Door) bool { return d.Seen != nil && d.Seen.Foreign && (d.Named || d.Seed) }) {
		return nil // that was told
	}
	return []Finding{warn("token", "found no member of the token's cluster that could check it").
		because("according to the token itself, it is valid until %s", t.Expiry.UTC().Format(time.RFC3339)).
		mend("name a member of its cluster: hb doctor --token @FILE HOST:PORT")}
}

// clock compares this machine's clock with those of the members that told theirs.
// Who differs from most is wrong; of two, nobody knows.
func (f *Facts) clock() (found []Finding) {
	var told []Door
	for _, d := range f.Doors {
		if d.Seen != nil && d.Seen.Timed {
			told = append(told, d)
		}
	}
	if len(told) == 0 {
		return nil
	}
	off := slices.DeleteFunc(slices.Clone(told), func(d Door) bool { return d.Seen.Ahead.Abs()-d.Seen.Doubt <= clockWarn })
	if len(off) == 0 {
		return []Finding{ok("clock", "this machine's clock agrees with %s within %v", callName(told[0]), round(max(told[0].Seen.Ahead.Abs(), told[0].Seen.Doubt, time.Millisecond)))}
	}
	set := []string{"let NTP set the clock: timedatectl set-ntp true, or chronyc makestep", "or set it by hand: date -s TIME"}
	if 2*len(off) > len(told) { // this one, most likely
		d := slices.MinFunc(off, func(a, b Door) int { return int(b.Seen.Ahead.Abs() - a.Seen.Ahead.Abs()) })
		return []Finding{clockFinding(d.Seen.Ahead, "this machine's clock is %s that of %s", callName(d)).
			because("tokens, certificates and schedules depend on the clock").mend(set...)}
	}
	for _, d := range off {
		found = append(found, clockFinding(-d.Seen.Ahead, "the clock of "+callName(d)+" is %s that of %s", "this machine, and of most others").
			mend("on "+callName(d)+": "+set[0]))
	}
	return found
}

// clockFinding says by how much one clock is behind another.
func clockFinding(behind time.Duration, format, whose string) Finding {
	by := fmt.Sprintf("%v behind", round(behind))
	if behind < 0 {
		by = fmt.Sprintf("%v ahead of", round(-behind))
	}
	if behind.Abs() > clockBad {
		return bad("clock", format, by, whose)
	}
	return warn("clock", format, by, whose)
}

func callName(d Door) string {
	if d.Name != "" {
		return d.Name
	}
	if d.Seen != nil && d.Seen.Server.Name != "" {
		return d.Seen.Server.Name
	}
	return d.Addr
}
