// Package history keeps what has happened on a member's disk, so that it takes no memory and
// no time of the node's loop.
//
//	db.go        an ordered key-value store: recent writes in memory, the rest in a file
//	file.go      the file, a bbolt database
//	pages.go     reading that database without trusting it
//	verify.go    the manifest, with which the file is compared
//	rewrite.go   how the file is repaired and compacted
//	loss.go      how a file that was deleted or replaced is noticed
//	tasks.go     the records of the tasks that have left the ledger; query.go reads them
//	outlines.go  what is kept in memory to count and search the elements of a long list
//	retries.go   the retries of a task
//	spared.go    which tasks are kept beyond the usual rules
//	expire.go    which records expire; shrink.go has which are deleted earlier for lack of room
//	outputs.go   the same for what attempts have printed and left on this member
//	complete.go  which records are missing; spans.go has its ranges of log indexes
//	transfer.go  how a member gets the records that it has missed
//
// # Writing
//
// Write never waits for the disk. It puts a batch into a table in memory, where readers see it
// at once. Flush moves the table to the file in one transaction, and Run does so a second after
// a write. While the disk is full the table stays, and Run tries again. The file is created by
// the first flush, so a node to which nothing happens writes nothing. A DB without a file, as
// the simulator has it, keeps everything in the table.
//
// # Damage
//
// Each value has a checksum, and a manifest has their sum for each bucket. The file is verified
// before bbolt first reads it, when another program has changed it, and by Verify. A file that is
// damaged, or no longer at its path, is written anew from what can be read of it. The node goes on,
// and says so, as it does when the file was deleted or replaced while it was down.
//
// # Completeness
//
// The ledger says up to which log index it has moved records, and the Summary for which indexes they
// are stored. What is missing, also after a repair that has lost records, comes from the log on disk
// or from other members. Every export says at which indexes it lacks records.
package history
