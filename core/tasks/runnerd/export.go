package runnerd

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"hb/core"
)

// This file lets the daemon hand over what an attempt has left, once its process has ended.

// A SpoolFile is one file of an attempt's output. It holds whole records, unless a crash has cut off its end.
type SpoolFile struct {
	Path  string
	Start int64 // the offset in the spool of its first record
	At    int64 // how many bytes the attempt had printed before that
	// Shortened says that the file has lost its end, as in a power cut.
	Shortened bool
}

// SpoolFiles returns the files with the output of an attempt that has ended, in order. There are
// none if it has printed nothing. It fails if one of them is damaged.
func SpoolFiles(dataDir string, f core.Fence) ([]SpoolFile, error) {
	path := spoolPath(spoolsDir(dataDir), f)
	segments, err := segmentsOf(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var files []SpoolFile
	for _, s := range segments {
		end, err := endOf(path, s)
		if err != nil {
			return nil, err
		}
		if err := verify(s.path(path), end-s.start); err != nil {
			return nil, err
		}
		files = append(files, SpoolFile{s.path(path), s.start, s.at, isShortened(s.path(path), end-s.start)})
	}
	return files, nil
}

// WholeRecords returns the whole records with which a piece of a spool begins.
func WholeRecords(data []byte) ([]byte, error) {
	n, err := wholeRecords(data, len(data))
	return data[:n], err
}

// HasLeft reports whether the output or the directory of an attempt is in a data directory.
func HasLeft(dataDir string, f core.Fence) bool {
	for _, path := range []string{spoolPath(spoolsDir(dataDir), f), WorkDir(dataDir, f)} {
		if _, err := os.Lstat(path); err == nil {
			return true
		}
	}
	return false
}

// originalMark is behind the name of a spool in that of a file, which says that this machine must see
// to the copies of the attempt's results. Its first line is the ID of the worker, and the rest says
// what to pack. It is deleted with the results.
const originalMark = ".uncopied"

func markPath(dataDir string, f core.Fence) string {
	return spoolPath(spoolsDir(dataDir), f) + originalMark
}

// MarkOriginal records that a machine must see to the copies of an attempt's results. The plan may be empty.
func MarkOriginal(dataDir string, owner core.NodeID, f core.Fence, plan []byte) error {
	file, err := createFile(markPath(dataDir, f))
	if err != nil {
		return err
	}
	text := owner.String()
	if len(plan) > 0 {
		text += "\n" + string(plan)
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}

// UnmarkOriginal deletes the mark of an attempt, if it has one.
func UnmarkOriginal(dataDir string, f core.Fence) error { return os.RemoveAll(markPath(dataDir, f)) }

// ReadMark returns the owner and the plan in the mark of an attempt. Both are empty if it cannot be read.
func ReadMark(dataDir string, f core.Fence) (owner string, plan []byte) {
	data, _ := os.ReadFile(markPath(dataDir, f))
	id, plan, _ := bytes.Cut(data, []byte("\n"))
	return string(id), plan
}

// MarkedOriginals returns the attempts that have a mark.
func MarkedOriginals(dataDir string) (fences []core.Fence, err error) {
	err = EachEntry(spoolsDir(dataDir), func(info fs.FileInfo) {
		name, marked := strings.CutSuffix(info.Name(), originalMark)
		number, err := strconv.ParseUint(name, 10, 64)
		if marked && err == nil {
			fences = append(fences, core.Fence(number))
		}
	})
	return fences, err
}
