// Package linkprobe measures the direct link between two members with datagrams:
// its round-trip time, its loss in each direction, and whether large packets pass.
//
// # A measurement
//
// The sender sends a train of numbered probes. The peer answers each one, and every
// answer lists all probes that the peer has received and all that it has answered, as
// a stateful reflector does in STAMP (RFC 8762, section 4). So any later answer tells
// whether an unanswered probe was lost on the way out or on the way back.
//
// Some probes are padded, and others ask for a padded answer. There are two sizes:
// Large, which hb needs, and Full, the MTU of Ethernet. A size counts as dropped only
// if the loss of small probes cannot explain its loss.
//
// If answers are missing after the train, the sender sends queries, which are probes
// that serve only to fetch the lists. While no answer has come, it also sends each query
// through a helper. The peer answers such a query both through the helper and directly,
// which shows the direction of a cut. Relayed packets never count as having arrived.
//
// # Limits
//
// A node at a bare address is sent echoes. These measure the round-trip
// time and the loss of both directions together, and no sizes. The time of one direction
// is not measured: that needs synchronized clocks. An answer that takes longer than 1.5 s
// may count as lost.
//
// # Contacts
//
// Contacts measures without sending anything: it watches the failure detector's packets
// for the time of the last contact with each peer, and for the latest round-trip time.
package linkprobe
