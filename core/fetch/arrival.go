package fetch

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/bundle/sparse"
	"hb/core/files/replace"
	"hb/core/linux/platform"
)

// arrival is a file or link that is about to get its name.
type arrival struct {
	*transfer
	entry  *bundle.Entry
	name   string // below the transfer's top
	source string // in the task's directory
	dir    *openDir
	file   *replace.File  // nil for a symbolic link
	group  *replace.Group // nil if the file is synced alone

	resolved time.Time // of dir
	readOnly bool      // the bundle gives no write permission for dir
}

func (a *arrival) discard() {
	if a.file != nil {
		a.file.Discard()
	}
	if a.entry.Mode.IsRegular() {
		a.Journal.Forget(a.temporaryPlace())
	}
	a.dir.release()
}

// create starts the temporary file of a.
func (a *arrival) create() (err error) {
	a.noteTemporary()
	a.file, err = replace.Create(a.dir.Root, path.Base(a.name), a.shown(a.name), a.entry.Mode.Perm())
	return err
}

// receive writes an entry beside its place. It returns only errors that end the transfer.
func (x *transfer) receive(e *bundle.Entry, name, source string) error {
	dir, err := x.enter(path.Dir(name))
	if err != nil {
		x.fail(unwritable(x.shown(name), err))
		return nil
	}
	a := &arrival{transfer: x, entry: e, name: name, source: source, dir: dir, resolved: x.dirs[path.Dir(name)].resolved}
	a.readOnly = x.inReadOnlyDir(name)
	var done bool
	switch {
	case e.SameAs != "":
		done, err = a.hardLink()
	case e.Mode.IsRegular():
		if err = a.create(); err != nil {
			break
		}
		if err := e.Save(a.file); err != nil { // the stream, or the disk
			a.discard()
			return err
		}
	}
	if err != nil {
		x.fail(err)
	}
	if err != nil || done {
		a.discard()
		return nil
	}
	x.held = a
	return nil
}

// release commits the entry that was received last, in the background.
func (x *transfer) release() {
	a := x.held
	if a == nil {
		return
	}
	x.held = nil
	slots := x.slots
	a.group = x.small.groupFor(a)
	if a.group != nil {
		slots = x.small.slots
	}
	slots <- struct{}{}
	x.commits.Go(func() {
		defer func() { <-slots }()
		defer a.discard()
		if err := a.commit(); err != nil {
			x.fail(err)
		}
	})
}

// hardLink gives an earlier file of the bundle a second name, and reports true. If that name is
// taken, it starts a copy instead, which is judged like any other file.
func (a *arrival) hardLink() (done bool, err error) {
	a.commits.Wait()
	a.small = smallFiles{} // stop batching, or each of many links would wait for a batch to close
	first, err := a.relative(a.entry.SameAs)
	if err != nil || !a.here[first] {
		return false, core.Faultf(core.CodeBadInput, "%s is a hard link to %s, which was not fetched", a.source, a.entry.SameAs).WithHint("fetch it by its name")
	}
	if a.top.Link(first, a.name) == nil {
		a.noteArrival(place{a.dir.device, a.dir.inode, path.Base(a.name)}, nil)
		return true, nil
	}
	from, err := a.top.Open(first)
	if err != nil {
		return false, unwritable(a.shown(a.name), err)
	}
	defer func() { _ = from.Close() }() // nothing was written
	if err := a.create(); err != nil {
		return false, err
	}
	if err := sparse.Copy(a.file.File, from); err != nil {
		return false, unwritable(a.shown(a.name), err)
	}
	return false, nil
}

// commit puts the entry into its place, unless another result or a file of the user's is there
// that has to stay.
func (a *arrival) commit() error {
	base, shown := path.Base(a.name), a.shown(a.name)
	at, me := place{a.dir.device, a.dir.inode, base}, author{cmp.Or(a.result.Repeats, a.result.Task), a.source}
	written, unlock := a.lock(at)
	defer unlock()
	earlier := written.author
	old, err := a.dir.Lstat(base)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return unwritable(shown, err)
	}
	todo, why, same := overwrite, "", old != nil && a.equals(old)
	switch {
	case same && (earlier != author{} || a.file == nil || !a.entry.Modified.After(old.ModTime())):
		todo = keep // make(1) needs a newer time, even with the same contents
	case same, old == nil:
	case earlier != author{} && earlier != me:
		return core.Faultf(core.CodeBadInput, "%s is not fetched: %s already has %s of task %s", a.source, shown, earlier.path, earlier.task).
			WithHint("--fetch PATH:TO gives each result a place of its own")
	default:
		c := a.conflict(old)
		c.localOwn = a.isOwn(old, written) && !a.isTouchedSinceListed(at, old)
		e, isUnchanged := a.ownEntry(at, old)
		c.superseded = isUnchanged && a.result.supersedes(e)
		todo, why = c.decide()
	}
	if todo == keep && !same && a.Force {
		todo, why = backUp, "--force"
	}
	switch named := a.target.Path != "." || a.target.Pattern != ""; {
	case todo == keep && !same && named && why == newerThanPartial && !a.conflict(old).isInput():
		return core.Faultf(core.CodeNo, "%s is not fetched: %s", shown, why).WithHint("hb fetch --force replaces it and keeps a backup; --to DIR fetches elsewhere")
	case todo == keep && !same:
		a.notify("kept %s: %s (hb fetch --force replaces it)", shown, why)
		return nil
	case todo == keep:
		if !a.noteFound(at, old, a.source) && earlier == (author{}) {
			a.protect(at, old)
		}
	case a.file == nil:
		var created bool
		created, err = a.symlink(old, todo, why)
		if !created {
			return err
		}
	default:
		err = a.replace(at, old, todo, why)
	}
	if err == nil && todo != keep {
		a.noteArrival(at, old)
	}
	if err == nil {
		a.record(at, version{cmp.Or(earlier, me), a.entry.Modified})
		a.mu.Lock()
		defer a.mu.Unlock()
		a.here[a.name] = a.file != nil
	}
	return err
}

func (a *arrival) equals(old fs.FileInfo) bool {
	if a.file == nil {
		target, err := a.dir.Readlink(path.Base(a.name))
		return err == nil && target == a.entry.Link
	}
	return old.Mode().IsRegular() && !replace.IsPlanted(a.dir.Root, old) && replace.Equal(a.file.File, a.dir.Root, path.Base(a.name))
}

func (a *arrival) conflict(old fs.FileInfo) conflict {
	e, r := a.entry, a.result
	changed := ctime(old) // which mv and cp -p do not keep
	return conflict{
		origin: e.Origin, modified: e.Modified, sent: e.Sent, partial: r.Partial,
		old:      r.HasInputs && e.Modified.Before(r.Started.Add(-fileClockLag)),
		samePath: filepath.Clean(a.shown(a.name)) == a.source || a.target.To == a.target.Path,
		sameSize: old.Size() == e.Size(), localModified: old.ModTime(), localTouched: changed.After(r.Submitted),
		localMoved: a.resolved.After(r.Submitted),
	}
}

// isOwn reports whether hb itself has written old for the same work, and nobody has changed it since.
// Either this session has written it, or an earlier one has marked it as incomplete.
func (a *arrival) isOwn(old fs.FileInfo, written version) bool {
	if written.author != (author{}) {
		return old.ModTime().Equal(written.modified)
	}
	if !old.Mode().IsRegular() || replace.IsPlanted(a.dir.Root, old) {
		return false
	}
	return replace.HasMark(a.dir.Root, path.Base(a.name), a.incompleteMark())
}

// incompleteMark returns the mark for a file of a task that has not succeeded. A retry of the task has the same.
func (a *arrival) incompleteMark() string {
	return "incomplete result of the task submitted at " + a.result.Submitted.UTC().Format(time.RFC3339Nano)
}

// fileClockLag is how far the kernel's clock for files may be behind the real one.
const fileClockLag = 10 * time.Millisecond

func (a *arrival) replace(at place, old fs.FileInfo, todo action, why string) error {
	_ = platform.SetFileTime(a.file.File, a.entry.Modified) // some file systems keep no such time
	if a.result.Partial {
		_ = a.file.Mark(a.incompleteMark()) // without the mark, a retry makes a backup
	}
	options := replace.Options{Group: a.group}
	if old == nil {
		options.BeforeRename = func() { a.notePending(at) }
	}
	if todo == backUp {
		options.Backup = replace.NumberedBackup
	}
	inherits := old != nil && old.Mode().IsRegular() && !replace.IsPlanted(a.dir.Root, old)
	if inherits && a.entry.Mode&0o100 != 0 {
		options.Mode = new(old.Mode().Perm() | 0o100) // a program stays one, also over a file of mktemp(1)
	}
	result, err := a.file.Commit(options)
	if result.Backup != "" {
		a.notify("replaced %s, and kept the old file as %s: %s", a.shown(a.name), result.Backup, why)
	}
	if len(result.Lost) > 0 {
		a.notify("replaced %s, but could not keep %s", a.shown(a.name), strings.Join(result.Lost, ", "))
	}
	return err
}

// symlink makes a symbolic link. It replaces only another link. A link that would lead out of
// the scope is skipped with a notice, which is not an error.
func (a *arrival) symlink(old fs.FileInfo, todo action, why string) (created bool, err error) {
	base, shown, target := path.Base(a.name), a.shown(a.name), a.entry.Link
	if top, err := os.Lstat(a.topPath); bundle.LeadsOut(a.name, target) && (err != nil || !top.IsDir()) {
		return false, core.Faultf(core.CodeBadInput, "%s is a link, so the link %s in it would lead elsewhere than it did for the task", a.topPath, a.name).
			WithHint("fetch into an empty directory: --to DIR")
	}
	var was string
	if old != nil {
		was, err = a.dir.Readlink(base)
		if err != nil {
			return false, core.Faultf(core.CodeBadInput, "%s exists, and hb does not replace it by a link to %s", shown, target)
		}
	}
	if err := a.scope().checkLink(a.topPath+"/"+path.Dir(a.name), target); err != nil {
		return false, core.Faultf(core.CodeBadInput, "skipped %s, a link to %s: %v", shown, target, err).
			WithHint("fetch its target, too, or leave the link out with --exclude")
	}
	if old != nil {
		if err := a.dir.Remove(base); err != nil {
			return false, unwritable(shown, err)
		}
		if todo == backUp {
			a.notify("replaced %s, which was a link to %s: %s", shown, was, why)
		}
	}
	if err := a.dir.Symlink(target, base); err != nil {
		return false, unwritable(shown, err)
	}
	_ = setTime(a.dir.Root, base, a.entry.Modified) // some file systems keep no such time
	return true, nil
}

// setTime sets the time of modification of a file or link.
func setTime(dir *os.Root, name string, modified time.Time) error {
	parent, err := dir.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(platform.SetTime(parent, name, modified), parent.Close())
}
