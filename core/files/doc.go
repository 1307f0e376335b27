// Package files groups the packages that keep the files of tasks on the members' disks.
//
//	blobs    files by their contents, and their transfer between members
//	replace  replacing a file: whole, synced, with its ACL and attributes
//	space    the blocks and inodes of a disk, and the log's reserve
package files
