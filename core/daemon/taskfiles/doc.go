// Package taskfiles manages the files of tasks on one member. It takes uploads, replicates them,
// unpacks them for attempts, and serves what attempts leave. Package blobs stores and moves the
// bytes; package copies decides where they go.
//
//	manager.go    the Manager, and its periodic work
//	peers.go      the other members; call.go sends requests to them
//	progress.go   what users see of a transfer
//	upload.go     files from clients
//	copier.go     the driver of a copies.Machine
//	replicate.go  what it does for blobs
//	ahead.go      the files of a task for all members, before its attempts
//	deferred.go   the copies that follow the submit
//	prepare.go    the directory of an attempt; lines.go the line of an element
//	inputs.go     the results of other tasks in that directory
//	spares.go     when the copies that wait for the next element are deleted
//	environment.go  the variables of --all-env
//	results.go    what an attempt has left; drain.go waits for those who fetch it
//	delete.go     how workers learn of deleted tasks
//	backup.go     the files in a snapshot
//
// # Copies
//
// The log holds only the IDs of blobs, so its readers cannot see the contents. Before a task or
// schedule is proposed, a blob of up to blobs.MaxSmall is synced on a majority of the voters, like
// an entry of the log. A larger one is synced on one member more than voters may fail, including this
// one. Both have at least two copies. If members lack the room, the task is still accepted, with a warning.
// A member that the task names takes one of the copies of a large blob.
//
// A caller that follows its task may defer the copies of a large blob. The task is then proposed once
// this member has synced the blob, and the other copies yield to the transfers of its attempts.
//
// # The cost of a byte
//
// This is how often each step handles a byte. Reads and writes are of a file or a socket. Check
// is a fast hash, which finds damage on the disk. TLS is one encryption or decryption.
//
//	                                  read  write  SHA-256  check  TLS  sync
//	--send   the client packs         1     1
//	         its node stores          1     1      1        1           1
//	         per copy, a node sends   1     1               1      1
//	         and another stores       1     1      1        1      1    1
//	         the task's node unpacks  1     1               1
//	--fetch  the task's node packs    1     1                      1
//	         the client's node relays 1     1                      1
//	         the client saves         1     1                           1
//
// A step also copies the byte in memory, up to three times. The upload, the copies and the
// unpacking follow each other, unless the copies are deferred: a copy needs the blob's ID. The steps
// within each run at once, as do those of a fetch.
//
// A node without a copy unpacks while it stores, and does not sync. Input is checked but not
// unpacked. If earlier blobs may save an eighth of a transfer, they and the new one are read once
// more to compare them. An element of an array or a list neither reads nor writes the shared files
// for which package spares has copies.
package taskfiles
