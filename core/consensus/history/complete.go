package history

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
)

// Missing returns the first range of indexes in (after, upTo] whose records are not stored.
func (h *Tasks) Missing() (after, upTo uint64, err error) {
	var gap span
	err = h.change(func() error {
		gap = h.summary.Have.gap(h.want)
		return nil
	})
	return min(gap[0], gap[1]), gap[1], err
}

// Fetching reports whether records are missing that another member may have.
func (h *Tasks) Fetching() bool {
	after, upTo, err := h.Missing()
	return err != nil || after < upTo
}

// Lacks describes the records that have not expired and will not come, or returns "".
func (h *Tasks) Lacks() string {
	switch s := h.Status(); {
	case s.LostUntil != 0 && h.expired.Load() < s.LostUntil+int64(ledger.DefaultKeep):
		return "some records of tasks from before " + core.Stamp(s.LostUntil) + " are lost"
	case len(s.Thinned) > 0:
		return "some records of tasks were deleted early for lack of room; other members may have them"
	}
	return ""
}

// GiveUp notes that no member has the records of some indexes.
func (h *Tasks) GiveUp(after, upTo uint64) error {
	return h.change(func() error {
		lost := spans{}.with(span{after, upTo})
		h.summary.accept(Summary{Lost: lost, LostUntil: h.millis * 1e6, Gone: h.millis})
		return h.write(&Batch{})
	})
}

// Accept stops asking for the records that the exports given to Merge had only in part.
func (h *Tasks) Accept() error {
	return h.change(func() error {
		for _, theirs := range h.partial {
			h.summary.accept(theirs)
		}
		h.partial = nil
		return h.write(&Batch{})
	})
}

// accept takes over what another history lacks, for the indexes that s does not have.
func (s *Summary) accept(theirs Summary) {
	lost, thinned := theirs.Lost.minus(s.Have), theirs.Thinned.minus(s.Have)
	if len(lost) > 0 {
		s.Lost, s.LostUntil, s.Gone = s.Lost.plus(lost), max(1, s.LostUntil, theirs.LostUntil), max(s.Gone, theirs.Gone)
	}
	if len(thinned) > 0 {
		s.Thinned, s.ThinnedUntil = s.Thinned.plus(thinned), max(s.ThinnedUntil, theirs.ThinnedUntil)
		if theirs.Dropped > s.Dropped {
			s.Dropped, s.DroppedJob, s.DroppedAt = theirs.Dropped, theirs.DroppedJob, theirs.DroppedAt
		}
	}
	s.Have = s.Have.plus(lost).plus(thinned)
}

// complete notes that all records of some indexes were stored.
func (s *Summary) complete(whole spans) {
	if s.Have, s.Lost = s.Have.plus(whole), s.Lost.minus(whole); len(s.Lost) == 0 {
		s.LostUntil = 0
	}
}

// upgrade completes a summary of hb 0.3, which does not say at which indexes it lacks records.
func (s *Summary) upgrade() {
	if s.LostUntil != 0 && len(s.Lost) == 0 {
		s.Lost = s.Have
	}
	if s.Dropped > 0 && s.ThinnedUntil == 0 {
		s.Thinned, s.ThinnedUntil = s.Have, s.DroppedAt+int64(ledger.DefaultKeep)
	}
}

// abandon removes the records that left the log at indexes which a restore has undone.
// The pairs are those of ledger.Moved.
func (h *Tasks) abandon(pairs []uint64) error {
	var all spans
	for pair := range slices.Chunk(pairs, 2) {
		all = all.with(span(pair))
	}
	if len(all) == 0 || slices.Equal(all, h.summary.Abandoned) {
		return nil
	}
	undone, before := all.minus(h.summary.Abandoned), h.summary.Records
	err := h.each(nil, func(r head) (bool, error) {
		if !undone.has(r.moved()) {
			return true, nil
		}
		return true, h.remove(r)
	})
	if err != nil {
		return err
	}
	s := &h.summary
	if s.Records < before && h.db.file != nil {
		h.db.file.warn(fmt.Sprintf("the cluster was restored from a snapshot: this node has deleted %d records of tasks that it had stored after that snapshot was saved", before-s.Records))
	}
	if undone.has(s.LastDelete) { // the restore has brought a task back
		s.Have, s.Lost, s.LostUntil = nil, nil, 0
	}
	// A later snapshot may have been restored after an earlier one.
	s.Have, s.Abandoned = s.Have.minus(s.Abandoned.minus(all)), all
	return h.write(&Batch{})
}
