// Package rolling is the leader's look at tasks that go over the members in turns: whose is
// next.
//
// It runs on the leader only, reads the ledger, and proposes the Drain that gives a member its
// turn. Everything that follows is the ledger's and the dispatcher's: the steps of a turn are
// elements of the task, of which each is granted when the one before it has succeeded, and the
// last one ends the drain. So a leader that dies on the way leaves nothing that its successor
// would not find in the log, and all that is kept here is soft.
//
// # Who is next
//
// Members have their turn in the order of --on or else of their names, as many at once as the task says, and
// the leader last: once the others are through it hands over, and has its turn under its
// successor. Of the voters, never more are away than the others can do without: a member that
// votes waits until enough of them are up, whatever the task says, unless it is the only
// voter, which no time would suit better. A voter that has restarted counts only once it is
// stable (stable.go). A member does not get its turn while the voters need it as a relay to form
// a majority.
//
// One task gives turns to the members at a time, and one to the workers of each pool.
// A member that an earlier task has told to reboot counts as
// having its turn until it is back. Of the members that run a service under one lock, one has
// its turn at a time, and the holder only when the others could take over (services.go). A
// task in which no member has had its turn for its time limit fails.
package rolling
