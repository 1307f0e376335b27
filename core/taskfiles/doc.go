// Package taskfiles manages the files of tasks on one member. It takes uploads, replicates them,
// unpacks them for attempts, and serves what attempts leave. Package blobs stores and moves the
// bytes; this package decides where they go.
//
//	manager.go    the Manager, and its periodic work
//	peers.go      the other members
//	upload.go     files from clients
//	replicate.go  how many copies a blob needs, and where
//	prepare.go    the directory of an attempt; lines.go the line of an element
//	results.go    what an attempt has left
//	backup.go     the files in a snapshot
//
// # Copies
//
// The log holds only the IDs of blobs, so its readers cannot see the contents. Before a task or
// schedule is proposed, a blob of up to blobs.MaxSmall is synced on a majority of the voters, like
// an entry of the log. A larger one is synced on one member more than voters may fail. Both have
// at least two copies. If members lack the room, the task is still accepted, with a warning.
//
// Nobody keeps a list of the copies. Every member that has a blob which the log refers to sends it
// to the members that blobs.Rank puts first, and a small one also to all voters. It does so every
// minute, when the members or voters change, and before it leaves the cluster.
package taskfiles
