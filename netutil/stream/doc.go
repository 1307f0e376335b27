// Package stream carries frames and calls between peers, over TCP and TLS. A Pool sends
// frames, Serve receives them, and a Guard authenticates both ends.
//
// # Streams
//
// A frame is a length of four bytes, big endian, followed by that many bytes. Frames go from the
// side that dials to the side that accepts. If both agree by ALPN, answers (Pool.Answer) and
// frames for a peer behind a firewall may go the other way. A length above MaxFrame ends the
// stream; below it, memory grows only as bytes arrive. Accepted streams use at most half of the
// process's file descriptors, and silent ones are evicted for new ones.
//
// A sender never blocks. A Pool queues a bounded number of bytes for each address, dials with
// backoff, and reports when frames may be lost. Resending is left to the protocols above, but a copy
// is dropped while the first still waits (Pool.QueueOnce). The protocols also know first when an
// outage has ended, and then cut the kernel's backoff short (Pool.Redial).
//
// # Side streams
//
// A frame waits for all that were sent before it. So a Pool opens up to three more streams to a peer
// when it needs them: one for large frames that need no order (Pool.SendBulk), one on which urgent
// frames pass the large ones that do (Pool.Overtake), and one for frames that come in such numbers
// that they would make a backlog (Pool.QueueYielding). The peer takes them for ordinary
// streams. All bulk frames share one, because many connections would crowd the main one off the link.
//
// # Pacing
//
// All connections of a Guard to one host share a window (netutil/window), which keeps the
// queues of routers short. It lies below TLS, so it covers frames, calls, guests and each leg of a
// tunnel, and needs nothing of the peer. Writes of up to two segments do not wait for it.
//
// # Firewalls
//
// A firewall may allow only a machine's outgoing connections. If a dial fails or gets no answer
// within 300 ms, frames go on the newest stream that the peer has dialled. Without one, the peer
// is asked to dial (Pool.OnUnreachable). The Pool keeps dialling in the background, with backoff.
// Frames without a key, such as probes, are always dialled for, so that firewalls can be
// detected. A call is dialled back in the same case (Guard.Recall).
//
// # Relays
//
// A tunnel joins two members through a third, which calls the target and copies bytes (HTTP
// CONNECT on each leg). The ends run TLS inside it, so the relay can read and change nothing.
// Either leg may be dialled back. The caller decides when to use a relay; see Pool.OnStall.
//
// # Without TLS
//
// Without a Guard, both ends must be processes of one user, on loopback. Each end asks the kernel
// who has the other one, before it reads or writes anything.
//
// # TLS
//
// With a Guard, every stream begins with a TLS 1.3 handshake in which both sides present
// certificates of one authority. The system's roots and host names are not used. Until then a
// connection gets five seconds, 16 KiB and one of a few slots; the address with the most such
// connections loses its oldest first (GHSA-6vch-6vgr-m6v6, CVE-2020-7219).
//
// The handshakes of guests take turns (turnstile.go), so that a fleet which connects at once delays no
// member. A guest that has to wait is told so (queued.go), and its five seconds begin with its turn.
//
// There are no session tickets, so each handshake checks the certificate and the barred peers.
// A frame with a key goes only to the holder of that key. Barring a peer closes its streams at
// once. A stream also ends with its certificates; the dialler replaces it before that, and hourly.
package stream
