// Package locktable is the part of the ledger that says who holds each lock, and who waits for it.
//
// A lock is a queue of sessions, one for each client. The first session holds the lock, together
// with those behind it that share it on the same member. A holder's fencing token is the position
// of the command that granted the lock, so the tokens of a lock only rise.
//
// The table knows no time. core/locks/lock watches the leases, and proposes to release a session
// whose lease has expired.
//
// The lock of a replicated service has a succession. It passes only to a member that was ready when
// the last tenure ended, or else back to its last holder, and it is remembered while nobody holds it.
//
// Under owners_only, a waiter of an ordinary user other than the holder's is a stranger. A stranger
// gets the lock in its turn, but is no standby: it has no say in moves, readiness or rolling runs.
//
//	table.go       the data and its readers
//	sessions.go    acquiring and releasing
//	grant.go       who gets a lock after a change
//	succession.go  readiness, moves, and the members that a rolling run expects back
//	restore.go     the lock that outlasts the leases from before a restore
//	load.go        reading and writing a snapshot, and checking the invariants
package locktable
