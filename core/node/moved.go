package node

import (
	"fmt"
	"net/netip"

	"hb/core/membership"
	"hb/core/membership/discover"
	"hb/core/node/requests"
)

// Moved is the driver's request to tell others of another address by which they reach
// this node from now on: the machine has got a new one from DHCP, say.
type Moved struct {
	requests.Base
	Addr netip.AddrPort
}

// moved tells everybody, under this node's next incarnation; the leader puts it into
// the log.
func (n *Node) moved(id uint64, to netip.AddrPort) {
	defer n.clients.Reply(id, nil)
	if to == n.self.Addr {
		return
	}
	n.log(false, fmt.Sprintf("this node's address is now %v; it was %v", to, n.self.Addr))
	n.self.Addr = to
	n.discover(discover.Moved{Addr: to})
	n.memberships.Do(n.now, membership.Move{Addr: to})
	n.agreeSoon()
}
