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
