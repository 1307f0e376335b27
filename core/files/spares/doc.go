// Package spares keeps the files that are sent with tasks from costing a copy for each attempt.
//
// Each attempt runs with copies of its own. When it has ended, each file that it has left unchanged
// becomes a hard link to the kept copy, which all ended attempts share and no running one has. If
// the attempt is an element of an array or a list, the copy that it ran with becomes a spare, and is
// renamed into the directory of a later element of the same user.
//
//	pool.go       the attempts that have files here, and what happens when they end
//	group.go      the spares of one bundle and user, and the elements that wait for them
//	loan.go       the files of one attempt, while they are unpacked
//	inspect.go    whether a copy is untouched; watch.go asks the kernel
//	keep.go       the kept copies, and the links to them
//	directory.go  the way to a file in a directory that a task has had
//
// # When a copy is used again
//
// A task can restore the time of modification. The time of change is coarse on many kernels, and
// on tmpfs a write through a mapping changes no time at all. So the inode must be as it was, and
// also one of these must hold:
//
//   - Of a large file, inotify has reported neither a change nor the closing of a descriptor that
//     could write.
//   - A small file, or one for which no watch was left, still has its checksum.
//
// The kernel must also grant a write lease, which proves that no process has the file open or
// mapped. Where it grants none, as on NFS, each element gets a new copy.
//
// # Spares can always be deleted
//
// Only the memory of the daemon says what a spare contains, and nothing is synced. Anybody may call
// Clear at any time, also in another process. An element that misses a spare unpacks the file.
package spares
