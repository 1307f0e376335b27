// Package dispatch is the leader's choice: which member gets which task.
//
// It runs on the leader only. It reads the ledger and proposes commands; what
// becomes of them the log decides. All it keeps besides is soft state, rebuilt
// from the ledger by whoever leads next (Led), so a change of leader neither
// loses a task nor starts one twice.
//
// A long queue is taken in, and cleared after a cancellation, in slices (backlog.go). A new leader
// places nothing until it knows all grants and queued tasks, but renews leases meanwhile.
//
// # Late binding
//
// No member is given a task that it cannot start at once: what does not fit
// waits here, at the leader, and goes to whichever member is first to have a
// free slot. So a wrong guess about a member costs at most one task's time, and
// no task is stuck behind another while a slot is free elsewhere (Sparrow §3.4).
//
// Short tasks are the exception, for a turn of the log may take longer than the
// task. When no slot is free anywhere, a member gets tasks ahead of time, as many as
// its slots do in aheadTime, and aheadMost at most, and more when it is through half
// of them. Its runner starts the next as soon as a slot is free (core/tasks/runner). Only
// tasks of which it is known that they take less than aheadShort are given so, and
// none that may not run again, is exclusive, or names its member: a member that is
// lost takes with it what it was given. What a member says it has not started
// aheadLate after it was granted, because those before it take longer than was
// expected, is asked back and queued again; so is, at once, what a drained member
// has not started.
//
// # Exact accounting
//
// Free slots are counted, not guessed: the slots that a member reported, less
// its open grants in the ledger, less the assignments that were proposed and
// not applied yet. A load report is always stale; counted this way it causes no
// herd, because every choice made since is known exactly. From the report come
// only the number of slots and the share of the machine that others use. A
// member that has not reported since it was last started counts as one slot,
// and is chosen only when none that has reported has one free.
//
// # Choice
//
// Of the members that may run a task and have room, the one wins on which it should end first,
// by core/tasks/estimate; among equals, the one with the most room (choose.go).
//
// A task lets the next ones go first if a full member should finish it sooner, and if it would
// otherwise end after all other work (faster.go). So slow members get ever shorter tasks, and all
// end together. That is a guess: if nothing else takes the free slot, the task does. The slot stays
// empty only if the job's own recent runs show that waiting is better, and for maxHold at most.
//
// # Room
//
// Some tasks need more than a slot (--need): memory, pieces, or several processors, which
// take as many slots as they are worth. They go where all of it is free, by what the ledger
// has granted and what is planned: the log refuses none for want of room. Small tasks may
// always leave too little for a big one. Then a host is reserved for it (reserve.go), and starts
// nothing that would delay it (reservation.go).
//
// Memory must also be really free, by what the machine reports (memory.go), unless the task would be
// the only one there that reserves any. Even then the task waits for a while if another host will have
// enough (roomier.go). An attempt that does not fit after all is asked back.
//
// # Files
//
// The leader measures neither disks nor links, but learns from the attempts. A host that has had no room
// for a task's files gets only smaller ones for a while (disks.go). A line whose files arrive too slowly
// moves to an idle host (links.go). Both hosts then take their lines from the small end of the list (smallest.go).
// A task whose files are only on a member that is down takes no slot until that member is back or gone (absence.go).
//
// core/sim/balance searches generated clusters for tasks that starve and slots that stay empty. After a
// change of these rules, run scripts/soak placement.
//
// # Fair share
//
// A free slot goes to the user who has the fewest, and of that user's jobs to the one that has
// the fewest; among equals, to the one that was served longest ago (fair.go). A job is the
// elements of one task, the tasks of one schedule, or all other tasks of a user. A higher priority
// goes first regardless, until the other task has waited PriorityWorth for each step.
//
// # Pools
//
// Fair share and the reservation of room are counted for each pool of workers by itself, so a worker
// that never ends a task holds up no other pool. pools.go bounds what its reports and needs cost.
//
// # Aging
//
// A task is overtaken when another takes a key or a member that it could have used, out of
// the order of rank. After maxOvertaken times, and patience, it is overdue, and goes first
// regardless of shares (aging.go). If it needs several things at once, a member and then its
// keys are reserved for it.
//
// # Alarms
//
// A failure hook or an alarm that finds no free slot takes one of a small reserve that each
// member has in addition (alarms.go), since the jobs that it reports may hold all others. An alert
// waits briefly for an older one that says the opposite.
//
// # Tasks for all machines
//
// An element whose machine takes no tasks is left out (leave_out.go). The elements of hb exec need no
// slot, start soon or never, and outlast an outage (exec.go).
//
// # Order
//
// Tasks of one job with the same placement (--on, --where), about the same needs and the same
// demand stand in one lane: if the first of them fits nowhere, hardly another does (but see smallest.go).
// A task whose key is taken moves to a lane for that key. So a step costs
// the number of lanes and of tasks it places times the members it weighs, however many
// wait.
//
// Within a lane, and among the heads of one job's lanes, a task's rank decides: the time
// of its submit, less PriorityWorth for each step of priority, less what its
// expected length is worth (a long task that begins last ends last: longest
// processing time first), which grows with it but never beyond LengthMost. So
// nothing is overtaken for longer than these sums. The lines of a list that sends files start by
// their sizes instead (sizes.go).
//
// # What is repeated
//
// Messages get lost, so a Grant or a Kill is sent again every Resend until the
// runner says that it holds the attempt, or the ledger that it has ended. Of several large
// grants, only the newest is repeated until one is known to be lost, and the time in the leader's own
// queue does not count against the runner (delivery.go). A proposal that has not come back
// within ReplanAfter, although the log does not lag that much, is forgotten, and made
// anew if it is still wanted: Apply refuses whichever copy comes second.
// Among many hosts, only some assignments are proposed at a time (window.go).
// A task that failed or was lost waits before its next attempt (backoff.go), and then goes to a
// member that has not had it, if one is free soon. A member that fails a job's tasks in a row is
// held back from that job (avoid.go, core/tasks/exclude), and one that is lost again and again from
// all jobs (flapping.go).
//
// # Members that come back
//
// A member's tasks go on without its daemon. So one that has said that it is only
// started again keeps its grants for restartGrace, and one that has crashed or is out of reach keeps
// for returnGrace those of tasks that may not run again: until then it can tell
// how they ended. An attempt that is in its grace period, because its node stops or for
// any other reason, keeps its grant until it has ended or the grace is over (grace.go).
// A worker whose token has --down-after keeps its grants for that long.
// A scheduled run that no other machine may take over keeps its grant for pinnedOpenFor (ledger.Outages).
// Any other grant of a member that is agreed down is taken back at once.
//
// If the machine returns before such a task is granted again, the attempt continues. Until
// the machine has said which attempts it still has, it gets no new work (resume.go).
//
// # Members that do not start tasks
//
// A grant that has not started startLimit after its slot came free is asked back
// (start.go), and core/links/health keeps new work from its member (Impaired). If the member
// neither starts nor refuses it, the grant is taken anyway, and a task that may not run
// again ends as unknown.
//
// # Exclusive tasks
//
// The grant of a task with an exclusive key is not taken back from a lost member
// before its lease and a grace are over, unless the runner itself says that the
// attempt ended or never began. A lease is renewed (Renew) only after a quorum
// has confirmed that this node led since the runner asked; a new leader cannot
// know what its predecessor renewed, and waits from the moment it led.
package dispatch
