package fetch

import (
	"io/fs"
	"os"
	"time"

	"hb/core/bundle"
	"hb/core/fetch/journal"
	"hb/core/linux/platform"
)

// A fetch does not rewrite a file that already has the contents of its result. But hb may have written that
// file for an incomplete run of another task, whose retry would remove it. The journal of that task may belong
// to another user, or exist only in the memory of another process. The fetch therefore gives the file a new
// ctime, so that no journal describes it any more.

// touchDelay is how much later than its last change a file is touched, at least. The clock for files must have
// advanced, and the new ctime must not pass for that of a rename (see describes).
const touchDelay = 4 * fileClockLag

// protect keeps the fetches of other tasks from removing old, which this one has taken as its result.
func (a *arrival) protect(at place, old fs.FileInfo) {
	e, isListed := a.Journal.Get(at.inJournal())
	stamp := journal.StampOf(old)
	stamp.Changed = e.Changed
	if isListed && e.Stamp == stamp && platform.Stat(old).Nlink > 1 {
		return // it is this line's own, and its later names have changed its ctime
	}
	if a.entry.Origin == bundle.Unchanged && !isListed && len(a.Journal.Others(at.inJournal())) == 0 {
		return // it is the user's input, which would look edited to the other tasks that were sent it
	}
	if platform.Stat(old).Nlink == 1 || !a.isTouched(old) {
		time.Sleep(min(touchDelay, time.Until(ctime(old).Add(touchDelay))))
		touch(a.dir.Root, at.name, old)
	}
}

// isTouched reports whether this transfer has touched another name of a file, and remembers that it now does.
func (x *transfer) isTouched(info fs.FileInfo) bool {
	_, found := x.touched.LoadOrStore(platform.Stat(info).Ino, true)
	return found
}

// touch gives a file or link a new ctime. It reports no error, because the result is there in any case.
func touch(dir *os.Root, name string, info fs.FileInfo) {
	if setTime(dir, name, info.ModTime()) == nil {
		return
	}
	// Only the owner may set the times, but Linux lets anybody change neither owner nor group. That would take
	// the privileges from a program. No fetch has left such a file.
	if info.Mode().IsRegular() && mayBePrivileged(dir, name, info) {
		return
	}
	_ = dir.Lchown(name, -1, -1) // the file system may be read-only
}

// mayBePrivileged reports whether a file is setuid or setgid, or may have capabilities.
func mayBePrivileged(dir *os.Root, name string, info fs.FileInfo) bool {
	file, err := dir.Open(name)
	if err != nil {
		return true
	}
	defer func() { _ = file.Close() }() // nothing was written
	_, absent := platform.GetXattr(file, "security.capability", nil)
	return absent == nil || info.Mode()&(fs.ModeSetuid|fs.ModeSetgid) != 0
}

// protectDir takes a directory out of the journals of the user's other tasks, because its ctime tells them nothing.
func (x *transfer) protectDir(at place) {
	for _, other := range x.Journal.Others(at.inJournal()) {
		other.Forget(at.inJournal())
		other.Close()
	}
}

// isTouchedSinceListed reports whether the journal has a file with another stamp. It may then be the result of
// another task, although it still has the mark of this one. New hard links change the stamp, too.
func (x *transfer) isTouchedSinceListed(at place, info fs.FileInfo) bool {
	e, ok := x.Journal.Get(at.inJournal())
	stat := platform.Stat(info)
	return ok && e.Inode == stat.Ino && stat.Nlink == 1 && !describes(e, info)
}

// isTouchedSince reports whether a file has changed since it was found to be a leftover. The removal of
// another hard link would look the same, so such files do not count.
func isTouchedSince(top *os.Root, l leftover) bool {
	if l.info.IsDir() || platform.Stat(l.info).Nlink > 1 {
		return false
	}
	now, err := top.Lstat(l.name)
	return err == nil && journal.StampOf(now) != journal.StampOf(l.info)
}
