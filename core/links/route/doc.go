// Package route chooses the path that a member's streams take to each other
// member: the direct link, a stream that the peer dials back, or one relay.
//
// # Detection
//
// TCP acknowledges every byte, so a healthy link needs no probes. The driver
// reports Trouble when a dial is not answered, when sent bytes go
// unacknowledged, or when a stream breaks. That evidence comes from the kernel:
// a peer that is merely slow or busy causes none, and an overloaded cluster does
// not add a search for paths to its load.
//
// Links that carry nothing while all is well, but are needed when something
// fails, are watched: a probe every few seconds gives the kernel something to
// lose. The caller names them with Watch.
//
// # Search
//
// On trouble the machine asks the peer to dial back, which passes a firewall,
// and probes the direct link. If that probe is late, it also probes through up
// to three relays at a time, in rounds that back off. The first path that
// answers is used. A probe is answered on the path on which it came, and fills a
// packet, so an answer proves both directions and large packets.
//
// A tunnel costs three handshakes, which must not be added to the load of a peer
// that is only slow. So no new relays are tried while the peer's host has accepted
// a direct connection and the kernel reports no trouble with it, and a member with
// many searches tries fewer relays in each. Nor are they tried for a peer that is no
// longer in use, such as a former leader.
//
// While a relay is in use, both it and the direct link are probed. The machine
// returns to the direct link after two answers in a row.
//
// A relay that the caller reports as Silent starts a search for all paths through it. So does,
// for one path, a probe of the peer that arrives only on the direct link.
//
// # After an outage
//
// TCP doubles its timeout with each retransmission, so a stream stays stalled for
// seconds after its link is back. When a peer with a stalled stream is heard again
// after a silence, or its probe arrives on the direct link, the machine has the driver
// dial anew, also for the tunnels that have a stalled leg to that peer. If a relay answers first
// all the same, one direct answer is enough to leave it.
//
// # Datagrams
//
// The caller says when it expects a datagram from a peer and when one arrives.
// If none arrives although probes are answered, the link is reported as passing
// no UDP, and the caller sends on the stream what it would send as a datagram.
//
// # Limits
//
// A path has at most one relay.
package route
