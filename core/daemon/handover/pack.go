package handover

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"hb/core"
	"hb/core/bundle"
	"hb/core/control"
	"hb/core/daemon/handover/archive"
	"hb/core/daemon/taskfiles"
	"hb/core/fetch"
	"hb/core/items"
	"hb/core/tasks/spool"
	"hb/core/tasks/synced"
	"hb/core/text/glob"
)

// A packList says what goes into the archive of an attempt.
type packList struct {
	fence   core.Fence
	spool   []spool.File
	targets []fetch.Target
	exclude []string
	// unreadable is why the archive lacks a file, or nil.
	unreadable error
	// contents is the checksum of the results, once a member has packed all of them.
	contents uint64
}

// noteUnreadable records that the archive lacks a file. It keeps an error that may pass in
// preference to a lack of permission.
func (l *packList) noteUnreadable(err error) {
	if l.unreadable == nil || errors.Is(l.unreadable, fs.ErrPermission) {
		l.unreadable = err
	}
}

// newPackList returns the list of a plan, without the output.
func newPackList(p *plan) *packList {
	list := &packList{fence: core.Fence(p.Fence)}
	item := items.Item{N: p.Element, Line: p.Line}
	if p.Separator != "" {
		item.Columns, _ = items.NewColumns(p.Separator, p.Names) // they were valid when the plan was made
	}
	for _, word := range p.Paths {
		list.targets = append(list.targets, targetsOf(word, fetch.Element{Item: item})...)
	}
	for _, pattern := range p.Exclude {
		list.exclude = append(list.exclude, glob.Normalize(pattern))
	}
	return list
}

// listResults returns the output of an attempt, and the paths that a fetch will ask for. It fails if
// the output or the files are damaged, or if less is left than was handed over.
func (s *Service) listResults(p *plan) (list *packList, err error) {
	list = newPackList(p)
	if len(p.Paths) > 0 && synced.IsDoubtful(s.dataDir, list.fence) {
		return list, taskfiles.ErrDamaged
	}
	list.spool, err = spool.Files(s.dataDir, list.fence)
	if err == nil && s.hasShrunk(list, p) {
		err = errors.New("a part of them is no longer on this machine's disk")
	}
	return list, err
}

// hasShrunk reports whether an original has lost a part, so that it must not pass for a copy. A worker
// hands over whatever it still has, because no better copy exists.
func (s *Service) hasShrunk(list *packList, p *plan) bool {
	if p.Length > 0 {
		return s.measure(list).length < p.Length
	}
	if p.Size > 0 {
		// Any of the holes may have counted as data when that size was measured.
		now := s.measure(list)
		return now.archive+now.holes < p.Size
	}
	return !s.worker && slices.ContainsFunc(list.spool, func(f spool.File) bool { return f.Shortened })
}

// targetsOf returns the target of one --fetch for an element. There is none if the element's line
// makes the path invalid; a fetch reports that itself.
func targetsOf(word string, e fetch.Element) []fetch.Target {
	rule, err := fetch.ParseRule(word)
	if err != nil {
		return nil
	}
	isDir := func(string) bool { return false } // it decides only where files go on the user's machine
	targets, _ := fetch.Plan{Rules: []fetch.Rule{rule}}.Targets(e, isDir)
	return targets
}

// A packer writes the archive of an attempt.
type packer struct {
	*packList
	files   *taskfiles.Manager
	archive *archive.Writer
	tally   *bundle.Tally      // nil on a worker that packs, because it stores no checksum
	present map[[2]string]bool // by path and pattern: whether a section that was written has anything

	measuring bool  // the contents are only counted
	skipped   int64 // their bytes
	output    int64 // those of them that are output
}

func (s *Service) newPacker(w io.Writer, list *packList) *packer {
	return &packer{packList: list, files: s.files, archive: archive.NewWriter(w, list.exclude), present: map[[2]string]bool{}}
}

// pack writes the archive with what a list names.
func (s *Service) pack(w io.Writer, list *packList) error {
	buffered := bufio.NewWriterSize(w, bundle.BufferSize)
	p := s.newPacker(buffered, list)
	if !s.worker {
		p.tally = bundle.NewTally()
	}
	if err := p.addAll(); err != nil {
		return err
	}
	if p.tally != nil {
		list.contents = p.tally.Sum64()
	}
	return buffered.Flush()
}

// A measurement has the sizes of an attempt's results, in bytes.
type measurement struct {
	archive int64 // what pack would write now
	holes   int64 // what that leaves out
	length  int64 // the output, and the files with their holes
}

// measure returns the sizes of what a list names, or zeros if pack would fail. It reads no contents.
func (s *Service) measure(list *packList) measurement {
	var index bytes.Buffer
	p := s.newPacker(&index, list)
	p.measuring = true
	p.tally = bundle.NewTally()
	if p.addAll() != nil {
		return measurement{}
	}
	return measurement{archive: p.skipped + int64(index.Len()), holes: p.tally.Holes, length: p.output + p.tally.Length}
}

func (p *packer) addAll() error {
	for _, file := range p.spool {
		if err := p.addOutput(file); err != nil {
			return err
		}
	}
	for _, t := range p.targets {
		if err := p.addTarget(t); err != nil {
			return err
		}
	}
	return p.archive.Close()
}

// skip counts the size of a section, and passes on the error of finding that size.
func (p *packer) skip(size int64, err error) error {
	p.archive.Skip(size)
	p.skipped += size
	return err
}

func (p *packer) addOutput(f spool.File) error {
	file, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	p.archive.BeginOutput(f.Start, f.At)
	if p.measuring {
		size, err := file.Seek(0, io.SeekEnd)
		p.output += size
		return p.skip(size, err)
	}
	var w io.Writer = p.archive
	if p.tally != nil {
		w = io.MultiWriter(w, p.tally)
	}
	_, err = io.Copy(w, file)
	return err
}

// addTarget adds a target, and its other readings as far as a fetch may try them.
func (p *packer) addTarget(t fetch.Target) error {
	for _, reading := range append([]fetch.Target{t}, t.Else...) {
		present, err := p.addFiles(reading.Path, glob.Normalize(reading.Pattern))
		if err != nil || present && reading.Pattern == "" {
			return err
		}
	}
	return nil
}

// addFiles adds the section of a path, unless the archive has it. It reports whether the path exists.
func (p *packer) addFiles(path, pattern string) (present bool, err error) {
	key := [2]string{path, pattern}
	if present, written := p.present[key]; written {
		return present, nil
	}
	p.archive.BeginFiles(path, pattern)
	query := control.FileQuery{Path: path, Filter: bundle.Filter{Pattern: pattern, Exclude: p.exclude}, Skip: true}
	if p.measuring {
		err = p.skip(p.files.ResultsSize(p.fence, query, p.tally))
	} else {
		err = p.files.WriteResults(p.archive, p.fence, query, p.tally, p.noteUnreadable)
	}
	p.present[key] = err == nil
	if errors.Is(err, taskfiles.ErrAbsent) || errors.Is(err, taskfiles.ErrGone) { // a task may remove its own directory
		return false, nil
	}
	return err == nil, err
}
