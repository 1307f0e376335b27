// Package workers is a member's side of the machines that only run tasks (core/node/worker).
//
// A worker connects to the leader and sends a heartbeat, from which the leader keeps the worker's
// row and offer in the log. Other members only name the leader. The dispatcher treats a worker
// like a member: this part carries its frames. A member that wants a worker's output or files has
// the leader tell the worker to connect to it.
//
// Everything from a worker is untrusted. frames.go lists what passes in each direction, and
// clean.go what is removed from it.
//
// # Clones
//
// Machines that boot from one image have the same ID and key. The leader tells their processes apart
// by instance and mark, gives the session to one of them, and stops the others (clones.go). The log
// has that mark, so the next leader chooses the same process.
//
// # Shares
//
// What a member has only once is shared out: its connections (admit.go, and package workerlink), and
// the time of its loop and the lines of its journal (shares.go). A limit delays honest work, but
// does not fail it.
//
// Invariants:
//   - All that the part holds for a worker is bounded, and is freed when its credential has gone.
//   - A grant goes to one process of the instance for which it was made.
//   - A frame counts only if the ledger has a worker with the ID and key of its connection.
//   - A worker proposes nothing. For its row, offer and drain, and the attempts that it gives back,
//     the leader proposes at a bounded rate, and for each other attempt one result.
//   - No field that this program does not know reaches the log, where it would stop every member.
//   - A worker gets only its own grants, and the secrets and values that its token lists.
package workers
