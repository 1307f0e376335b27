package spool

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hb/core"
)

// segment is one file of a spool: the place at which it begins, and how many
// bytes of output come before. Both are in its name.
type segment struct {
	start, at int64
	// beside says that it lies beside the first file, where hb 0.2 put it, and not in segmentsDir.
	beside bool
}

// segmentsDir is appended to a spool's name to form the name of its segment directory.
const segmentsDir = ".more"

func (s segment) path(spool string) string {
	switch {
	case s.start == 0:
		return spool
	case s.beside:
		return fmt.Sprintf("%s.%d-%d", spool, s.start, s.at)
	}
	return fmt.Sprintf("%s%s/%d-%d", spool, segmentsDir, s.start, s.at)
}

// pieceOf is what a reader gets of a spool.
type pieceOf struct {
	data []byte
	// skipped is how many bytes of the spool before the data are not kept, and
	// at, then, how many bytes of output come before the data.
	skipped, at int64
	// eof says that nothing follows.
	eof bool
}

// readSpool reads whole records of a spool from a record's start on: about max
// bytes, but at least one record. Size is how far the spool counts; negative
// means all of it.
func readSpool(path string, from, size int64, max int) (p pieceOf, err error) {
	for range 3 { // a segment may be dropped between the look and the reading
		if p, err = readOnce(path, from, size, max); !errors.Is(err, errDropped) {
			return p, err
		}
	}
	return p, err
}

var errDropped = errors.New("the member has deleted the output meanwhile")

func readOnce(path string, from, size int64, max int) (p pieceOf, err error) {
	files, err := segmentsOf(path)
	if err != nil {
		return p, err
	}
	at, next := 0, -1 // the file with the place, and the one after it
	for i, file := range files {
		if file.start <= from {
			at = i
		} else if next < 0 {
			next = i
		}
	}
	end, err := endOf(path, files[at])
	if err != nil {
		return p, err
	}
	if next >= 0 && from >= end { // the place is in the gap
		p.skipped, p.at = files[next].start-from, files[next].at
		from, at = files[next].start, next
		if end, err = endOf(path, files[at]); err != nil {
			return p, err
		}
	}
	last := at == len(files)-1
	if last && size >= 0 {
		end = min(end, size)
	}
	if from < 0 || from > end {
		return p, fmt.Errorf("the output ends at byte %d, before byte %d", end, from)
	}
	if from == files[at].start {
		if err := verify(files[at].path(path), end-from); err != nil {
			return pieceOf{}, err
		}
	}
	var torn bool
	if p.data, torn, err = readRecords(files[at].path(path), from-files[at].start, end-files[at].start, max); err != nil {
		return p, err
	}
	p.eof = last && (torn || from+int64(len(p.data)) == end)
	if p.eof && size < 0 && isShortened(files[at].path(path), end-files[at].start) {
		p.eof = false
		if len(p.data) == 0 {
			return p, errShortened
		}
	}
	return p, nil
}

// segmentsOf returns the files of a spool, sorted.
func segmentsOf(path string) ([]segment, error) {
	first, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	files, prefix, beside := []segment{{}}, "", false
	entries, err := os.ReadDir(path + segmentsDir)
	if errors.Is(err, fs.ErrNotExist) && first.Size() > firstPart-MaxRecord-headerSize {
		prefix, beside = filepath.Base(path)+".", true
		entries, err = os.ReadDir(filepath.Dir(path))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		s := segment{beside: beside}
		if name, is := strings.CutPrefix(e.Name(), prefix); is {
			if n, err := fmt.Sscanf(name, "%d-%d", &s.start, &s.at); n == 2 && err == nil {
				files = append(files, s)
			}
		}
	}
	slices.SortFunc(files, func(a, b segment) int { return cmp.Compare(a.start, b.start) })
	return files, nil
}

// endOf returns the place at which a file of a spool ends.
func endOf(path string, s segment) (int64, error) {
	info, err := os.Stat(s.path(path))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, errDropped
	}
	if err != nil {
		return 0, err
	}
	return s.start + info.Size(), nil
}

// readRecords reads whole records of one file. Torn says that what is left of
// it is no whole record: a crash did that.
func readRecords(path string, from, end int64, max int) (data []byte, torn bool, err error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, errDropped
	}
	if err != nil {
		return nil, false, err
	}
	defer file.Close()
	room := int64(MaxRecord + headerSize)
	if int64(max) > room {
		room = int64(max)
	}
	data = make([]byte, min(room, end-from))
	n, err := file.ReadAt(data, from)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, false, err
	}
	data = data[:n]
	whole, err := wholeRecords(data, max)
	if err != nil {
		return nil, false, err
	}
	if whole == 0 && int64(n) == room { // the first record is longer than MaxRecord
		return readRecords(path, from, end, headerSize+recordLength(data))
	}
	return data[:whole], whole == 0, nil
}

// recordLength returns the length of the output in the record that b begins with.
func recordLength(b []byte) int { return int(binary.BigEndian.Uint32(b) & 0xffffff) }

// wholeRecords returns how many bytes of whole records data begins with. That is at most max,
// unless the first record alone is longer.
func wholeRecords(data []byte, max int) (int, error) {
	n := 0
	for len(data)-n >= headerSize {
		stream, length := data[n], recordLength(data[n:])
		if stream != 1 && stream != 2 || length > maxOldRecord {
			return 0, errors.New("no record of output begins there")
		}
		end := n + headerSize + length
		if end > len(data) || n > 0 && end > max {
			break
		}
		n = end
	}
	return n, nil
}

// FailedMark is appended to a spool's name to form that of an empty file, which says that the
// attempt has failed.
const FailedMark = ".failed"

// Remove deletes the spool of an attempt.
func Remove(dataDir string, f core.Fence) error { return dropSpool(Path(dataDir, f)) }

// dropSpool deletes the spool with the given first file.
func dropSpool(path string) error {
	files, err := segmentsOf(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	paths := []string{path + FailedMark}
	for _, file := range slices.Backward(files) { // the first file last: with it the spool is found
		paths = append(paths, file.path(path))
	}
	for _, path := range append(paths, path+segmentsDir) {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	return nil
}
