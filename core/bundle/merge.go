package bundle

import (
	"fmt"
	"io"
	"os"
	"path"

	"hb/core"
)

// A Merger unpacks several bundles into one directory. It replaces nothing, and writes nothing outside. After an
// error some of the files are there, and the caller must remove them.
type Merger struct {
	u       unpacker
	sources map[string]string // the Graft.Source of each file and link that Add has made
	dirs    map[entryOf]bool  // the directories in the bundles of each source
	loose   []looseLink
}

// An entryOf is a path in the Merger's directory, together with a source.
type entryOf struct{ name, source string }

// A looseLink is a symbolic link whose target was not in its own bundle.
type looseLink struct {
	entryOf
	target string
}

// NewMerger returns a Merger for a directory. The caller must close it.
func (o Unpacker) NewMerger(into *os.Root) *Merger {
	return &Merger{u: unpacker{Unpacker: o, into: into, made: map[string]directory{".": {}}}, sources: map[string]string{}, dirs: map[entryOf]bool{}}
}

// Unpack unpacks a whole bundle. It may be called once, and only before Add.
func (m *Merger) Unpack(r io.Reader) error {
	offset, err := m.u.replay()
	if err != nil {
		return err
	}
	in := newStream(r)
	_ = in.skip(offset) // the stream remembers the error
	return walkStream(in, m.u.entry, nil)
}

// A Graft describes one bundle for Merger.Add: which part of a task's directory it holds, and where to unpack it.
type Graft struct {
	// Source names the directory. A file that two bundles of one source have is taken once.
	Source string
	// Path and Filter are those with which the bundle was packed. Path is clean.
	Path   string
	Filter Filter
	// Folder is the directory in which Path arrives, or "".
	Folder string
	// Group is shared by the bundles of which only one need match its pattern, or else "". The Merger ignores it.
	Group string
}

// A Collision is the error for a path that two sources have.
type Collision struct {
	Path string
	// First is empty unless Add has made a file or a link there.
	First, Second string
}

// Error implements error.
func (c *Collision) Error() string { return fmt.Sprintf("two sources have the path %s", c.Path) }

// Add unpacks a bundle at the place that g names, and returns the number of entries that pass g.Filter. It returns
// an error for an entry outside g.Path. It calls reserve instead of Unpacker.Reserve, and does not report the files to
// Unpacker.Sent or Unpacker.Spares.
func (m *Merger) Add(r io.Reader, g Graft, reserve func(bytes int64) error) (entries int, err error) {
	m.u.Unpacker = Unpacker{Owner: m.u.Owner, Reserve: reserve}
	err = Walk(r, func(e *Entry) error {
		if e.Skipped != "" || e.Warning != "" {
			return core.Faultf(core.CodeBadInput, "%s", e.Skipped+e.Warning)
		}
		name, err := g.pathOf(e.Name)
		if err != nil {
			return err
		}
		if takes, _ := g.Filter.TakesEntry(g.Path, name, e.Mode.IsDir()); !takes {
			return nil
		}
		entries++
		e.Name = path.Join(g.Folder, name)
		target := path.Join(path.Dir(name), e.Link)
		if e.Link != "" && !(Part{Path: g.Path, Filter: g.Filter}).Covers(target, true) {
			m.loose = append(m.loose, looseLink{entryOf{e.Name, g.Source}, path.Join(g.Folder, target)})
		}
		if e.SameAs != "" {
			first, err := g.pathOf(e.SameAs)
			if err != nil {
				return err
			}
			e.SameAs = path.Join(g.Folder, first)
		}
		return m.add(e, g.Source)
	})
	return entries, err
}

// pathOf returns the path that an entry of the bundle has in the task's directory.
func (g Graft) pathOf(entry string) (string, error) {
	name := path.Join(path.Dir(g.Path), entry)
	if !isWithin(name, g.Path) {
		return "", core.Faultf(core.CodeBadInput, "the machine has sent %s instead of %s", name, g.Path)
	}
	return name, nil
}

func (m *Merger) add(e *Entry, source string) error {
	if m.sources[e.Name] == source {
		return nil
	}
	err := m.u.entry(e)
	if taken, ok := err.(nameTaken); ok {
		return &Collision{Path: taken.name, First: m.sources[taken.name], Second: source}
	}
	if e.Mode.IsDir() {
		m.dirs[entryOf{e.Name, source}] = true
	} else {
		m.sources[e.Name] = source
	}
	return err
}

// Dangling returns a symbolic link that Add has made, and whose target no bundle of the same source has brought.
// It returns "" if there is none.
func (m *Merger) Dangling() (name, source string) {
	for _, link := range m.loose {
		if m.sources[link.target] != link.source && !m.dirs[entryOf{link.target, link.source}] {
			return link.name, link.source
		}
	}
	return "", ""
}

// Finish gives the directories their modes and times. It is called after the last bundle.
func (m *Merger) Finish() error { return m.u.finish() }

// Close releases the handles of the Merger.
func (m *Merger) Close() { m.u.leave() }
