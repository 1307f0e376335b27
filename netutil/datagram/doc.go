// Package datagram sends and receives UDP: unicast, and beacons by broadcast and multicast.
//
// # Refused datagrams
//
// A UDP socket that is not connected never hears of ICMP errors, unless
// IP_RECVERR is set: then each one is queued with the destination that it is
// about (ip(7)). A refused datagram proves that a host lives and that nobody
// listens at that port, which tells the death of a process from the silence of
// a network within one round trip.
//
// # Beacons
//
// A call into the unknown has to leave through every chosen interface, whatever
// the routing table says: each packet carries its interface as control data
// (IP_PKTINFO). It goes to 255.255.255.255, to the subnet's own broadcast
// address, because some switches and firewalls pass only one of them, and to
// the multicast group. The socket hears on the wildcard address, since one that
// is bound to an address gets no broadcast; what came in through an interface
// that was not chosen is dropped. IPv6 has no broadcast; there a second socket
// sends to all nodes on each link.
package datagram
