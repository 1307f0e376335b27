// Package handover copies the results of attempts to the members, so that they outlive the machine
// that produced them. Workers hand over every result that does not fit into its task's record.
// Members do so for tasks with --replicate, and for all tasks when they leave. Package copies decides;
// this package moves the bytes.
//
//	move.go      carries out the effects of the copies.Machine
//	originals.go the results of this machine's own attempts that need copies; unmarked.go finds more
//	send.go      the machine that ran the attempt uploads an archive; pack.go writes it
//	site.go      a worker prefers a member that is near
//	receive.go   a member stores it, and forwards it to others; relay.go does both at once
//	transfer.go  one such upload, as its sender sees it
//	store.go     the copies on a member's disk; put.go adds one, within its pool's share
//	locate.go    finding a copy, and reading any part of it; nearest.go prefers a fast holder
//	read.go      output and files, read from a copy
//	survey.go    who has which results now; question.go asks one machine
//	audit.go     reports of results that are lost, or have too few copies
//	release.go   hb drain and hb leave; leave.go adds the results that have no copies otherwise
//	evict.go     what retention must know
//	archive/     the format
//
// # Copies
//
// A copy is named by the fence of its attempt. A worker can therefore upload only the results of its
// own attempts, and only while the cluster needs them. Who may read a copy is decided by the record
// of its task, as for the original, and it expires with that record.
//
// The original on a member counts as a copy. The record of a task says only how its first hand-over
// ended. Readers look for copies in the order of copies.Rank.
//
// A member relays a long archive to the other members while it is still arriving, but only one archive
// of each pool at a time. It stores any other archive completely before it forwards it. No upload waits
// for a relay, so a worker that sends slowly delays no other worker.
//
// Goroutines: one for each transfer and each read of output, and on members one that reports. The
// loop calls Send, Abort and ReadOutput.
package handover
