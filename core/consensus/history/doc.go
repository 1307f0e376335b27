// Package history keeps what has happened on a member's disk, so that it takes no memory and
// no time of the node's loop.
//
//	db.go        an ordered key-value store: recent writes in memory, the rest in a file
//	file.go      the file, a bbolt database; what happens when it is damaged
//	bolt.go      opening that database, and checking that it has not lost its end
//	loss.go      how a file that was deleted or replaced is noticed
//	tasks.go     the records of the tasks that have left the ledger; query.go reads them
//	expire.go    which records are deleted, and when
//	outputs.go   the same for what attempts have printed and left on this member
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
// Each value has a checksum. When a value or a page is found damaged, the file gets another name,
// and what can still be read of it is copied to a new one. The same happens when the file is
// shorter than its pages, or no longer at its path. The node goes on, and says so, as it does when
// the file was deleted or replaced while it was down.
package history
