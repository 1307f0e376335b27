package runnerd

import (
	"io/fs"
	"os"
	"syscall"

	"hb/core/files/replace"
)

// This file chooses the permissions of a file that hb copy writes without --mode.

// modeFor returns the permissions for the file to, whose new contents were sent with the
// permissions sent. old is the file that is replaced, or nil.
func (p *placing) modeFor(sent fs.FileMode, to string, old fs.FileInfo) fs.FileMode {
	if p.mode != 0 {
		return p.mode
	}
	if old == nil {
		return limitGroup(sent, p.hasOwnGroup())
	}
	was := old.Mode().Perm()
	stat := old.Sys().(*syscall.Stat_t)
	if replace.IsPlanted(p.below, old) && p.uid != int(stat.Uid) { // the new file takes nothing from it
		return limitGroup(sent, p.hasOwnGroup()) & (was | 0o700)
	}
	gid := int(stat.Gid)
	if p.gid >= 0 && p.gid != gid {
		was = limitGroup(was, false)
		gid = p.gid
	}
	// The group of the file that was sent is not known here. If the old file is closed to others,
	// its group is the one that is meant to read it on this machine.
	if was&0o004 != 0 {
		sent = limitGroup(sent, gid == os.Getegid() && !replace.HasACL(p.below, to))
	}
	return commonMode(sent, was)
}

// hasOwnGroup reports whether the group bits of a new file apply to the group of this process alone.
func (p *placing) hasOwnGroup() bool {
	dir, err := p.below.Stat(".")
	if err != nil || replace.HasDefaultACL(p.below) {
		return false
	}
	gid := os.Getegid()
	if dir.Mode()&fs.ModeSetgid != 0 {
		gid = int(dir.Sys().(*syscall.Stat_t).Gid)
	}
	if p.gid >= 0 {
		gid = p.gid
	}
	return gid == os.Getegid()
}

// limitGroup returns mode if the group is trusted, or if it does not decide who can read the file.
// Otherwise the group and all others get only the rights that both have, so that no user becomes
// a reader if the file's group changes.
func limitGroup(mode fs.FileMode, isTrusted bool) fs.FileMode {
	groupReads := mode&0o040 != 0
	othersRead := mode&0o004 != 0
	if isTrusted || groupReads == othersRead {
		return mode
	}
	both := mode & (mode >> 3) & 0o007
	return mode&0o700 | both<<3 | both
}

// commonMode returns the rights that the sent and the old file both give. If either mode lets a class
// of users execute the file, that class keeps the right as long as it may read the file. The owner
// may write if the sent file says so, because an owner can change the mode anyway.
func commonMode(sent, old fs.FileMode) fs.FileMode {
	both := sent & old
	readers := both & 0o444 >> 2
	return both | (sent|old)&readers | sent&0o200
}
