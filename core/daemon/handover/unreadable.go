package handover

import (
	"errors"
	"io/fs"

	"hb/core"
	"hb/core/tasks/runnerd"
)

// This file has the results that a worker may not read. It can neither hand them over nor give them
// to a fetch, so it gains nothing by staying up for them. They count as Stranded.

// nobody is in the mark of such results in the place of the worker's ID.
const nobody core.NodeID = 0

// noteUnreadable records that the archive lacks a file. It keeps an error that may pass in
// preference to a lack of permission.
func (l *packList) noteUnreadable(err error) {
	if l.unreadable == nil || errors.Is(l.unreadable, fs.ErrPermission) {
		l.unreadable = err
	}
}

// strand marks the results of an attempt as stranded if the outcome of its hand-over says that the
// members have all that this worker may read. It reports whether it has done so.
func (s *Service) strand(fence core.Fence, copies uint32, outcome error) bool {
	if !s.worker || copies == 0 || !errors.Is(outcome, fs.ErrPermission) {
		return false
	}
	return runnerd.MarkUncopied(s.dataDir, nobody, fence) == nil
}
