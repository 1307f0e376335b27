package spares

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sort"

	"golang.org/x/sys/unix"

	"hb/core/bundle"
)

// maxFiles is how many files of an attempt are remembered. The others are neither linked nor reused.
const maxFiles = 1 << 18

// A Loan has the regular files that were sent to one attempt. It implements bundle.Spares.
type Loan struct {
	attempt Attempt
	pool    *Pool
	files   []*file
	byName  map[string]*file     // until Finish
	spares  map[string]*fileCopy // those in the Pool's directory that belong to this Loan, by name
	outline []bundle.Entry       // the first entries of the bundle; other Loans may read the same array
	taken   *fileCopy            // from Take until Placed

	admitted chan struct{} // closed when it may be unpacked
	finished chan struct{} // closed by Finish
	done     chan struct{} // closed when it is released

	// Pool.mu guards these.
	group    *group // nil unless it has shared files
	isOut    bool   // it was admitted
	isEnding bool
}

// A file is a regular file as it was unpacked.
type file struct {
	name           string
	links          []string // its other names
	size, modified int64
	copy           *fileCopy // nil unless it may become a spare
}

// SpareBytes returns how many bytes of the bundle the Loan has spares for.
func (l *Loan) SpareBytes() (bytes int64) {
	for _, c := range l.spares { // in any order
		bytes += c.packed
	}
	return bytes
}

func (l *Loan) isShared(e *bundle.Entry) bool { return e.End <= l.attempt.Shared }

// Outline implements bundle.Spares.
func (l *Loan) Outline() []bundle.Entry {
	n := sort.Search(len(l.outline), func(i int) bool { return !l.isShared(&l.outline[i]) })
	return l.outline[:n]
}

// Read implements bundle.Spares.
func (l *Loan) Read(e bundle.Entry) {
	isNew := len(l.outline) == 0 || e.End > l.outline[len(l.outline)-1].End
	if isNew && l.isShared(&e) && len(l.outline) < maxFiles {
		l.outline = append(l.outline, e)
	}
}

// Take implements bundle.Spares.
func (l *Loan) Take(e *bundle.Entry, dir *os.File) bool {
	c := l.spares[e.Name]
	if c == nil || !l.isShared(e) {
		return false
	}
	delete(l.spares, e.Name)
	if !c.isIntactSpare() || unix.Renameat(unix.AT_FDCWD, c.path, int(dir.Fd()), path.Base(e.Name)) != nil {
		_ = os.Remove(c.path) // Clear may have been first
		return false
	}
	l.taken = c
	return true
}

// Placed implements bundle.Spares.
func (l *Loan) Placed(e *bundle.Entry, info fs.FileInfo) {
	c := l.taken
	l.taken = nil
	if e.SameAs != "" {
		if first := l.byName[e.SameAs]; first != nil {
			first.addLink(e.Name, info)
		}
		return
	}
	if !info.Mode().IsRegular() || len(l.files) == maxFiles {
		return
	}
	if c == nil && l.isShared(e) {
		c = &fileCopy{packed: e.Size()}
	}
	if c != nil {
		c.stamp = stampOf(info)
	}
	f := &file{name: e.Name, size: info.Size(), modified: info.ModTime().UnixNano(), copy: c}
	l.files = append(l.files, f)
	l.byName[f.name] = f
}

func (f *file) addLink(name string, info fs.FileInfo) {
	f.links = append(f.links, name)
	if f.copy != nil {
		f.copy.stamp = stampOf(info)
	}
}

// Finish says that the unpacking has ended, with or without success. No process of the attempt's
// user may have had access to the directory yet.
func (l *Loan) Finish() {
	for _, f := range l.files {
		if f.copy != nil && !f.copy.guard(&l.pool.watcher, filepath.Join(l.attempt.Dir, f.name)) {
			f.copy = nil
		}
	}
	l.byName = nil
	close(l.finished)
}

// addSpare records that a file of the Loan now lies at a path in the Pool's directory, and nowhere else.
func (l *Loan) addSpare(f *file, open *os.File, at string) {
	info, err := open.Stat()
	if err != nil || stampOf(info).links != 1 || !holdsLease(open) {
		_ = os.Remove(at) // or else Clear deletes it
		return
	}
	c := f.copy
	f.copy = nil
	c.path = at
	c.stamp = stampOf(info)
	if l.spares == nil {
		l.spares = map[string]*fileCopy{}
	}
	l.spares[f.name] = c
}

// takeBack makes spares of the shared files of an attempt that has not run.
func (l *Loan) takeBack() {
	if l.group == nil || len(l.files) == 0 || l.pool.makeDir() != nil {
		return
	}
	own := directory{root: l.attempt.Dir}
	defer own.close()
	for _, f := range l.files {
		if f.copy != nil {
			l.takeBackFile(&own, f)
		}
	}
}

func (l *Loan) takeBackFile(own *directory, f *file) {
	open, err := own.open(f.name)
	if err != nil {
		return
	}
	defer func() { _ = open.Close() }() // it was only read
	if !f.copy.isUntouched(&l.pool.watcher, open) {
		return
	}
	at := l.pool.newPath()
	if own.linkOut(f.name, at) != nil {
		return
	}
	for _, name := range f.names() {
		_ = own.remove(name) // addSpare counts the links
	}
	l.addSpare(f, open, at)
}

// names returns all names of the file.
func (f *file) names() []string { return append([]string{f.name}, f.links...) }

// makeDir creates the Pool's directory, which only this process's user can enter.
func (p *Pool) makeDir() error { return os.MkdirAll(p.dir, 0o700) }
