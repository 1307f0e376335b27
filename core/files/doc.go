// Package files groups the packages that keep the files of tasks on the members' disks.
//
//	blobs     files by their contents, and their transfer between members
//	planted   files that another user has put in the way, as in /tmp
//	copies    how many members keep a file, which, and the repair of lost copies
//	replace   replacing a file: whole, synced, with its ACL and attributes
//	space     the blocks and inodes of a disk, and the log's reserve
//	spares    the sent files of ended attempts: kept once, and used again by later elements
//	transfer  requests to other machines: their compression, and when they are given up
package files
