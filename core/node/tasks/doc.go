// Package tasks answers the requests of clients about tasks and schedules, and fires the
// schedules on the leader. Package work places and runs the tasks.
//
// The record of a task is in the ledger until some time after the task has ended. It then
// moves to the [History], which is on this node's disk. The output of an attempt stays in a
// spool on the member that ran it, from which the client's node pulls it in chunks (readahead.go). If
// the attempt has handed its results over, the node reads a copy instead (copies.go).
//
// The part's state is its open lookups in the history, its open reads of spools, and a
// timetable.Machine, which works only while this node leads. Its inputs are the requests of
// clients, applied entries, changes of leadership and of the clock, output frames, the
// driver's answers, and the passing of time.
//
// Invariants:
//   - A task or schedule that uses a feature above the cluster's level is not proposed.
//   - Submitting a task ID again makes no second task, even if the record of the first has
//     moved to the history.
//   - A client hears that a task does not exist only after a linearizable read (except by
//     a [ListEnded] that skips elements), and not while its record may still come from
//     another member's history.
//   - The history is never read during a step, only by Host.Recall or in a requests.Later.
//     Before either, it is given the records that have left the ledger.
//   - A client gets each record of a spool at most once, and in order. No more is pulled
//     while maxUnread waits for the client.
//   - The output of an attempt is given up only after the ledger has closed the attempt. The
//     client then gets a [CutOutput].
//   - Only the leader fires schedules that are due.
package tasks
