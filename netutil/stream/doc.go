// Package stream carries frames and calls between peers, over TCP and TLS. A Pool sends
// frames, Serve receives them, and a Guard authenticates both ends.
//
// # Streams
//
// A stream goes one way, from the one who dialled to the one who accepted, as
// frames of four bytes length, big endian, and as many bytes. Back goes only the
// answer to what came on it (Pool.Answer), and what is for a peer behind a firewall,
// if both sides know how, which they tell each other by ALPN. A length beyond the cap ends the stream before
// anything is allocated; below it, memory grows with what really arrives.
// Incoming streams take at most half of the files that the process may open,
// and those that say nothing give way to newcomers, so that holding
// connections open shuts nobody out. The sender never waits: a Pool queues a
// bounded number of bytes for each address, dials with back-off, and reports
// when frames may be lost. It does not resend, since the protocols above do,
// and know better.
//
// # Firewalls
//
// A firewall may let a machine connect to others, and nobody to it. What is for a peer that
// cannot be dialled, or whose host does not answer within 300 ms, goes on the newest stream that the peer has dialled
// itself, at once from then on; if there is none, the peer is called (Pool.OnUnreachable), so that it
// dials. The Pool goes on dialling beside, ever more seldom, until that succeeds. What is for
// whoever is at an address, as a probe, is only dialled for: else nobody would notice firewalls.
// Calls are dialled by the called side in the same case (Guard.Recall).
//
// # Relays
//
// A tunnel joins two members through a third, which calls the target and copies bytes
// (HTTP CONNECT on a call, on each leg). The two ends shake hands inside it as on any
// connection, so the relay can read and change nothing. Either leg may be dialled back.
// The caller decides when to use one; a Pool tells it when a stream stalls (OnStall).
//
// # TLS
//
// With a Guard every stream begins with a TLS 1.3 handshake in which both sides
// show certificates of one authority; the machine's own store of authorities and
// host names count for nothing. Until it is done the other side is a stranger:
// it has five seconds, sixteen kilobytes, and one of few places, of which the
// network address that holds most gives up its oldest first (GHSA-6vch-6vgr-m6v6,
// CVE-2020-7219). There are no session tickets: each stream begins with a look at
// the certificate and at who is barred; what is meant for one peer goes to nobody with
// another key, whatever certificate it shows. A peer that is barred loses what streams
// it has at once, and a stream ends with the certificates that it began with: the
// side that dialled opens another before that, and every hour, for fresh keys.
package stream
