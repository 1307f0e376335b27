package node

import (
	"fmt"
	"net/netip"

	"hb/core/membership"
	"hb/core/membership/discover"
)

// Moved is the driver's request to tell others of another address by which they reach
// this node from now on: the machine has got a new one from DHCP, say.
type Moved struct{ Addr netip.AddrPort }

func (Moved) request() {}

// moved tells everybody, under this node's next incarnation; the leader puts it into
// the log.
func (n *Node) moved(id uint64, to netip.AddrPort) {
	defer n.reply(id, nil, true)
	if to == n.opts.Addr {
		return
	}
	n.log(false, fmt.Sprintf("this node's address is now %v; it was %v", to, n.opts.Addr))
	n.opts.Addr = to
	n.discover(discover.Moved{Addr: to})
	n.memberships.do(n.now, membership.Move{Addr: to})
	n.agreement.look = n.now
}
