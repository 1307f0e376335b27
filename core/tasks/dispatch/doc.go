// Package dispatch is the leader's choice: which machine gets which task.
//
// It runs on the leader only. It reads the ledger and proposes commands, and the log decides what
// becomes of them. All else that it keeps is soft state, which the next leader rebuilds from the ledger
// (Led). So a change of leader neither loses a task nor starts one twice.
//
// # Parts
//
// The Machine connects these packages. Only task and fleet are known to the others.
//
//	task     the facts about a queued task, and the names of its job and its lane
//	fleet    the machines, what runs and is planned on each, and how much room that leaves
//	queue    the order in which tasks have their turns: lanes, fair share and aging
//	gate     what holds a task back whatever room there is: keys, turns and schedules
//	place    the choice of a machine for one task: filters, scores and reservations
//	grants   the life of a grant: repeats, limits for its start, leases, and machines that are down
//
// If a task is on the wrong machine, or waits beside a free slot, read fill.go and place/filters.go.
//
// # A step
//
// Each step first brings the soft state up to date (follow.go), and repeats what may have been lost. Then
// it makes one pass over the queue (fill.go):
//
//  1. It reviews and makes the reservations for large tasks (reserve.go).
//  2. It starts the overdue tasks.
//  3. It takes the first task of each lane in turn, and starts it on the machine that place chooses.
//  4. It gives the slots that are still free to smaller tasks further back in their lanes (smallest.go).
//
// The elements of hb exec, alarms and urgent tasks need none of those slots (exec.go, extra.go). All of them
// start through one function (start.go). Explain asks place the same questions, and changes nothing.
//
// No machine gets a task that it cannot start at once, unless the task is very short. What does not fit
// waits at the leader, and goes to whichever machine first has room. So a wrong guess about a machine costs at
// most one task's time, and no task is stuck behind another while a slot is free elsewhere (Sparrow §3.4).
//
// # Long queues
//
// A long queue is taken in, and cleared after a cancellation, in slices (backlog.go). A new leader
// places nothing until it knows all grants and queued tasks, but renews leases meanwhile. Among many
// machines, only some assignments are on their way through the log at a time (start.go).
//
// # Tests
//
// core/sim/balance searches generated clusters for tasks that starve and slots that stay empty. After a
// change of a rule, run scripts/soak placement.
package dispatch
