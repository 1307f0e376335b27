package netutil

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func parseAddrs(text string) (addrs []netip.Addr) {
	for _, word := range strings.Fields(text) {
		addrs = append(addrs, netip.MustParseAddr(word))
	}
	return addrs
}

func TestTheRoutesChooseTheAddress(t *testing.T) {
	const lan, nat, vpn = "10.9.0.3", "10.0.2.15", "100.64.0.3"
	addr := func(link int, prefix string, r rank) localAddr {
		return localAddr{netip.MustParsePrefix(prefix), link, r}
	}
	local := []localAddr{
		addr(1, lan+"/24", rankStable), addr(1, "10.9.0.4/24", rankTemporary), addr(1, "10.9.0.10/16", rankShared),
		addr(1, "192.0.2.7/32", rankSingle),
		addr(2, nat+"/24", rankStable),
		addr(3, vpn+"/32", rankSingle),
		addr(4, "10.8.0.9/24", rankShared),
		addr(5, "2001:db8:1::3/64", rankDeprecated), addr(5, "2001:db8:2::3/64", rankStable),
		addr(5, "2001:db8:3::3/64", rankStable), addr(5, "2001:db8:3::4/64", rankStable), addr(5, "2001:db8:3::abc/64", rankTemporary),
		addr(6, "2001:db8:6::3/64", rankDeprecated),
	}
	// Seeds and members are given by the sources of their routes. The default route begins at nat.
	for _, c := range []struct{ name, current, seeds, members, want string }{
		{"nothing is known", "", "", "", ""},
		{"the first seed decides at the start", "", nat + " " + lan, "", nat},
		{"a node alone keeps its address", nat, "", "", nat},
		{"an address that is gone is not kept", "10.7.0.3", "", "", ""},
		{"a founder follows its first member", nat, "", lan, lan},
		{"a late VPN", nat, vpn, vpn, vpn},
		{"one member keeps the address", nat, "", lan + " " + lan + " " + nat, nat},
		{"one seed keeps the address", lan, vpn + " " + lan, vpn, lan},
		{"a seed overrules members with wrong addresses", nat, vpn, nat + " " + nat, vpn},
		{"a seed behind the default route does not overrule members", lan, nat, lan, lan},
		{"a route from an interface that is not chosen", lan, "172.17.0.1", "127.0.0.1", lan},
		{"a route from a shared address", nat, "", "10.9.0.10", lan},
		{"an interface with only a shared address", nat, "10.8.0.9", "10.8.0.9", nat},
		{"a shared address is not kept", "10.9.0.10", "", "", lan},
		{"a route from a secondary address", nat, "10.9.0.4", "", lan},
		{"a route from a single address", lan, "192.0.2.7", "", "192.0.2.7"},
		{"a new prefix", "2001:db8:1::3", "", "2001:db8:2::3", "2001:db8:2::3"},
		{"a new prefix without members", "2001:db8:1::3", "", "", "2001:db8:2::3"},
		{"a route from a deprecated address", "2001:db8:1::3", "2001:db8:1::3", "", "2001:db8:2::3"},
		{"an interface with only a deprecated address", "2001:db8:6::3", "", "2001:db8:6::3", "2001:db8:6::3"},
		{"a route from a privacy address", "", "2001:db8:3::abc", "", "2001:db8:3::3"},
		{"an equal address in the same network", "2001:db8:3::4", "2001:db8:3::3", "", "2001:db8:3::4"},
	} {
		r := routing{local: local, defaults: parseAddrs(nat), seeds: slices.Values(parseAddrs(c.seeds)), members: slices.Values(parseAddrs(c.members))}
		r.current, _ = netip.ParseAddr(c.current) // empty: none
		want, _ := netip.ParseAddr(c.want)
		if r.current = r.choose(); r.current != want {
			t.Errorf("%s: got %v, want %v", c.name, r.current, want)
		}
		if again := r.choose(); again != r.current {
			t.Errorf("%s: moves on from %v to %v", c.name, r.current, again)
		}
	}
}

func TestTheAddressFollowsChangesOfTheMachine(t *testing.T) {
	me, peer := newNamespace(t), newNamespace(t)
	me.ip("link set lo up")
	cable(me, peer, "nat", "10.0.2.15/24", "10.0.2.2/24")
	cable(me, peer, "eth", "10.9.0.3/24", "10.9.0.1/24")
	w := Wanted{}
	for _, step := range []struct{ change, members, want string }{
		{"route add default via 10.0.2.2", "", "10.0.2.15"},
		{"addr show", "10.0.2.15 10.9.0.1", "10.9.0.3"}, // the first member has a NAT card, too
		{"addr flush dev eth", "10.9.0.1", "10.0.2.15"},
		{"addr add 10.9.0.3/24 dev eth", "10.9.0.1", "10.9.0.3"},
		{"link del nat", "10.9.0.1", "10.9.0.3"},
		{"addr add 10.9.0.10/16 dev eth valid_lft 10 preferred_lft 10", "10.9.1.1", "10.9.0.3"}, // shared
		{"addr del 10.9.0.3/24 dev eth", "10.9.0.1", "10.9.0.3"},
		{"addr flush dev eth", "10.9.0.1", "10.9.0.3"},
		{"addr add 2001:db8:1::3/64 dev eth nodad", "2001:db8:1::1", "2001:db8:1::3"},
		{"addr add 2001:db8:2::3/64 dev eth nodad", "2001:db8:1::1", "2001:db8:1::3"},
		{"addr change 2001:db8:1::3/64 dev eth nodad preferred_lft 0", "2001:db8:1::1", "2001:db8:2::3"},
	} {
		me.ip(step.change)
		w.Members = parseAddrs(step.members)
		if got := me.advertised(w); got != step.want {
			t.Fatalf("after %q: got %s, want %s", step.change, got, step.want)
		}
		w.Current = netip.MustParseAddr(step.want)
	}
}
