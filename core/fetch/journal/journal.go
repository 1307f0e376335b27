// Package journal remembers which files hb has written for the lines of a task whose results are
// not whole yet. When such a line runs again, package fetch removes these files.
//
// A task and its retries share one journal. It is kept in memory, and in a file in the user's cache
// directory, where a later hb fetch finds it. Each change appends a line to that file (format.go),
// which is deleted once the journal is empty. Nothing is synced, and errors are not reported: a
// file that the journal has forgotten merely stays where it is.
package journal

import (
	"bufio"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hb/core/linux/platform"
)

// maxAge is how long the file of a journal is kept after its last change.
const maxAge = 90 * 24 * time.Hour

// A Place is a name in a directory. It lacks the number of the device, which can change with each mount.
type Place struct {
	Dir  uint64 // the directory's inode
	Name string
}

// A Stamp is the state of an inode. Each change to a file gives it a new one.
type Stamp struct {
	Inode             uint64
	Size              int64
	Modified, Changed int64 // in Unix nanoseconds
}

// StampOf returns the inode number, size and times of the file that info describes.
func StampOf(info fs.FileInfo) Stamp {
	stat := platform.Stat(info)
	return Stamp{Inode: stat.Ino, Size: info.Size(), Modified: info.ModTime().UnixNano(), Changed: stat.Ctim.Nano()}
}

// An Entry describes a file, link or directory that hb has written.
type Entry struct {
	Place
	Stamp
	Line     string // the line for which it was written
	Run      string // the ID of the task or element that it comes from
	Source   string // its path in the directory of that run
	Partial  bool   // the run had not succeeded
	Replaced bool   // it has replaced a file that was not in the journal
	ReadOnly bool   // the run has left the directory around it without write permission
	// Temporary says that the place is that of the temporary file for Source. The entry has no stamp.
	Temporary bool
	// Pending says that the file was about to be renamed to its place, at the time Changed.
	Pending bool

	loaded bool // an earlier process has added it
}

// A Journal has at most one entry for each place. The zero value is an empty journal without a
// file. Its methods may be called concurrently.
type Journal struct {
	// Path names the journal's file, or is empty. It must not change after the first call of a method.
	Path string

	mu      sync.Mutex
	entries map[Place]Entry           // nil until the file has been read
	byLine  map[string]map[Place]bool // the keys of entries
	file    *os.File                  // nil until a change is appended
	broken  bool                      // a change could not be appended

	readOthers sync.Once
	others     map[Place][]*Journal // see Others
}

// PathFor returns the path of the journal for the task that was submitted at the given time. It returns ""
// if the time is zero, or if the user has no cache directory. It also returns "" if that directory belongs
// to another user, as it may under sudo.
func PathFor(submitted time.Time) string {
	cache, err := os.UserCacheDir()
	if err != nil || submitted.IsZero() {
		return ""
	}
	dir := filepath.Join(cache, "hb", "fetched")
	if !isOwn(dir) {
		return ""
	}
	return filepath.Join(dir, strconv.FormatInt(submitted.UnixNano(), 10))
}

// isOwn reports whether dir, or else its nearest parent that exists, belongs to this process's user.
func isOwn(dir string) bool {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return isOwn(filepath.Dir(dir))
	}
	return err == nil && int(platform.Stat(info).Uid) == os.Geteuid()
}

// Get returns the entry for a place, if there is one.
func (j *Journal) Get(p Place) (Entry, bool) {
	j.lock()
	defer j.mu.Unlock()
	e, ok := j.entries[p]
	return e, ok
}

// Others returns the journals of the user's other tasks that had an entry for a place at the first call.
// A caller that changes one must close it.
func (j *Journal) Others(p Place) []*Journal {
	j.readOthers.Do(func() {
		if j.Path == "" {
			return
		}
		j.others = map[Place][]*Journal{}
		dir, own := filepath.Split(j.Path)
		files, _ := os.ReadDir(dir) // it may not exist
		for _, file := range files {
			if file.Name() == own {
				continue
			}
			other := &Journal{Path: filepath.Join(dir, file.Name())}
			other.lock()
			for listed := range other.entries {
				j.others[listed] = append(j.others[listed], other)
			}
			other.mu.Unlock()
		}
	})
	return j.others[p]
}

// OfLine returns the entries of a line. What a directory contains comes before the directory.
func (j *Journal) OfLine(line string) []Entry {
	j.lock()
	defer j.mu.Unlock()
	var entries []Entry
	for p := range j.byLine[line] {
		entries = append(entries, j.entries[p])
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(b.Source, a.Source) })
	return entries
}

// Add records an entry, which replaces any other for its place.
func (j *Journal) Add(e Entry) {
	j.lock()
	defer j.mu.Unlock()
	e.loaded = false
	j.put(e)
	j.append(appendEntry(nil, e))
}

// Forget removes the entry for a place, if there is one.
func (j *Journal) Forget(p Place) {
	j.lock()
	defer j.mu.Unlock()
	if j.remove(p) {
		j.append(appendRemoval(nil, p))
	}
}

// ForgetRun removes the entries that this process has added for one run of a line. Those of
// earlier processes stay, because they may belong to a fetch of other paths, or to another place.
func (j *Journal) ForgetRun(line, run string) {
	j.lock()
	defer j.mu.Unlock()
	var changes []byte
	for p := range j.byLine[line] { // their order does not matter
		if e := j.entries[p]; e.Run == run && !e.loaded {
			j.remove(p)
			changes = appendRemoval(changes, p)
		}
	}
	if len(changes) > 0 {
		j.append(changes)
	}
}

// Close closes the journal's file, and deletes it if the journal is empty. A later change opens it again.
func (j *Journal) Close() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file == nil {
		return
	}
	if j.file.Close() != nil || len(j.entries) == 0 {
		_ = os.Remove(j.Path) // or else it expires
	}
	j.file = nil
}

// lock locks j.mu, and reads the journal's file at the first call.
func (j *Journal) lock() {
	j.mu.Lock()
	if j.entries != nil {
		return
	}
	j.entries = map[Place]Entry{}
	j.byLine = map[string]map[Place]bool{}
	file, err := os.Open(j.Path)
	if err != nil {
		return
	}
	defer func() { _ = file.Close() }() // it was only read
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		if e, ok := parseEntry(lines.Text()); ok {
			e.loaded = true
			j.put(e)
		} else if p, ok := parseRemoval(lines.Text()); ok {
			j.remove(p)
		}
	}
	if lines.Err() != nil { // the rest may have removed any entry
		clear(j.entries)
		clear(j.byLine)
	}
}

func (j *Journal) put(e Entry) {
	j.remove(e.Place)
	j.entries[e.Place] = e
	if j.byLine[e.Line] == nil {
		j.byLine[e.Line] = map[Place]bool{}
	}
	j.byLine[e.Line][e.Place] = true
}

// remove deletes an entry from memory, and reports whether there was one.
func (j *Journal) remove(p Place) bool {
	e, ok := j.entries[p]
	if !ok {
		return false
	}
	delete(j.entries, p)
	delete(j.byLine[e.Line], p)
	if len(j.byLine[e.Line]) == 0 {
		delete(j.byLine, e.Line)
	}
	return true
}

// append writes changes to the journal's file. If that fails, it deletes the file, because a later
// process must not find an entry whose removal is missing.
func (j *Journal) append(changes []byte) {
	if j.Path == "" || j.broken {
		return
	}
	var err error
	if j.file == nil {
		j.file, err = create(j.Path)
	}
	if err == nil {
		_, err = j.file.Write(changes)
	}
	if err != nil {
		j.broken = true
		_ = os.Remove(j.Path) // it may not exist
	}
}

// create opens the file of a journal for appending, and deletes the expired journals beside it.
func create(path string) (*os.File, error) {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	others, _ := os.ReadDir(dir) // the next process tries again
	for _, other := range others {
		info, err := other.Info()
		if err == nil && time.Since(info.ModTime()) > maxAge {
			_ = os.Remove(filepath.Join(dir, other.Name())) // likewise
		}
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
}
