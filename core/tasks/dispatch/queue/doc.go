// Package queue orders the tasks that wait. It knows no machine, and starts nothing.
//
// # Lanes
//
// Similar tasks of one job stand in one lane (task.Lane): if the first of them fits nowhere, hardly
// another does. So a pass over the queue costs the number of lanes, however many tasks wait.
//
// Within a lane, and among the lanes of one job, a task's rank decides. That is the time at which it
// became ready, less the head start for its priority, less what its expected length is worth (longest
// processing time first). The last is at most MaxLengthWorth, so nothing is overtaken for longer than these sums
// (rank.go). The lines of a list that sends files can instead start by their sizes.
//
// # Fair share
//
// A free slot goes to the user who has the fewest, and then to the job of that user that has the fewest.
// Among equals it goes to the one that was served longest ago (shares.go). A higher priority goes first
// regardless, until the other task has waited for its head start (contest.go). Each pool of workers has
// shares of its own, so a worker that never ends a task holds up no other pool.
//
// # Aging
//
// A task is overtaken when another takes a key or a machine that it could have used, out of the order
// of rank. After MaxOvertaken times, and after its patience, it is overdue, and goes first regardless
// of shares (aging.go).
package queue
