// Package runner is the life of the tasks on this machine: from a grant of the
// log to a result in the log, through crashes, without running a grant twice.
//
// # The journal
//
// A fence, the token of a grant, is run at most once. Two rules make it so for a task that
// must not run twice, and each is a record in the runner's own journal:
//
//	grant → Intent, synced → a slot → Exec → Started, written
//	      → the process ends → Ended, synced → Report … until Acked → Forgotten
//
// The processes belong to a process of their own
// (core/tasks/supervise says how long they may run), which outlives this one. So after
// a restart every intent without an end is an attempt that may still be running,
// may have ended meanwhile, or may be lost with that process: which of them is
// asked (Adopt) before anything new is started. What runs goes on, how the others
// ended is reported; and what is lost is reported as lost, when all that may be
// left of it is ended. The same is done when that process is lost and this one
// is not (Orphaned). What the cluster makes of a lost attempt is the ledger's
// matter. Every end without an acknowledgement is reported again.
//
// # Short tasks wait for no disk
//
// Most tasks may run again at any time, and most are over at once. Such an attempt begins
// before its intent is written (attempt.early), which follows when the attempt is known to
// run (supervise tells that after 20 ms), when it fails, and before this run of the node ends
// in order. If the node crashes earlier, the next one does not name the attempt in its Adopt,
// so it is ended, and lost when the leader asks for it: the task runs again. An attempt with
// resources begins only after its intent is on disk, so that a restarted node knows that they
// are in use.
//
// A success is reported while it is written, and not written at all if the journal has no
// intent and the log knows of it soon. Should the machine lose the end before the log has it,
// the attempt is reported as lost, as if it had not ended. A failure is reported only when it
// is on disk: where the disk dies tasks fail, too, and those belong elsewhere. For the same
// reason nothing begins early on a disk that has kept a write waiting for stuckAfter.
//
// A driver must keep the records of one Journal together: all of them survive a
// power cut, or none.
//
// # Messages repeat
//
// The leader repeats a grant until it hears that the runner holds it (Held) or
// how it ended. So a grant may come again at any time, from a leader that does
// not know better, even long after its end. What keeps it from running twice:
// the runner remembers the fences it is done with, the newest Remembered of
// them, and takes all below these for too old; and a grant says for which
// instance, which run of this node, it was made. One for an earlier instance is
// in the journal, or was done with, or never came.
//
// A grant that is not run for such a reason is answered by Refuse: "not here,
// and never will be". Where it was done with, the log has its end, and the
// refusal finds nothing to take back. If the journal was damaged (Doubtful), a
// grant to a run before that may be one that it lost, and is reported lost
// instead; also later, since the identity keeps which run that was.
//
// A Kill for an attempt that never came is answered by Refuse as well, and the
// fence counts as done with from then on.
//
// A grant with a higher attempt number of a task that still runs here says that
// the log has given the older attempt up: that is ended first, then the newer
// starts. A lower number is stale and ignored.
//
// # Ends
//
// On a Kill the attempt gets SIGTERM, and KillAfter later SIGKILL; at the end of
// the machine it has StopAfter. The result then says cancelled. The time limit
// is seen to where the processes are.
//
// # More grants than slots
//
// Grants above the number of slots wait in the order of their fences: the leader
// gives short tasks ahead of time (core/tasks/dispatch). The intents of these are written
// at once, many in one write, and then they are handed on to the process that runs
// the attempts (RunnerExec.abreast), which begins the next as soon as another has ended.
// That is not done with an attempt that must not run again or holds a key, for an
// intent without an end is one that nobody can know of. Such a one waits here for a
// slot, and what came after it is not handed on before. An alarm that the leader has given
// a slot of the reserve (Grant.reserve) waits for none of them.
//
// What has not started is given back, by Refuse, when the leader asks for it
// (Kill.Unstarted), at the end of this run of the node (Parting), and instead of a
// kill. Of what was handed on only that process knows whether it has started: it is
// asked (Recall), and says so if it has not (Unbegun). The same it says of what it
// finds waiting when a run of this node adopts. On request any attempt is given back that
// has not begun, also one that must not run twice. If it has begun, the answer is its Report, or Held.
//
// While every slot is taken and others are ready, nobody is idle for want of news:
// then ends are gathered for endsFor, to be written and reported together.
//
// # Files
//
// What a task brings along is fetched as soon as it is granted (Fetch), and it begins when
// that is here. If it cannot be had now, the attempt is given back; if no member has it any
// more, the attempt ends, and says so: none ever runs without its files. A lack of room on the disk ends it
// only after a while, and only if the leader knows of no other machine that may have room (stalls.go).
// The runner passes the driver's measurements of that room on to the leader (disk.go).
//
// # What attempts have of this machine
//
// The log grants no more than there is (core/consensus/ledger). But what it has taken back may still
// run here for a moment, as after a partition. So an attempt waits until nothing is left of
// any that has its pieces, and until there is room for the rest (room.go).
//
// The log does not know what other programs use. So an attempt that has reserved memory starts beside
// other such attempts only if the driver has just measured that enough is left (memory.go). Held
// tells the leader that measurement and the attempts that do not fit, and the leader asks those back.
// The refusal is durable without a write: such an attempt has no intent in the journal, and its grant
// names this instance, so no later run of the node starts it.
//
// # Attempts with a lease
//
// Of a task with an exclusive key no two attempts run at once in the whole
// cluster, and of those with an at-most key no more than so many. So such an attempt starts only with a lease, and ends with it: the
// runner asks the leader (AskLease), and a yes (Leased) lets it run for
// core.Lease from the moment of the question, however late the answer comes.
// At that time the attempt is ended where the processes are (RunnerExec.until, Renew),
// because this machine may be paused or gone by then. It is then reported as
// lost. See core/tasks/dispatch/grants for the leader's side. Runs that only this machine may have
// need no lease to stay apart (localkey.go).
//
// # hb exec
//
// Its attempts wait for no disk, and outlast a stop of the node (exec.go).
//
// # Output
//
// Output is spooled by the driver under the fence. The driver deletes it when its task expires
// (core/consensus/history).
//
// # Results that are handed over
//
// On a worker, and for a task with --replicate, an attempt has not ended until the driver has sent
// its results to the members, or has said why it cannot (handover.go). Its slot is free meanwhile.
//
// # Reports
//
// Report and Held go to whoever leads. A report is repeated with a back-off
// until it is acknowledged; NewLeader repeats everything at once, so that a
// change of leader costs no back-off.
package runner
