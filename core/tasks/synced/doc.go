// Package synced records which directories of attempts have reached the disk.
//
// A power cut can damage the files of an attempt even after its success is in the log. Syncing them
// first would make each task wait for the disk. So the daemon syncs them in the background, a few
// seconds after the end and many attempts at a time, and then leaves a mark. These files are in the
// directory work (package workdir), so they share the fate of what they describe:
//
//	FENCE.synced     the directory of that attempt is on the disk
//	FENCE.unsynced   it was not known to be when the machine or the mount last went away
//	.mount           the boot and the mount (linux.MountID) under which the unmarked directories were written
//
// An unmarked directory is whole for as long as .mount is current, because the kernel still has what the
// disk lacks. So a daemon that is killed and started again only has to catch up. If .mount is outdated,
// the unmarked directories are doubtful. The daemon records that with FENCE.unsynced before it updates
// .mount, and creates no directory until then.
//
// Without .mount, all directories are trusted. Releases before 0.13 wrote none, and an orderly stop
// deletes it once everything is marked.
//
//	marks.go   the files above, and what follows from them
//	marker.go  the daemon's queue of attempts that have ended
//	sync.go    writing directories to the disk without holding up the log
package synced
