package fetch

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"time"

	"hb/core"
	"hb/core/fetch/journal"
	"hb/core/files/replace"
	"hb/core/linux/platform"
)

// The names of a line's results may differ from run to run, so a new run does not replace the files of
// an earlier one by itself. The session's journal therefore lists all that hb writes for a line, until
// a run has succeeded and arrived whole. Before a successful run is fetched, hb removes the listed files
// of other runs. A file stays if it has changed, if another line has the same result, or if it has
// replaced one of the user's, whose attributes the next version must inherit.

// Complete tells the session that all results of a successful run have arrived. They then belong to
// the user, and no later run removes them.
func (s *Session) Complete(r Result) { s.Journal.ForgetRun(r.Line, r.Task) }

// inJournal returns the journal's name for p.
func (p place) inJournal() journal.Place { return journal.Place{Dir: p.inode, Name: p.name} }

// placeIn returns the place of a name in a directory.
func placeIn(dir fs.FileInfo, name string) place {
	stat := platform.Stat(dir)
	return place{uint64(stat.Dev), stat.Ino, name}
}

// supersedes reports whether r is a successful run of the entry's line, and the entry is not from it.
// A task that is fetched while it runs counts as another run, because it may still rename its files.
func (r Result) supersedes(e journal.Entry) bool {
	return e.Line == r.Line && !r.Partial && (e.Partial || e.Run != r.Task)
}

// ownEntry returns the journal's entry for a place, if it is of this line and still describes info, which may be nil.
func (x *transfer) ownEntry(at place, info fs.FileInfo) (journal.Entry, bool) {
	e, ok := x.Journal.Get(at.inJournal())
	return e, ok && info != nil && e.Line == x.result.Line && describes(e, info)
}

// describes reports whether a file is as hb has written it. The times of a directory change with its contents.
func describes(e journal.Entry, info fs.FileInfo) bool {
	if info.IsDir() {
		return e.Stamp == dirStamp(info)
	}
	stamp := journal.StampOf(info)
	if e.Pending && time.Duration(stamp.Changed-e.Changed).Abs() <= fileClockLag {
		stamp.Changed = e.Changed // the rename has set it
	}
	return e.Stamp == stamp
}

func dirStamp(info fs.FileInfo) journal.Stamp { return journal.Stamp{Inode: platform.Stat(info).Ino} }

// noteWritten records that the file at a place, which info describes, now belongs to this run.
func (x *transfer) noteWritten(at place, info fs.FileInfo, source string, readOnly, replaced bool) {
	e := journal.Entry{Place: at.inJournal(), Stamp: journal.StampOf(info), Source: source, Replaced: replaced, ReadOnly: readOnly}
	if info.IsDir() {
		e.Stamp = dirStamp(info)
	}
	x.note(e)
}

// note adds an entry for this run to the journal.
func (x *transfer) note(e journal.Entry) {
	if x.result.Line == "" {
		return
	}
	e.Line = x.result.Line
	e.Run = x.result.Task
	e.Partial = x.result.Partial
	x.Journal.Add(e)
}

func (a *arrival) temporaryPlace() journal.Place {
	return journal.Place{Dir: a.dir.inode, Name: replace.TempName(path.Base(a.name))}
}

// noteTemporary adds the temporary file to the journal before it is created, so that a later fetch can
// remove it if this process is killed.
func (a *arrival) noteTemporary() {
	a.note(journal.Entry{Place: a.temporaryPlace(), Source: a.source, Temporary: true})
}

// notePending adds a file to the journal just before it is renamed into place, so that it is listed even
// if this process is killed before noteArrival.
func (a *arrival) notePending(at place) {
	info, err := a.file.Stat()
	if err != nil {
		return // noteArrival records it
	}
	e := journal.Entry{Place: at.inJournal(), Stamp: journal.StampOf(info), Source: a.source, ReadOnly: a.readOnly, Pending: true}
	e.Changed = time.Now().UnixNano()
	a.note(e)
}

// noteFound records that a place already has this run's result, which is info. If hb has written it for
// another line, both need it now, so neither may remove it. The caller holds the lock of the place.
// It reports whether hb has written the result for this line.
func (x *transfer) noteFound(at place, info fs.FileInfo, source string) bool {
	e, isOwn := x.ownEntry(at, info)
	if isOwn {
		x.noteWritten(at, info, source, e.ReadOnly, e.Replaced)
	} else if e.Line != x.result.Line {
		x.Journal.Forget(at.inJournal())
	}
	if info.IsDir() {
		x.protectDir(at)
	}
	return isOwn
}

// noteArrival records the file or link that has just got its name. Old is what it has replaced, or nil.
func (a *arrival) noteArrival(at place, old fs.FileInfo) {
	info, err := a.dir.Lstat(at.name)
	if err != nil {
		return // it is gone already
	}
	e, isOwn := a.ownEntry(at, old)
	a.noteWritten(at, info, a.source, a.readOnly, old != nil && (!isOwn || e.Replaced))
}

// mkdir creates a directory below the top, and records that this run needs it even if it exists.
func (x *transfer) mkdir(name string, perm fs.FileMode) error {
	parent, err := x.top.Lstat(path.Dir(name))
	if err != nil {
		return err
	}
	at := placeIn(parent, path.Base(name))
	_, unlock := x.lock(at)
	defer unlock()
	err = x.top.Mkdir(name, perm)
	info, absent := x.top.Lstat(name)
	source := path.Join(x.target.Path, name)
	switch {
	case absent != nil || !info.IsDir():
	case err == nil:
		x.noteWritten(at, info, source, x.inReadOnlyDir(name), false)
	default:
		x.noteFound(at, info, source)
	}
	return err
}

// locateTop returns the directory around the target's destination, and the place of the destination in it.
// The caller must close the directory, unless ok is false.
func (x *transfer) locateTop() (parent *os.Root, at place, ok bool) {
	dir, name := filepath.Split(x.target.To)
	parent, err := os.OpenRoot(cmp.Or(dir, "."))
	if err != nil {
		return nil, place{}, false
	}
	info, err := parent.Stat(".")
	if err != nil {
		_ = parent.Close() // it is only a handle
		return nil, place{}, false
	}
	return parent, placeIn(info, name), true
}

// noteTop records that this run needs the directory at the target's destination, which it may have created.
func (x *transfer) noteTop(created bool) {
	parent, at, ok := x.locateTop()
	if !ok {
		return
	}
	defer func() { _ = parent.Close() }() // it is only a handle
	_, unlock := x.lock(at)
	defer unlock()
	switch info, err := parent.Lstat(at.name); {
	case err != nil || !info.IsDir():
	case created:
		x.noteWritten(at, info, x.target.Path, false, false)
	default:
		x.noteFound(at, info, x.target.Path)
	}
}

// removeEarlierTop removes the directory, or else the file, that hb has written at the destination itself for an
// earlier run. It is called if this run has the other kind there. With the same kind, nothing is in the way.
func (x *transfer) removeEarlierTop(isDir bool) {
	parent, at, ok := x.locateTop()
	if !ok {
		return
	}
	defer func() { _ = parent.Close() }() // it is only a handle
	info, err := parent.Lstat(at.name)
	if err != nil || info.IsDir() != isDir {
		return
	}
	e, isOwn := x.ownEntry(at, info)
	if !isOwn || e.Replaced || e.Source != x.target.Path {
		return
	}
	if x.remove(parent, leftover{e, at.name, at, info}) == nil && !isDir {
		x.notify("removed %s, which comes from an earlier, incomplete fetch", x.target.To)
	}
}

// inReadOnlyDir reports whether the bundle gives no write permission for the directory around name.
func (x *transfer) inReadOnlyDir(name string) bool { return x.dirs[path.Dir(name)].mode&0o200 == 0 }

// A leftover is a file, link or directory that hb has written below the target for an earlier run.
type leftover struct {
	journal.Entry
	name string // below the target
	at   place
	info fs.FileInfo
}

// removeEarlierRuns removes what hb has written below the target for earlier runs of the line.
// It returns the files that have to stay.
func (x *transfer) removeEarlierRuns() (kept []leftover) {
	if x.result.Line == "" || x.target.Printed() {
		return nil
	}
	entries := x.Journal.OfLine(x.result.Line)
	if len(entries) == 0 {
		return nil
	}
	top, err := os.OpenRoot(x.target.To)
	if err != nil {
		return nil // the target is absent, or is a file, which the new one replaces or removeEarlierTop removes
	}
	defer func() { _ = top.Close() }() // it is only a handle
	removed := 0
	for _, l := range x.leftovers(top, entries) {
		if l.Temporary {
			replace.RemoveAbandoned(top, l.name)
			x.Journal.Forget(l.Place)
			continue
		}
		if l.Replaced || !describes(l.Entry, l.info) {
			kept = append(kept, l)
			continue
		}
		switch err := x.remove(top, l); {
		case err == nil && !l.info.IsDir():
			removed++
		case err == nil, errors.Is(err, errNeeded), errors.Is(err, fs.ErrNotExist):
		case errors.Is(err, syscall.ENOTEMPTY), errors.Is(err, syscall.EEXIST):
		default:
			x.fail(core.Faultf(core.CodeIO, "cannot remove %s, which comes from an earlier run: %v", filepath.Join(x.target.To, l.name), cause(err)))
		}
	}
	if removed > 0 {
		x.notify("removed the files of an earlier, incomplete fetch from %s: %d in all", x.target.To, removed)
	}
	return kept
}

// leftovers returns those entries that this run supersedes, and that are where this transfer would put them.
func (x *transfer) leftovers(top *os.Root, entries []journal.Entry) []leftover {
	var found []leftover
	changed := map[uint64]int64{} // by inode
	for _, e := range entries {
		name, ok := below(x.target.Path, e.Source)
		if !ok || !x.result.supersedes(e) {
			continue
		}
		if name == "." || e.Temporary { // a target that is a file goes into a directory that has its name
			name = path.Join(path.Dir(name), e.Name)
		}
		dir, dirErr := top.Lstat(path.Dir(name))
		info, err := top.Lstat(name)
		if dirErr != nil || err != nil {
			continue
		}
		at := placeIn(dir, path.Base(name))
		takes, takesBelow := x.filter.TakesEntry(x.target.Path, e.Source, info.IsDir())
		isCovered := takes || takesBelow && info.IsDir()
		if isCovered && at.inJournal() == e.Place {
			found = append(found, leftover{e, name, at, info})
			changed[e.Inode] = max(changed[e.Inode], e.Changed)
		}
	}
	// Each hard link that hb has made has given the earlier names of its file a new ctime.
	for i := range found {
		found[i].Changed = changed[found[i].Inode]
	}
	return found
}

var errNeeded = errors.New("another line has the same result")

// remove removes a leftover, unless another line has found it meanwhile. A directory must be empty.
func (x *transfer) remove(top *os.Root, l leftover) (err error) {
	_, unlock := x.lock(l.at)
	defer unlock()
	if e, ok := x.Journal.Get(l.Place); !ok || !x.result.supersedes(e) {
		return errNeeded
	}
	if isTouchedSince(top, l) {
		return errNeeded
	}
	parent := path.Dir(l.name)
	if dir, absent := top.Lstat(parent); absent == nil && l.ReadOnly && top.Chmod(parent, dir.Mode()|0o700) == nil {
		defer func() { err = errors.Join(err, top.Chmod(parent, dir.Mode())) }()
	}
	err = top.Remove(l.name)
	if err == nil || l.info.IsDir() {
		x.Journal.Forget(l.Place)
		x.record(l.at, version{})
	}
	return err
}

// reportKept tells the user which files of earlier runs now lie among the results of this one.
func (x *transfer) reportKept(kept []leftover) {
	for _, l := range kept {
		if e, ok := x.Journal.Get(l.Place); !ok || !x.result.supersedes(e) {
			continue
		}
		x.Journal.Forget(l.Place)
		why := "it has changed here, or another task has the same result"
		if describes(l.Entry, l.info) {
			why = "a file of that name existed before"
		}
		if _, arrived := x.here[l.name]; !arrived {
			x.notify("kept %s, which comes from an earlier run: %s", filepath.Join(x.target.To, l.name), why)
		}
	}
}
