package runnerd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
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
		files = append(files, SpoolFile{s.path(path), s.start, s.at})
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

// uncopiedMark is behind the name of a spool in that of a file, which says that the members lack the
// results of the attempt. It holds the ID of the worker, and is deleted with the results.
const uncopiedMark = ".uncopied"

// MarkUncopied records that a worker has not handed over the results of an attempt.
func MarkUncopied(dataDir string, worker core.NodeID, f core.Fence) error {
	file, err := createFile(spoolPath(spoolsDir(dataDir), f) + uncopiedMark)
	if err != nil {
		return err
	}
	_, err = file.WriteString(worker.String())
	return errors.Join(err, file.Close())
}

// Uncopied returns the attempts that MarkUncopied has recorded for a worker, and those of the
// identities that its machine had before.
func Uncopied(dataDir string, worker core.NodeID) (own, former []core.Fence, err error) {
	err = EachEntry(spoolsDir(dataDir), func(info fs.FileInfo) {
		name, marked := strings.CutSuffix(info.Name(), uncopiedMark)
		number, err := strconv.ParseUint(name, 10, 64)
		if !marked || err != nil {
			return
		}
		id, _ := os.ReadFile(filepath.Join(spoolsDir(dataDir), info.Name())) // in doubt it is the worker's own
		if len(id) > 0 && string(id) != worker.String() {
			former = append(former, core.Fence(number))
		} else {
			own = append(own, core.Fence(number))
		}
	})
	return own, former, err
}
