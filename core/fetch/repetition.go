package fetch

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"hb/core"
	"hb/core/fetch/journal"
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
	return e.Stamp == journal.StampOf(info)
}

func dirStamp(info fs.FileInfo) journal.Stamp { return journal.Stamp{Inode: platform.Stat(info).Ino} }

// noteWritten records that the file at a place, which info describes, now belongs to this run.
func (x *transfer) noteWritten(at place, info fs.FileInfo, source string, readOnly, replaced bool) {
	if x.result.Line == "" {
		return
	}
	e := journal.Entry{
		Place:    at.inJournal(),
		Stamp:    journal.StampOf(info),
		Line:     x.result.Line,
		Run:      x.result.Task,
		Source:   source,
		Partial:  x.result.Partial,
		Replaced: replaced,
		ReadOnly: readOnly,
	}
	if info.IsDir() {
		e.Stamp = dirStamp(info)
	}
	x.Journal.Add(e)
}

// noteFound records that a place already has this run's result, which is info. If hb has written it for
// another line, both need it now, so neither may remove it. The caller holds the lock of the place.
func (x *transfer) noteFound(at place, info fs.FileInfo, source string) {
	if e, ok := x.ownEntry(at, info); ok {
		x.noteWritten(at, info, source, e.ReadOnly, e.Replaced)
	} else if e.Line != x.result.Line {
		x.Journal.Forget(at.inJournal())
	}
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
		return nil // the target is absent, or is a file, which the new one replaces
	}
	defer func() { _ = top.Close() }() // it is only a handle
	removed := 0
	for _, l := range x.leftovers(top, entries) {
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
		if !ok || name == "." || !x.result.supersedes(e) {
			continue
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
		why := "it has changed here"
		if describes(l.Entry, l.info) {
			why = "a file of that name existed before"
		}
		if _, arrived := x.here[l.name]; !arrived {
			x.notify("kept %s, which comes from an earlier run: %s", filepath.Join(x.target.To, l.name), why)
		}
	}
}
