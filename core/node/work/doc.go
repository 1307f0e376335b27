// Package work places tasks on members, and runs those that are placed on this node.
//
// The part drives two machines. The dispatcher (package dispatch) works only on the leader,
// where it grants attempts of tasks to members. The runner (package runner) works on every
// member, where it starts the granted attempts and reports their results. The part carries
// the messages between the two, by a call if both are on this node and else by a frame, and
// proposes the results that the leader receives.
//
// It also provides what the dispatcher needs to choose a member. A member's offer, which
// lists what it may run, goes into the log. Its load goes to the leader in periodic reports,
// and each node remembers the loads that it has heard in the last hour.
//
// Its inputs are applied entries, changes of leadership, the frames of dispatchers and
// runners, the driver's answers and load samples, the requests of clients, and the passing
// of time.
//
// Invariants:
//   - Only the leader grants attempts and accepts their results.
//   - The leader has at most one open proposal for the result of an attempt, and makes none
//     if the ledger shows that the attempt is another member's.
//   - The leader acknowledges a result only once the log has it or no longer needs it.
//   - A node that is leaving or stopping accepts no grant. A node that cannot start tasks
//     reports that it has no slots.
//   - The load is reported at least every cluster.LoadInterval, and at most once a second
//     unless the node asks for a report.
//   - At most one proposal of the offer is open. It is repeated until the ledger has it.
package work
