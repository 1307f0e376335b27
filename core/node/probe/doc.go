// Package probe tests the links from this node to members, and between members.
//
// A [Target] request tests one node in three ways at once: with datagrams, which
// [linkprobe] sends and counts; with an echo over a stream; and with pings that up to three
// other members, the helpers, send on this node's behalf.
//
// A [Mesh] request has members measure their links to each other and report the results.
// It takes up to two rounds. In the first, all pairs are measured. In the second, only
// those that got no answer are, or in a large mesh lost any, so that loss on busy machines
// is not taken for a partition. The second round also reaches members through relays if
// they have not reported.
//
// The part also watches the failure detector's datagrams, to know each member's last
// contact and round-trip time.
//
// Its state is the link prober, the meshes that this node is measuring for, and the waiters
// of open requests. Its inputs are the requests, datagrams, the frames Echo, MeshAsk and
// Mesh, the helpers' results, and lost streams. It needs no leader and writes nothing to
// the log.
//
// Invariants:
//   - A Target is answered when each way has succeeded or failed. The stream gets at most
//     7 s; the link prober and the membership machine limit the other ways.
//   - A Mesh is answered after at most two rounds of 4 s.
//   - Only a known member of this cluster gets an answer to a probe, or counts as a contact.
//   - A MeshAsk is relayed only if it comes from its asker, so it cannot loop.
//   - A node measures for at most 8 meshes at a time, each of at most [MaxMesh] members. A
//     question that is repeated during its measurement starts no other.
package probe
