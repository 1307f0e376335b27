// Package handover copies the results of attempts to the members, so that they outlive the machine
// that produced them. Workers hand over every result that does not fit into its task's record.
// Members do so for tasks with --replicate.
//
//	send.go      the machine that ran the attempt uploads an archive; pack.go writes it
//	receive.go   a member stores it, and forwards it to others; relay.go does both at once
//	transfer.go  one such upload, as its sender sees it
//	store.go     the copies on a member's disk; put.go adds one, within its pool's share
//	locate.go    finding a copy, and reading any part of it
//	read.go      output and files, read from a copy
//	repair.go    new copies in the place of those that are lost
//	archive/     the format
//
// # Copies
//
// A copy is named by the fence of its attempt. A worker can therefore upload only the results of its
// own attempts, and only until the log has their end. Who may read a copy is decided by the record of
// its task, as for the original. Package retention deletes it by the same rules, too.
//
// There are as many copies as of a large file that is sent with a task: one more than the number of
// voters that may fail, and at least two. The original on a member counts as one. The result says only
// how many copies were made. They are on the member that received the upload, and on those that
// taskfiles.Rank puts first for the fence, where readers look first.
//
// A member relays a long archive to the other members while it is still arriving, but only one archive
// of each pool at a time. It stores any other archive completely before it forwards it. No upload waits
// for a relay, so a worker that sends slowly delays no other worker.
//
// Goroutines: one for each hand-over and each read of output, and on members one that repairs. The
// loop calls Send, Abort and ReadOutput.
package handover
