package cluster

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hb/netutil/nettest"
)

// address takes a host's address away and gives it another; 0: none.
func (l *lan) address(host, last int) {
	l.t.Helper()
	l.ip("-n", l.host(host), "addr", "flush", "dev", "eth0", "scope", "global")
	if last > 0 {
		l.ip("-n", l.host(host), "addr", "add", fmt.Sprintf("10.77.0.%d/24", last), "brd", "+", "dev", "eth0")
	}
}

// foundAt waits until a member is alive for another at an address.
func (c *cluster) foundAt(n, seenBy *node, last int) {
	c.t.Helper()
	nettest.Eventually(c.t, fmt.Sprintf("%s is alive at 10.77.0.%d for %s", n.Name, last, seenBy.Name), func() bool {
		row := c.must(seenBy, "members", n.Name, "-o", "plain")
		return strings.Contains(row, fmt.Sprintf("\t10.77.0.%d:7117\t", last)) && strings.Contains(row, "\talive\t")
	})
}

// DHCP gives a member another address while it runs, takes it away for a while, and is
// slow at the next boot.
func TestAMemberIsFoundWhereverItsMachineIs(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	moving := c.other(c.leader(c.nodes[0]))
	host, others := 0, []*node{}
	for i, n := range c.nodes {
		if n == moving {
			host = i
		} else {
			others = append(others, n)
		}
	}
	l.address(host, 33)
	for _, n := range others {
		c.foundAt(moving, n, 33)
	}
	l.address(host, 0)
	c.everywhere(moving, "dead")
	l.address(host, 34)
	for _, n := range others {
		c.foundAt(moving, n, 34)
	}
	index := strings.TrimSpace(c.must(moving, "log", "append", "here"))
	c.must(others[0], "wait", "members=3", "applied="+index, "--timeout", "60s")

	c.kill(moving)
	l.address(host, 0)
	c.start(moving)
	nettest.Eventually(t, "it says what it waits for", func() bool {
		r := c.hb(moving, "status")
		return r.code == 69 && strings.Contains(r.err, "the node cannot start yet, and keeps trying: no interface that is up has an address")
	})
	l.address(host, 35)
	c.must(moving, "wait", "ready", "members=3", "leader", "--timeout", "60s")
	for _, n := range others {
		c.foundAt(moving, n, 35)
	}
}

// on runs ip on a host.
func (l *lan) on(host int, format string, args ...any) {
	l.t.Helper()
	l.ip(append([]string{"-n", l.host(host)}, strings.Fields(fmt.Sprintf(format, args...))...)...)
}

// card gives a host another card, in the network of the given name.
func (l *lan) card(host int, network, prefix string) {
	l.t.Helper()
	if exec.Command("ip", "-n", l.name, "link", "show", network).Run() != nil {
		l.ip("-n", l.name, "link", "add", network, "up", "type", "bridge")
	}
	port := fmt.Sprintf("%s-%d", network, host)
	l.ip("-n", l.name, "link", "add", port, "up", "master", network, "type", "veth", "peer", "name", network, "netns", l.host(host))
	l.on(host, "addr add %s dev %s", prefix, network)
	l.on(host, "link set %s up", network)
}

func TestAMemberReturnsFromItsFallbackAddressAfterARestart(t *testing.T) {
	t.Parallel()
	l, c := founded(t, 3)
	first, moving := c.nodes[0], c.nodes[2]
	for host := range c.nodes {
		l.card(host, "pub", fmt.Sprintf("198.51.100.%d/24", host+1))
	}
	l.on(2, "route add default dev pub")
	stored := func(addr string) {
		nettest.Eventually(t, "it has stored "+addr, func() bool {
			text, _ := os.ReadFile(filepath.Join(moving.Data(), "address"))
			return strings.HasPrefix(string(text), addr+"\n")
		})
	}
	warns := func() bool { return strings.Contains(c.hb(first, "check").out, "fallback address 198.51.100.3") }
	stored("10.77.0.3")
	l.address(2, 0)
	nettest.Eventually(t, "hb check warns", warns)
	stored("198.51.100.3")
	c.kill(moving)
	l.address(2, 3)
	c.start(moving)
	c.foundAt(moving, first, 3)
	nettest.Eventually(t, "both moves are events, and the warning is gone", func() bool {
		return strings.Count(c.must(first, "events", "--since", "0", "--kind", "address-moved"), "advertise") == 2 && !warns()
	})
}

// natCard gives a host the default route by a card that has the same address on all
// hosts, and leads to none of them.
func (l *lan) natCard(host int) {
	l.t.Helper()
	l.card(host, fmt.Sprintf("nat%d", host), "10.0.2.15/24")
	l.on(host, "route add default via 10.0.2.2")
}

// formed starts a cluster on the hosts of l. All but the founder join with the given words.
func formed(t *testing.T, l *lan, words ...string) *cluster {
	t.Helper()
	c, command := &cluster{t: t}, []string{"init"}
	for i := range l.count {
		n := c.set(l, i, fmt.Sprintf("n%d", i+1))
		r := n.run(t, slices.Concat(command, []string{"--name", n.Name, "--data", n.Data()})...)
		if r.code != 0 {
			t.Fatalf("hb %s on %s: exit %d, %q", command[0], n.Name, r.code, r.err)
		}
		c.start(n)
		if i == 0 {
			c.must(n, "wait", "ready", "leader", "--timeout", "60s")
			command = append([]string{"join", strings.TrimSpace(r.out)}, words...)
		}
	}
	return c
}

// allAt waits until all members see each other alive at the addresses that format gives
// for 1, 2 and so on, have stored those, and can write.
func (c *cluster) allAt(format string) {
	c.t.Helper()
	for i, n := range c.nodes {
		want := netip.AddrPortFrom(netip.MustParseAddr(fmt.Sprintf(format, i+1)), 7117)
		for _, by := range c.nodes {
			nettest.Eventually(c.t, fmt.Sprintf("%s is alive at %v for %s", n.Name, want, by.Name), func() bool {
				row := c.hb(by, "members", n.Name, "-o", "plain").out
				return strings.Contains(row, fmt.Sprintf("\t%v\t", want)) && strings.Contains(row, "\talive\t")
			})
		}
		nettest.Eventually(c.t, n.Name+" has stored its address", func() bool {
			text, _ := os.ReadFile(filepath.Join(n.Data(), "address"))
			return strings.HasPrefix(string(text), want.Addr().String()+"\n")
		})
		nettest.Eventually(c.t, n.Name+" can write", func() bool { return c.hb(n, "set", "k", "v").code == 0 })
	}
}

// restartWith starts a node again, with more flags.
func (c *cluster) restartWith(n *node, flags ...string) {
	c.t.Helper()
	c.kill(n)
	n.Instead = append([]string{binary(c.t), "node", "--config", n.Config}, flags...)
	c.start(n)
	c.must(n, "wait", "ready", "--timeout", "60s")
}

// nobodyMoves watches for longer than a move takes, and fails if a node has changed its
// address since it started.
func (c *cluster) nobodyMoves() {
	c.t.Helper()
	c.hb(c.nodes[0], "events", "-f", "--for", "16s")
	for _, n := range c.nodes {
		if strings.Contains(n.Log.String(), "address is now") {
			c.t.Errorf("%s has moved", n.Name)
		}
	}
}

func TestMembersLeaveTheirNATCards(t *testing.T) {
	t.Parallel()
	for name, words := range map[string][]string{"by address": {"10.77.0.1"}, "by broadcast": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLAN(t, 3)
			for i := range l.count {
				l.natCard(i)
			}
			c := formed(t, l, words...)
			c.allAt("10.77.0.%d")

			founder := c.nodes[0]
			c.restartWith(founder)
			c.allAt("10.77.0.%d")
			if strings.Contains(founder.Log.String(), "10.0.2.15") {
				t.Error("the founder has started on its NAT card again")
			}

			// This seed has to be resolved, like a name, so the first choice cannot follow it.
			c.restartWith(c.nodes[1], "--seed", "exec:/bin/echo 10.77.0.1")
			c.allAt("10.77.0.%d")

			// All fall back on their NAT cards, and then get addresses that no seed names.
			for i, n := range c.nodes {
				l.address(i, 0)
				nettest.Eventually(t, n.Name+" is on its NAT card", func() bool {
					return strings.Contains(c.must(n, "members", n.Name, "-o", "plain"), "\t10.0.2.15:7117\t")
				})
			}
			for i := range l.count {
				l.address(i, 11+i)
			}
			c.allAt("10.77.0.1%d")
		})
	}
}

// Two members start without the network of the third, and meanwhile reach each other in
// another one.
func TestMembersReturnToANetworkThatComesUpLate(t *testing.T) {
	t.Parallel()
	l := newLAN(t, 3)
	c := formed(t, l, "10.77.0.1")
	c.allAt("10.77.0.%d")
	pair := &cluster{t: t, nodes: c.nodes[:2]}
	c.must(c.nodes[0], "wait", "voters=3", "--timeout", "60s")
	for i, n := range pair.nodes {
		c.kill(n)
		l.address(i, 0)
		l.card(i, "office", fmt.Sprintf("192.168.1.%d/24", i+1))
	}
	pair.startAll()
	pair.allAt("192.168.1.%d")
	l.address(0, 1)
	l.address(1, 2)
	c.allAt("10.77.0.%d")
}

// The old prefix is of no use from the moment it is deprecated, and the new addresses do
// not follow from the old ones.
func TestMembersMoveToANewIPv6Prefix(t *testing.T) {
	t.Parallel()
	l := newLAN(t, 3)
	for i := range l.count {
		l.address(i, 0)
		l.on(i, "addr add 2001:db8:1::%d/64 dev eth0 nodad", i+1)
	}
	c := formed(t, l, "[2001:db8:1::1]:7117")
	c.allAt("2001:db8:1::%d")
	for i := range l.count {
		l.on(i, "route del 2001:db8:1::/64 dev eth0")
		l.on(i, "addr change 2001:db8:1::%d/64 dev eth0 nodad noprefixroute preferred_lft 0", i+1)
		l.on(i, "addr add 2001:db8:2::a%d/64 dev eth0", i+1)
	}
	c.allAt("2001:db8:2::a%d")
}

func TestMembersThatAreReachedKeepTheirAddresses(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]struct {
		seeds  [3]string
		change func(*lan)
	}{
		"a new route covers a retired seed": {[3]string{"10.20.0.5", "10.20.0.5", "10.20.0.5"}, func(l *lan) {
			for i := range l.count {
				l.card(i, fmt.Sprintf("tun%d", i), fmt.Sprintf("192.168.20%d.7/24", i))
				l.on(i, "route add 10.0.0.0/8 via 192.168.20%d.1", i)
			}
		}},
		"the seed is a floating address": {[3]string{"10.77.0.100", "10.77.0.100", "10.77.0.100"}, func(l *lan) {
			l.on(0, "addr add 10.77.0.100/32 dev eth0")
		}},
		"two have their seeds in a VPN that the third lacks": {[3]string{"10.8.0.2", "10.8.0.1", "10.77.0.1"}, func(l *lan) {
			l.card(0, "vpn", "10.8.0.1/24")
			l.card(1, "vpn", "10.8.0.2/24")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLAN(t, 3)
			c := formed(t, l, "10.77.0.1")
			c.allAt("10.77.0.%d")
			for i, n := range c.nodes {
				c.kill(n)
				if err := os.Remove(filepath.Join(n.Data(), "address")); err != nil {
					t.Fatal(err)
				}
				c.restartWith(n, "--seed", s.seeds[i]+":7117")
			}
			c.allAt("10.77.0.%d")
			s.change(l)
			c.nobodyMoves()
			for i, n := range c.nodes {
				c.restartWith(n, "--seed", s.seeds[i]+":7117")
			}
			c.allAt("10.77.0.%d")
			c.nobodyMoves()
		})
	}
}

func TestAConfiguredAddressStaysAlthoughNobodyReachesIt(t *testing.T) {
	t.Parallel()
	l := newLAN(t, 2)
	l.natCard(1)
	c := formed(t, l, "10.77.0.1", "--advertise", "10.0.2.15")
	c.must(c.nodes[1], "wait", "ready", "--timeout", "60s")
	l.card(1, "vpn", "10.8.0.2/24")
	c.nobodyMoves()
}
