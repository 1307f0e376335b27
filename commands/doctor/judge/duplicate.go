package judge

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"hb/core/api"
	"hb/core/text/hostlist"
)

// recentContact is how long after its last packet a member that counts as dead may still run.
const recentContact = 30 * time.Second

// running reports whether a member's node seems to run, whatever its status. A dead member
// whose address has passed to a new one does not.
func (f *Facts) running(m api.Member) bool {
	if m.Status == "dead" {
		return f.Node.Probes[m.ID].Heard || m.LastContact != nil && f.Now.Sub(*m.LastContact) < recentContact
	}
	return m.Status != "left"
}

// sharers returns the running members of each address that more than one of them advertises.
func (f *Facts) sharers() map[string][]api.Member {
	at := map[string][]api.Member{}
	for _, m := range f.Node.Members.Members {
		if m.Address != nil && f.running(m) {
			at[*m.Address] = append(at[*m.Address], m)
		}
	}
	maps.DeleteFunc(at, func(_ string, members []api.Member) bool { return len(members) < 2 })
	return at
}

// rivals returns the hardware addresses that answer for a member's IP address, if it has
// more than one machine. A router that answers for several members does proxy ARP, and is
// no rival. Nor are two answers for a member that works: it may have two interfaces.
func (f *Facts) rivals(m api.Member) []string {
	at, err := netip.ParseAddrPort(value(m.Address))
	if err != nil {
		return nil
	}
	macs := slices.DeleteFunc(slices.Clone(f.ARP[at.Addr()]), func(mac string) bool {
		for other, macs := range f.ARP {
			if other != at.Addr() && slices.Contains(macs, mac) {
				return true
			}
		}
		return false
	})
	slices.Sort(macs)
	p := f.Node.Probes[m.ID]
	works := p.UDP.OK && p.TCP.OK && !p.Pings.Lossy()
	if m.Self && f.hasAddress(at.Addr()) || !m.Self && len(macs) > 1 && !works {
		return macs
	}
	return nil
}

// hasAddress reports whether an interface of this machine has an address.
func (f *Facts) hasAddress(addr netip.Addr) bool {
	return slices.ContainsFunc(f.Links, func(l Link) bool {
		return slices.ContainsFunc(l.Addrs, func(p netip.Prefix) bool { return p.Addr() == addr })
	})
}

// duplicates finds addresses that several members advertise, or that several machines have.
func (f *Facts) duplicates() (found []Finding) {
	if !f.answers() || f.Node.Members == nil {
		return nil
	}
	if f.ARPDenied {
		skipped := Finding{ID: "address-unchecked", Severity: Note, What: "only root can check whether another machine has a member's address"}
		found = append(found, skipped.mend("run hb doctor as root"))
	}
	const wrongMachine = "packets for that address reach only one machine, so the others cannot work as members"
	sharers := f.sharers()
	for _, addr := range slices.Sorted(maps.Keys(sharers)) {
		var names []string
		whose := ""
		for _, m := range sharers[addr] {
			if names = append(names, m.Name); m.Self {
				whose = ", which is this node's address"
			}
		}
		found = append(found, bad("address-shared", "%s advertise the same address, %s%s", hostlist.Some(names), addr, whose).
			because(wrongMachine).
			mend("on each of them, set advertise under [node] in hb.toml to the machine's own address, or remove it; then restart the node (with the package: systemctl restart hb.service)",
				"if the machines really have the same IP address (ip addr), give each its own"))
	}
	for _, m := range f.Node.Members.Members {
		macs := f.rivals(m)
		if len(macs) == 0 || m.Status == "left" {
			continue
		}
		ip := host(value(m.Address))
		finding := bad("address-duplicate", "%d machines have the same address as %s, %s: %s", len(macs), m.Name, ip, strings.Join(macs, ", "))
		if m.Self {
			finding = bad("address-duplicate", "another machine has the same address as this node, %s: %s", ip, strings.Join(macs, ", "))
		}
		found = append(found, finding.because("they answer ARP for this duplicate address, so packets for it reach now one machine and now another").
			mend("find the machines by these hardware addresses (ip link), and give each its own IP address"))
	}
	return found
}
