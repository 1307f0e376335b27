package judge

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"hb/core/text/shellwords"
)

func (f *Facts) links() (found []Finding) {
	if f.Links == nil && f.LinksFault == "" || f.OnLoopback() {
		return nil
	}
	usable, down, unplugged := []string{}, []string{}, []string{}
	for _, l := range f.Links {
		switch {
		case l.Wanted && !l.Up:
			found = append(found, bad("link-down", "the network interface %s, which hb.toml names, is down", l.Name).mend("ip link set "+shellwords.Quote(l.Name)+" up"))
		case l.Wanted && !l.Carrier:
			found = append(found, bad("link-down", "the network interface %s, which hb.toml names, has no carrier", l.Name).mend(plugIn(l.Name)))
		case l.Up && !l.Carrier && f.advertised(l):
			found = append(found, bad("link-down", "the network interface %s, at whose address others reach this node, has no carrier", l.Name).mend(plugIn(l.Name)))
		case l.Wanted && len(l.Addrs) == 0:
			found = append(found, bad("no-address", "the network interface %s, which hb.toml names, has no address", l.Name).
				mend("ip addr show "+shellwords.Quote(l.Name)+", then give it one: DHCP, or ip addr add ADDRESS/BITS dev "+shellwords.Quote(l.Name)))
		case l.Loopback && !l.Wanted:
		case l.Up && l.Carrier && len(l.Addrs) > 0:
			usable = append(usable, l.Name+" "+l.Addrs[0].String())
		case !l.Up:
			down = append(down, l.Name)
		case !l.Carrier:
			unplugged = append(unplugged, l.Name)
		}
	}
	switch {
	case len(found) > 0:
		return found
	case f.LinksFault != "":
		return []Finding{bad("interface", "%s", f.LinksFault).mend("choose one that exists: node.interface in hb.toml, or --interface; ip addr lists them")}
	case len(usable) == 0 && len(unplugged) > 0:
		return []Finding{bad("link-down", "no network interface but loopback has a carrier: %s", strings.Join(unplugged, ", ")).mend(plugIn(unplugged[0]))}
	case len(usable) == 0 && len(down) > 0:
		return []Finding{bad("link-down", "all network interfaces but loopback are down: %s", strings.Join(down, ", ")).mend("ip link set " + shellwords.Quote(down[0]) + " up")}
	case len(usable) == 0:
		return []Finding{bad("no-address", "no network interface but loopback has an address").mend("ip addr shows them; give one an address: DHCP, or ip addr add ADDRESS/BITS dev NAME")}
	}
	return []Finding{ok("links", "interfaces: %s", strings.Join(usable, ", "))}
}

// plugIn is what to do about an interface that is up, and has no carrier.
func plugIn(name string) string {
	return "check the cable, the switch's port, or the virtual machine's network: ip link show " + shellwords.Quote(name)
}

// advertised reports whether others reach this node at an address of an interface.
func (f *Facts) advertised(l Link) bool {
	return f.Address != nil && slices.ContainsFunc(l.Addrs, func(p netip.Prefix) bool { return p.Addr() == f.Address.Advertised.Addr() })
}

// unlinked reports whether this machine's network interface does not work: then nobody
// else is to blame for silence, nor any firewall.
func (f *Facts) unlinked() bool {
	return slices.ContainsFunc(f.links(), func(found Finding) bool { return found.Severity == Bad })
}

// linkFirst is what to do about what follows from that.
const linkFirst = "first repair this machine's network interface: see above"

// OnLoopback reports whether the node answers and advertises a loopback address, as with --dev.
func (f *Facts) OnLoopback() bool {
	return f.answers() && f.Address != nil && f.Address.Advertised.Addr().IsLoopback()
}

func (f *Facts) ports() (found []Finding) {
	free := []string{}
	for _, p := range f.Ports {
		switch p.State {
		case "free":
			free = append(free, fmt.Sprintf("%s %v", p.Protocol, p.At))
		case "taken":
			who := cmp.Or(p.Holder, "another process")
			if strings.HasSuffix(who, " (hb)") {
				found = append(found, bad("port-taken", "%s port %v is used by another node: %s", p.Protocol, p.At, who).
					because("that node belongs to another user, or has another socket than hb asks here").
					mend("hb doctor --socket PATH, with its socket, or run by its user, checks that node", "to run two nodes on one machine, give them different ports: node.bind in hb.toml"))
				continue
			}
			found = append(found, bad("port-taken", "%s port %v is used by %s", p.Protocol, p.At, who).
				because("this is not hb, so a node could not start").
				mend(fmt.Sprintf("end that process (ss -lntup 'sport = %d' shows it), or give the node another port: node.bind in hb.toml", p.At.Port())))
		case "absent":
			found = append(found, bad("bind-absent", "the node is configured to listen on %v, but this machine does not have that address", p.At).
				mend("ip addr lists its addresses; change node.bind in hb.toml (0.0.0.0:7117 means all of them), or add the address"))
		case "denied":
			found = append(found, bad("port-denied", "%s may not listen on %s port %v: %s", f.User, p.Protocol, p.At, p.Detail).
				mend("choose a port above 1023 (node.bind in hb.toml), or run the node as root"))
		default:
			found = append(found, bad("port", "the node cannot listen on %s port %v: %s", p.Protocol, p.At, p.Detail).mend("choose another port: node.bind in hb.toml"))
		}
	}
	if len(found) == 0 && len(free) > 0 {
		found = append(found, ok("ports", "ports are free: %s", strings.Join(free, ", ")))
	}
	return found
}

func (f *Facts) advertise() []Finding {
	a := f.Address
	switch {
	case a == nil:
		return nil
	case a.Fault != "" && f.LinksFault != "":
		return nil // the interface was told
	case a.Fault != "":
		return []Finding{bad("advertise", "this machine has no address that others could use: %s", a.Fault).mend("say at which address others reach this node: node.advertise in hb.toml, or --advertise")}
	case a.OtherFamily:
		return []Finding{bad("advertise-family", "others are told to use %v, but the node does not listen to that kind of address", a.Advertised).
			because("0.0.0.0 is IPv4 only; [::] is IPv6 and IPv4").
			mend("node.bind = [\"[::]:7117\"] in hb.toml", "or use --advertise with an address that the node does listen to")}
	case a.RouteFault != "" && f.lacksIPv4(a.Peer):
		return []Finding{bad("no-route", "this machine has no IPv4 address, and %s has no other", f.called(a.Peer)).
			mend("give this machine an IPv4 address, or each member an IPv6 address: node.bind = [\"[::]:7117\"] and node.advertise in their hb.toml")}
	case a.RouteFault != "":
		return []Finding{bad("no-route", "this machine has no route to %s: %s", f.called(a.Peer), a.RouteFault).mend("ip route shows the routes; bring up the interface that leads there, or add a route")}
	case a.Named && !a.Here && !a.Advertised.Addr().IsUnspecified():
		return []Finding{warn("advertise-elsewhere", "others are told to use %v, which is not an address of this machine", a.Advertised).
			because("that is right only behind NAT, which must forward UDP and TCP to this machine").
			mend("otherwise change node.advertise in hb.toml; ip addr lists this machine's addresses")}
	case a.Peer != "" && a.Route.IsValid() && !a.Route.IsLoopback() && a.Route.Zone() == "" && a.Route.Is4() == a.Advertised.Addr().Is4() && a.Route != a.Advertised.Addr() && a.Here:
		return []Finding{warn("advertise-interface", "others are told to use %v, but the route to %s begins at %v", a.Advertised.Addr(), f.called(a.Peer), a.Route).
			because("members send their answers to the address that they are told").
			mend(fmt.Sprintf("if they reach this machine only at %v: --advertise %v, or node.advertise = [%q] in hb.toml", a.Route, a.Route, a.Route))}
	}
	return []Finding{ok("address", "others reach this node at %v", a.Advertised)}
}

// lacksIPv4 reports whether somebody is at an IPv4 address, and this machine has none.
func (f *Facts) lacksIPv4(peer string) bool {
	at, err := netip.ParseAddrPort(peer)
	return err == nil && at.Addr().Is4() && !f.hasIPv4()
}

// hasIPv4 reports whether this machine has an IPv4 address other than loopback.
func (f *Facts) hasIPv4() bool {
	return slices.ContainsFunc(f.Links, func(l Link) bool {
		return !l.Loopback && slices.ContainsFunc(l.Addrs, func(p netip.Prefix) bool { return p.Addr().Is4() })
	})
}

// inbound judges what this machine's own firewall does with datagrams.
func (f *Facts) inbound() (found []Finding) {
	heard := []string{}
	for _, in := range f.Inbound {
		name := fmt.Sprintf("%d on %s", in.Port, in.Interface)
		if in.Heard {
			heard = append(heard, name)
			continue
		}
		found = append(found, bad("firewall", "this machine drops incoming packets for UDP port %s", name).
			because("a packet that it sent to itself over that interface did not arrive; it may drop TCP, too").
			mend(f.Firewall.let()...))
	}
	if len(found) == 0 && len(heard) > 0 {
		found = append(found, ok("inbound", "incoming packets arrive at UDP port %s", strings.Join(heard, ", ")))
	}
	return found
}

// let are the lines that open hb's ports in this machine's firewall.
func (w Firewall) let() []string {
	switch w.Kind {
	case "firewalld":
		return []string{"firewall-cmd --permanent --add-port=7117/tcp --add-port=7117-7118/udp && firewall-cmd --reload"}
	case "ufw":
		return []string{"ufw allow 7117/tcp && ufw allow 7117:7118/udp"}
	case "nft":
		if len(w.Chains) == 0 {
			break
		}
		var lines []string
		for _, chain := range w.Chains {
			lines = append(lines, fmt.Sprintf("nft insert rule %s tcp dport 7117 accept && nft insert rule %[1]s udp dport 7117-7118 accept"+
				" && nft insert rule %[1]s tcp sport 7117 ct state established accept", chain))
		}
		return append(lines, "write the same to /etc/nftables.conf, to keep it after a reboot")
	case "iptables":
		return []string{
			"iptables -I INPUT -p tcp --dport 7117 -j ACCEPT && iptables -I INPUT -p udp --dport 7117:7118 -j ACCEPT" +
				" && iptables -I INPUT -p tcp --sport 7117 -m conntrack --ctstate ESTABLISHED -j ACCEPT",
			"use iptables-save to keep it after a reboot",
		}
	}
	return []string{"allow incoming TCP 7117 and UDP 7117-7118 wherever packets are filtered: nft list ruleset, iptables -S, a cloud's security group"}
}

// there are the lines for another machine, whose firewall nobody here knows.
func there(name string, ports string) string {
	return fmt.Sprintf("on %s: hb doctor; allow incoming %s there, and wherever packets are filtered in between", name, ports)
}

func (f *Facts) lost() (found []Finding) {
	c := f.Counters
	if c == nil {
		return nil
	}
	if c.Dropped > 0 {
		found = append(found, warn("node-slow", "the node has lost %d packets in %v, since it did not read them in time", c.Dropped, round(c.Span)).
			mend("find out what keeps this machine busy: hb top, top", "sysctl -w net.core.rmem_default=1048576, then restart the node"))
	} else if c.Overflow > 0 {
		found = append(found, warn("udp-overflow", "the kernel has dropped %d UDP packets in %v, since a program did not read them in time", c.Overflow, round(c.Span)).
			because("they were not for the node, but they show that the machine is overloaded").
			mend("ss -uamn shows which program (the number after d in skmem)"))
	}
	if c.Reverse > 0 {
		found = append(found, warn("rp-filter", "the kernel has dropped %d packets in %v by its reverse path filter, %d since it started", c.Reverse, round(c.Span), c.ReverseEver).
			because("they arrived on an interface on which the answers would not leave").
			mend("sysctl -w net.ipv4.conf.all.rp_filter=2 (loose), and the same for each interface", "or correct the routes: ip route get ADDRESS-OF-A-MEMBER"))
	}
	if c.Listen > 0 {
		found = append(found, warn("listen-overflow", "the kernel has refused %d connections in %v, since a program did not accept them in time", c.Listen, round(c.Span)).
			mend("ss -lnt shows which program (Recv-Q above 0)"))
	}
	return found
}

func (f *Facts) conntrack() []Finding {
	c := f.Conntrack
	if c == nil || c.Max == 0 || c.Count < c.Max*9/10 {
		return nil
	}
	lines := []string{
		fmt.Sprintf("sysctl -w net.netfilter.nf_conntrack_max=%d", 4*c.Max),
		"or exempt hb from it: nft add rule inet filter prerouting udp dport 7117-7118 notrack (a raw prerouting chain)",
	}
	if c.Count >= c.Max {
		return []Finding{bad("conntrack", "the kernel's connection tracking table is full (%d of %d): new connections are dropped", c.Count, c.Max).mend(lines...)}
	}
	return []Finding{warn("conntrack", "the kernel's connection tracking table is nearly full: %d of %d", c.Count, c.Max).mend(lines...)}
}
