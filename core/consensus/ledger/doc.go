// Package ledger is the replicated state: what the log means.
//
// Every member applies the same entries in the same order, so every member
// holds the same State, byte for byte (Encode). To keep that so, Apply is
// deterministic: it reads no clock (the leader's time stands in the entry),
// draws no chance, and lets no effect depend on the order of a map. And it
// alone judges: what the leader plans is only a proposal, and a command that
// no longer fits when its turn comes is refused, with a Verdict for whoever
// asked. A refused command changes nothing. (MemberUp alone is judged row by
// row, because one bad row must not keep the others out.)
//
// # Subjects
//
// These packages each own a part of the state, and do not import the ledger. Package subject
// describes their shape, and subjects.go connects them.
//
//	directory   the members and workers, and those that were forgotten
//	authority   join tokens, credentials and keys
//	locktable   who holds each lock, and who waits
//	valuetable  the values and secrets of hb set
//
// Tasks, schedules, alerts and pools stay together here. The end of a task fires a schedule, which
// creates a task, which a pool may refuse, all within one command.
//
// # The directory
//
// MemberUp and MemberDown keep the agreed view of who is a member. Evidence is
// ordered by instance, the counter of a node's starts: what speaks of an older
// instance than the directory knows is stale and changes nothing, and a member
// that left comes back only with a newer one. The names of members that are up
// are unique.
//
// Beside it the log keeps what people wish about the voters: how many there
// should be, and who is to vote, or is not. replog's controller fulfils it. A
// member that was forgotten leaves a tombstone: neither its node ID nor its
// raft ID is taken in again. However a machine goes, the work that waited for it alone
// ends (departure.go).
//
// A cluster with an authority takes into its directory only the machines that it has admitted
// (admission.go). One that is forgotten, or leaves, loses its credential.
//
// # The life of a task
//
//	queued ─Assign→ assigned ─Finish→ succeeded | failed | timed-out
//	  ↑  ├ Finish, it failed, and retries are left
//	  │  ├ Finish with "lost", or Requeue: its member is gone, and not --once
//	  └──┘                          … and --once → unknown
//	queued ─Cancel→ cancelled
//	assigned ─Cancel→ cancelling ─Finish or Requeue→ cancelled
//
// An attempt exists only by an Assign that was applied; its token, the fence,
// is the position of that command in the log, so a later grant always has a
// greater one. A task has at most one open grant. A Finish counts only with the
// fence of the open grant; a late one is kept beside its attempt with the
// outcome "superseded" and changes nothing else. A task ends once.
//
// There is one way back. A grant that was closed because its machine went down can be opened
// again while the task still waits in the queue, by ResumeAttempt or by its result (resume.go).
//
// A result that the runner calls lost or cancelled, though nobody asked the
// ledger to cancel, says that the attempt was cut short: the task is queued
// again and no retry is spent. With --once a lost one is unknown. A Requeue is
// refused while the member is up, because its attempt may be running, unless
// the member itself says that it never started the attempt; then even a --once
// task is queued again, for it has not run.
//
// # Order
//
// A task may wait for others (after, after_ended), and for a time: until then it is
// queued and held, and is assigned to nobody. The command that ends a task lets those go
// that waited for it, or cancels them if it was to succeed and did not, and so on with
// what waits for those. Release does the same with those whose time has come; when to
// propose it is up to core/tasks/timetable. What a held task with elements is split into is
// decided when it begins; until then the number that it would have is reserved.
//
// # Elements
//
// An array, or a task for all members, is one command in the log and one record,
// the parent, beside which its elements are records of their own: each is
// granted, run and ended as any task is. They share the parent's spec and its
// place in the log, and are kept and dropped with it. The members that --all
// means are those of the moment at which it begins. The parent is running
// until all elements have ended, and then ends in the same command: with the
// worst of their exit codes. When as many have failed as may, those that still
// wait end without a run; so do those of a member that goes down, or takes no tasks (skip.go). A schedule
// leaves out the members that are still busy with it (busy.go). A task that has run on no member
// fails. An element's ID is derived from its parent's, so a submit claims a range of IDs (ids.go).
//
// # What tasks take
//
// A member says what it has that tasks can need (Offer.has): bytes of memory, thousandths of
// processors, pieces of anything else. An Assign that would take more than is left there is
// refused; what a grant takes stands in its attempt, until that is closed. So a member that
// has less from now on lets run what runs, and is given nothing more until there is room.
// Which pieces an attempt has is in its record, too: the free ones with the lowest numbers.
//
// # What else is judged
//
// Of all tasks with one exclusive key (--exclusive) at most one has an open grant, and of
// those with an at-most key no more than the least number that any of them allows.
// The ledger knows no time: that such a grant is not taken back from a lost
// member before its lease is over is up to whoever proposes the Requeue.
//
// Whether a task that was assigned runs by now is not in the log: it is soft
// state, which the node lays over the record when it shows it.
//
// # Histories
//
// From feature level 6 on the state has a digest of the entries that led to it, by which
// members find out that their logs differ (digest.go). A restore or a recovery ends the
// --once tasks that the lost entries may have started, and may pause the cluster
// (restore.go, pause.go).
//
// # Adding a command or an option
//
// Every member applies every entry, so a panic here stops the whole cluster. core/sim/combine draws
// all commands and options together, and its tests fail until it draws a new one, too.
//
// # Bounds
//
// At most MaxOpen tasks or MaxOpenBytes of them may wait or run; beyond that a
// submit is told to come back, unless a reserve takes it (reserve.go). The ledger holds the tasks
// that ended last; older ones move to each member's history until they expire (retention.go), and
// leave their --key behind (heldkeys.go). Below feature level 6 they are dropped instead, beyond
// KeepRecords or KeepBytes and by Expire. Each pool of workers has a share of these bounds
// (pools.go), and a budget for what its workers add to records (trim.go).
//
// What is left of them all is the latest time at which one was minted: an unknown ID from before
// that time may be an expired one, a later one was never heard of. A submit under such an ID may
// have run before, and is refused unless its proposer has found that its history lacks the ID.
//
// # Records
//
// What State hands out is shared, not copied: treat it as immutable, as State
// does (a change makes a new record). In return a reader may keep what it got.
// Where to look: the commands are in apply.go, members.go, admission.go and
// tasks.go; who waits for whom in order.go; who repeats whom, and takes whose results, in retries.go;
// the order and the delays of a schedule's runs in runs.go;
// what an outage does to them in outages.go; the state of a job in jobs.go; alerts in alerts.go;
// who hears of whose jobs in audience.go;
// the rules that only older logs need in level*.go;
// the indexes in index.go; Check says what always holds.
package ledger
