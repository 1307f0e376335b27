package fetch

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/files/replace"
	"hb/core/text/shellwords"
)

// transfer writes one bundle to its target. Names in it are relative to top.
type transfer struct {
	*Session
	result  Result
	target  Target
	filter  *bundle.Filter
	matched bool
	scope   func() *scope // built for the first link

	top     *os.Root
	topPath string
	madeTop bool                  // top did not exist before
	hidden  map[string]bool       // the hidden entries that were skipped
	isFile  bool                  // the target is a file, so top is the directory around it
	dirs    map[string]*directory // those that the bundle has named, or that files need
	opened  []*directory          // those that exist here, parents first
	current *openDir              // that of the last arrival

	held    *arrival // written, but not yet known to be whole
	slots   chan struct{}
	commits sync.WaitGroup
	small   smallFiles
	touched sync.Map // the inodes with several names that have got a new ctime

	mu     sync.Mutex
	faults []error
	here   map[string]bool // files that have the contents of their entries
}

// directory is one at the target or below it.
type directory struct {
	name     string
	mode     fs.FileMode // from the bundle
	modified time.Time   // from the bundle; zero: it has no entry
	resolved time.Time   // since when its path here has led to it, at the latest
	ready    bool
	failed   bool
	created  bool
	restore  *fs.FileMode // its mode before it was made writable
}

func (x *transfer) run(body io.Reader) error {
	x.dirs, x.here, x.slots = map[string]*directory{}, map[string]bool{}, make(chan struct{}, replace.MaxSyncs)
	kept := x.removeEarlierRuns()
	err := bundle.Walk(body, x.entry)
	if err == nil && x.top == nil && x.target.Pattern == "" && !x.target.Printed() && x.target.Path == "." {
		err = x.openTop(x.target.To, true) // the task's directory is empty
	}
	if err == nil {
		x.release()
	} else if x.held != nil {
		x.held.discard()
	}
	x.commits.Wait()
	x.current.release()
	x.finish()
	switch {
	case err != nil:
		return err
	case len(x.faults) > 0:
		return &Incomplete{x.faults}
	}
	x.reportKept(kept)
	return nil
}

func (x *transfer) fail(err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.faults = append(x.faults, err)
}

// relative returns an entry's name below the target, which is "." for the target itself.
func (x *transfer) relative(name string) (string, error) {
	base := path.Base(x.target.Path)
	rest, below := strings.CutPrefix(name+"/", base+"/")
	switch {
	case base == ".":
		return name, nil
	case !below:
		return "", core.Faultf(core.CodeBadInput, "the member has sent %s instead of %s", name, base)
	}
	return path.Clean(rest), nil
}

func (x *transfer) entry(e *bundle.Entry) error {
	x.release()
	if e.Warning != "" {
		x.warned.Do(func() { x.notify("%s", e.Warning) })
		return nil
	}
	if e.Skipped != "" {
		x.matched = true
		x.fail(core.Faultf(core.CodeBadInput, "%s", e.Skipped))
		return nil
	}
	name, err := x.relative(e.Name)
	if err != nil {
		return err
	}
	if x.isFile {
		return core.Faultf(core.CodeBadInput, "the member has sent %s after the file %s", e.Name, x.target.Path)
	}
	if x.target.guard.fileOnly && (name != "." || e.Mode.IsDir()) {
		return core.Faultf(core.CodeUnheard, "the task has left no file that matches").WithCause(core.CauseNoSuchFile)
	}
	if e.Mode.IsDir() && x.dirs[name] == nil {
		x.dirs[name] = &directory{name: name, mode: e.Mode, modified: e.Modified}
	}
	if takes, _ := x.filter.TakesEntry(x.target.Path, path.Join(x.target.Path, name), e.Mode.IsDir()); !takes {
		return nil
	}
	x.matched = true
	switch {
	case x.target.Printed():
		return e.Print(x.Stdout)
	case name == "." && !e.Mode.IsDir():
		return x.onlyFile(e)
	case x.top == nil:
		x.removeEarlierTop(false)
		if err := x.openTop(x.target.To, true); err != nil {
			return err
		}
	}
	if x.skipsHidden(name) {
		return nil
	}
	if e.Mode.IsDir() {
		x.makeDir(name)
	} else if x.makeDir(path.Dir(name)) {
		return x.receive(e, name, path.Join(x.target.Path, name))
	}
	return nil
}

// onlyFile receives a target that is a file. It goes into a directory that has its name.
func (x *transfer) onlyFile(e *bundle.Entry) error {
	if x.top != nil || !e.Mode.IsRegular() || e.SameAs != "" {
		return core.Faultf(core.CodeBadInput, "%s is neither a file nor a directory", x.target.Path)
	}
	x.isFile = true
	x.removeEarlierTop(true)
	to := x.target.To
	if info, err := os.Stat(to); err == nil && info.IsDir() {
		// The user has not typed the name in the directory, so a link there is not followed.
		if err := x.openTop(to, false); err != nil {
			return err
		}
		return x.receive(e, path.Base(x.target.Path), x.target.Path)
	}
	resolved := x.resolvedAt(to)
	to, err := followLink(to)
	if err != nil {
		return err
	}
	dir, name := filepath.Split(to)
	if err := x.openTop(cmp.Or(dir, "."), false); err != nil {
		return err
	}
	x.dirs["."].resolved = resolved // with the links that were followed
	return x.receive(e, name, x.target.Path)
}

// followLink returns the path of the file that a destination means.
func followLink(to string) (string, error) {
	info, err := os.Stat(to) // the kernel refuses links that it protects from
	if err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return "", core.Faultf(core.CodeUsage, "%s exists, but is not a file", to).WithHint("write - instead of that name, and hb prints the file")
	}
	if link, absent := os.Lstat(to); absent != nil || link.Mode().Type() != fs.ModeSymlink {
		return to, nil
	}
	if err != nil {
		return "", core.Faultf(core.CodeIO, "%s is a link that cannot be followed: %v", to, cause(err))
	}
	target, err := filepath.EvalSymlinks(to)
	if err != nil {
		return "", unwritable(to, err)
	}
	if again, err := os.Lstat(target); err != nil || !os.SameFile(info, again) {
		return "", core.Faultf(core.CodeIO, "%s was replaced while hb opened it", to)
	}
	return target, nil
}

// openTop opens the directory that the user has typed, and creates it if needed. Fetched says
// that it is the result itself, and does not only hold it.
func (x *transfer) openTop(dir string, fetched bool) (err error) {
	d := cmp.Or(x.dirs["."], &directory{name: ".", mode: 0o777})
	d.resolved = x.resolvedAt(dir)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		parent, _ := filepath.Split(strings.TrimRight(dir, "/"))
		if err := os.MkdirAll(cmp.Or(parent, "."), 0o777); err != nil {
			return unwritable(dir, err)
		}
		err := os.Mkdir(dir, d.mode.Perm()|0o700)
		if d.created = err == nil; err != nil && !errors.Is(err, fs.ErrExist) {
			return unwritable(dir, err)
		}
	}
	if x.top, err = os.OpenRoot(dir); err != nil {
		return unwritable(dir, err)
	}
	if fetched {
		x.noteTop(d.created)
	}
	x.madeTop = d.created
	x.topPath, x.dirs["."], x.opened, d.ready = dir, d, append(x.opened, d), true
	if info, err := x.top.Stat("."); err == nil && fetched && !d.modified.IsZero() {
		x.makeWritable(d, info)
	}
	return nil
}

// makeWritable opens a directory that an earlier fetch has left read-only, until finish.
func (x *transfer) makeWritable(d *directory, info fs.FileInfo) {
	if info.Mode()&0o700 != 0o700 && d.mode&0o200 == 0 && x.top.Chmod(d.name, info.Mode()|0o700) == nil {
		d.restore = new(info.Mode())
	}
}

// makeDir reports whether a directory exists or could be made, with no link on the way to it.
func (x *transfer) makeDir(name string) bool {
	d := x.dirs[name]
	if d == nil {
		d = &directory{name: name, mode: 0o777}
		x.dirs[name] = d
	}
	if d.ready || d.failed || !x.makeDir(path.Dir(name)) {
		return d.ready
	}
	err := x.mkdir(name, d.mode.Perm()|0o700)
	if d.created = err == nil; err != nil {
		switch info, absent := x.top.Lstat(name); {
		case absent != nil:
			err = unwritable(x.shown(name), err)
		case info.IsDir():
			var parent fs.FileInfo
			if parent, err = x.top.Lstat(path.Dir(name)); err != nil {
				err = unwritable(x.shown(name), err)
				break
			}
			d.resolved = later(x.dirs[path.Dir(name)].resolved, x.namedAt(parent, info, false))
			x.makeWritable(d, info)
		case info.Mode().Type() == fs.ModeSymlink:
			err = core.Faultf(core.CodeBadInput, "%s is a link, which hb follows only if you name it", x.shown(name)).
				WithHint("--fetch %s", shellwords.Quote(path.Join(x.target.Path, name)))
		default:
			err = core.Faultf(core.CodeBadInput, "%s exists, but is not a directory", x.shown(name))
		}
	}
	if d.ready, d.failed = err == nil, err != nil; d.failed {
		x.fail(err)
		return false
	}
	x.opened = append(x.opened, d)
	return true
}

func (x *transfer) shown(name string) string { return filepath.Join(x.topPath, name) }

// finish syncs the directories, and gives the new ones their modes and times.
func (x *transfer) finish() {
	for _, d := range slices.Backward(x.opened) {
		if err := x.finishDir(d); err != nil {
			x.fail(unwritable(x.shown(d.name), err))
		}
	}
	if x.top != nil {
		_ = x.top.Close() // it is synced
	}
}

func (x *transfer) finishDir(d *directory) (err error) {
	dir, err := x.top.OpenRoot(d.name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	if err := replace.SyncDir(dir); err != nil {
		return err
	}
	if d.restore != nil {
		return dir.Chmod(".", *d.restore)
	}
	if !d.created || d.modified.IsZero() {
		return nil
	}
	info, err := dir.Stat(".")
	if err != nil {
		return err
	}
	_ = dir.Chtimes(".", d.modified, d.modified) // some file systems keep no such time
	if mode := info.Mode()&^0o700 | d.mode&(0o700|fs.ModeSticky); mode != info.Mode() {
		return dir.Chmod(".", mode)
	}
	return nil
}

func unwritable(path string, err error) *core.Fault {
	return core.Faultf(core.CodeIO, "cannot write %s: %v", path, cause(err))
}

// cause strips the paths from an error.
func cause(err error) error {
	if e, is := errors.AsType[*fs.PathError](err); is {
		return e.Err
	}
	if e, is := errors.AsType[*os.LinkError](err); is {
		return e.Err
	}
	return err
}
