// Package locks groups the packages that let one holder at a time work.
//
//	lock     the leases of locks, at the client's node and at the leader
//	hold     when the work under a lock starts and stops; commands/locks/holdd drives it
//	lease    the requests with which a holder takes, renews and releases a lock
//	vacancy  the services that are wanted, but run nowhere
package locks
