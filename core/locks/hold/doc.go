// Package hold is the client's side of a lock: it decides when the work under a
// lock starts and stops. It is a pure state machine. commands/locks/holdd drives it with
// real processes and addresses, and core/sim with simulated ones.
//
// # Phases
//
//	idle       no session; the machine is unfit, or pauses before it asks again
//	waiting    a session is queued; the standby and the readiness check run
//	holding    the standby ends, the addresses are added, then the command runs
//	stopping   the command ends, then the addresses are removed
//	releasing  the lock is released; a service then returns to idle
//	exiting    the standby and the checks end
//
// The lock is released only after the command's process tree and the addresses
// are gone. Only a command that is no service may exit and leave a daemon running.
//
// # The lease
//
// No clock reading crosses machines. The node says how much of the lease is
// left, and the holder counts that from the moment at which it sent its request,
// so a delay can only shorten the lease. A node that reads the same clock names the end
// of the lease instead, so its holders need not ask. Before the lease ends the command gets
// SIGTERM (termBefore) and SIGKILL (killBefore). The driver also hands the
// deadline to a watchdog, for the case that the holder itself is stopped or
// killed. All margins shrink in proportion with a shorter lease.
package hold
