// Package directory is the part of the ledger that lists the machines of the cluster.
//
// Each member and each worker has a row, which says whether it is up, is down or has left. This is
// the agreed view: unlike that of the failure detector, it is the same on all members. A machine
// that was forgotten has a tombstone, which keeps its IDs from being used again.
//
// The ledger decides what a row says, because a machine that comes or goes affects tasks, locks
// and credentials. This package keeps the rows indexed and bounded.
//
//	table.go     the rows and their readers
//	departed.go  tombstones, and the limits for machines that have left
//	voters.go    how many members should vote, and which
//	health.go    the leader's report of broken links and impaired members
//	awaited.go   the workers that have not found the leader since an election
//	load.go      reading and writing a snapshot, and checking the invariants
package directory
