package cluster

import (
	"fmt"
	"strings"
	"testing"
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
	untilTrue(c.t, fmt.Sprintf("%s is alive at 10.77.0.%d for %s", n.Name, last, seenBy.Name), func() bool {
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
	untilTrue(t, "it says what it waits for", func() bool {
		r := c.hb(moving, "status")
		return r.code == 69 && strings.Contains(r.err, "the node cannot start yet, and keeps trying: no interface that is up has an address")
	})
	l.address(host, 35)
	c.must(moving, "wait", "ready", "members=3", "leader", "--timeout", "60s")
	for _, n := range others {
		c.foundAt(moving, n, 35)
	}
}

// Every machine has a NAT card with the same address and the default route, as virtual
// machines do. The members reach each other only by their other cards.
func TestMembersAdvertiseTheCardThatLeadsToTheOthers(t *testing.T) {
	t.Parallel()
	l, c := newLAN(t, 2), &cluster{t: t}
	for i := range 2 {
		l.ip("-n", l.host(i), "link", "add", "nat0", "up", "type", "veth", "peer", "name", "nat1")
		l.ip("-n", l.host(i), "addr", "add", "10.0.2.15/24", "dev", "nat0")
		l.ip("-n", l.host(i), "route", "add", "default", "via", "10.0.2.2")
	}
	founder, joiner := c.set(l, 0, "n1"), c.set(l, 1, "n2")
	r := founder.run(t, "init", "--name", founder.Name, "--data", founder.Data())
	if r.code != 0 {
		t.Fatalf("hb init: exit %d, %q", r.code, r.err)
	}
	c.start(founder)
	c.must(founder, "wait", "ready", "leader", "--timeout", "60s")
	if r = joiner.run(t, "join", strings.TrimSpace(r.out), founder.Addr, "--name", joiner.Name, "--data", joiner.Data()); r.code != 0 {
		t.Fatalf("hb join: exit %d, %q", r.code, r.err)
	}
	// This seed has to be resolved, like a name.
	joiner.Instead = []string{binary(t), "node", "--config", joiner.Config, "--seed", "exec:/bin/echo " + founder.Addr}
	c.start(joiner)
	together := func() {
		t.Helper()
		c.must(joiner, "wait", "ready", "members=2", "leader", "--timeout", "60s")
		c.foundAt(founder, joiner, 1)
		c.foundAt(joiner, founder, 2)
	}
	together()

	l.address(1, 0)
	untilTrue(t, "n2 falls back on its NAT card", func() bool {
		return strings.Contains(c.must(joiner, "members", joiner.Name, "-o", "plain"), "\t10.0.2.15:7117\t")
	})
	l.address(1, 2)
	together()

	c.kill(founder)
	c.start(founder)
	c.must(founder, "wait", "ready", "leader", "--timeout", "60s")
	together()
}
