package history

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"hb/core/wire"
)

// A member that gets a snapshot instead of log entries misses the records that those entries
// moved. It imports them from another member's export, and so does a restored cluster from its
// snapshot file. An export is frames:
//
//	kind (1 byte), length of the key (1), length of the value (4), key, value, CRC-32 of both (4)
//
// Each task's parts come before its head. The last frame is a Summary in JSON.
const (
	partFrame, headFrame, lastFrame = 'p', 'h', 's'

	frameHeader = 6
	// maxValue is more than any part takes: partRecords elements with all their attempts.
	maxValue = 64 << 20
)

// A span is a range of log indexes that excludes its first number and includes its second.
type span [2]uint64

// spans are sorted, and do not touch. They are replaced, never changed.
type spans []span

func (ss spans) contains(s span) bool {
	return s[0] >= s[1] || slices.ContainsFunc(ss, func(have span) bool { return have[0] <= s[0] && s[1] <= have[1] })
}

func (ss spans) with(s span) (all spans) {
	if s[0] >= s[1] {
		return ss
	}
	for _, have := range ss {
		if have[1] < s[0] || s[1] < have[0] {
			all = append(all, have)
		} else {
			s = span{min(s[0], have[0]), max(s[1], have[1])}
		}
	}
	all = append(all, s)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a[0], b[0]) })
	return all
}

// gap returns the first span up to an index that is not among them.
func (ss spans) gap(upTo uint64) span {
	gap := span{0, upTo}
	if len(ss) > 0 && ss[0][0] == 0 {
		gap[0], ss = ss[0][1], ss[1:]
	}
	if len(ss) > 0 {
		gap[1] = min(upTo, ss[0][0])
	}
	return gap
}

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

// GiveUp notes that no member has the records of some indexes.
func (h *Tasks) GiveUp(after, upTo uint64) error {
	return h.change(func() error {
		s := &h.summary
		s.Have, s.Gone, s.LostUntil = s.Have.with(span{after, upTo}), max(s.Gone, h.millis), max(s.LostUntil, h.millis*1e6)
		return h.write(&Batch{})
	})
}

// Export writes the records that were archived at the log indexes in (after, upTo].
func (h *Tasks) Export(w io.Writer, after, upTo uint64) error {
	// This read finds a file that was truncated or deleted, so that the summary tells of the loss.
	if _, err := h.db.Get(derived, []byte(summaryKey)); err != nil {
		return err
	}
	repairs, out := h.db.repairs(), bufio.NewWriter(w)
	summary, err := h.Summary()
	if err != nil {
		return err
	}
	err = h.each(nil, func(r head) (bool, error) {
		if r.moved() <= after || r.moved() > upTo {
			return true, nil
		}
		var failed error
		if r.size() > int64(entryOverhead+len(r.value)-headSize) { // it has parts
			err := h.db.Scan(partsBucket, r.key, func(key, value []byte) bool {
				if !bytes.HasPrefix(key, r.key) {
					return false
				}
				failed = writeFrame(out, partFrame, key, value)
				return failed == nil
			})
			failed = cmp.Or(failed, err)
		}
		return true, cmp.Or(failed, writeFrame(out, headFrame, r.key, r.value))
	})
	if err != nil {
		return err
	}
	now, err := h.Summary()
	if err != nil || h.db.repairs() != repairs {
		return cmp.Or(err, errDamaged)
	}
	now.Have = nil
	for _, s := range summary.Have {
		now.Have = now.Have.with(span{max(s[0], after), min(s[1], upTo)})
	}
	last, err := json.Marshal(now)
	if err != nil {
		return err
	}
	return cmp.Or(writeFrame(out, lastFrame, nil, last), out.Flush())
}

func writeFrame(w io.Writer, kind byte, key, value []byte) error {
	header := binary.BigEndian.AppendUint32([]byte{kind, byte(len(key))}, uint32(len(value)))
	_, err := w.Write(binary.BigEndian.AppendUint32(slices.Concat(header, key, value), checksum(key, value)))
	return err
}

func readFrame(r io.Reader) (kind byte, e entry, err error) {
	var header [frameHeader]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, e, fmt.Errorf("the records end early: %w", err)
	}
	keyLength, length := int64(header[1]), int64(binary.BigEndian.Uint32(header[2:]))
	if length > maxValue {
		return 0, e, fmt.Errorf("%w: a record of %d bytes", wire.ErrMalformed, length)
	}
	var b bytes.Buffer // grows only with what has come
	if _, err := io.CopyN(&b, r, keyLength+length+crc32.Size); err != nil {
		return 0, e, fmt.Errorf("the records end early: %w", err)
	}
	e, err = checked(b.Bytes()[:keyLength], b.Bytes()[keyLength:])
	return header[0], e, err
}

// Contents describes an export.
type Contents struct {
	Records int64 // elements included
	// Fetching says that its member had not yet got some records from the others.
	Fetching bool
	// LostUntil is as in Summary.
	LostUntil int64
}

// Inspect checks an export that should have all records archived up to a log index.
func Inspect(export io.Reader, upTo uint64) (c Contents, err error) {
	for {
		kind, e, err := readFrame(export)
		switch {
		case err != nil:
			return c, err
		case kind == lastFrame:
			if n, _ := io.CopyN(io.Discard, export, 1); n > 0 { // its error is the end
				return c, fmt.Errorf("%w: bytes follow the last record", wire.ErrMalformed)
			}
			var s Summary
			err := json.Unmarshal(e.value, &s)
			c.Fetching, c.LostUntil = !s.Have.contains(span{0, upTo}), s.LostUntil
			return c, err
		case kind == headFrame && len(e.value) >= headSize:
			t, err := head{e.key, e.value}.task()
			if err != nil {
				return c, err
			}
			c.Records += 1 + int64(t.Elements)
		}
	}
}

// Import stores the records of an export. After an error, what it has stored stays.
func (h *Tasks) Import(r io.Reader) error {
	for in := bufio.NewReader(r); ; {
		kind, e, err := readFrame(in)
		switch {
		case err != nil:
			return err
		case kind == lastFrame:
			return h.importSummary(e.value)
		case kind == partFrame && len(e.key) > keySize:
			h.putPart(e.key, e.value)
		case kind == headFrame && len(e.value) >= headSize:
			err = h.change(func() error { return h.insert(head{e.key, e.value}) })
		default:
			return fmt.Errorf("%w: a frame of kind %d", wire.ErrMalformed, kind)
		}
		if err != nil && !errors.Is(err, errPartMissing) { // it expired while it was exported
			return err
		}
		if h.db.failing.Load() && h.db.Pending() >= flushAt {
			return errors.New("the disk takes no more")
		}
	}
}

func (h *Tasks) importSummary(value []byte) error {
	var theirs Summary
	if err := json.Unmarshal(value, &theirs); err != nil {
		return err
	}
	return h.change(func() error {
		s := &h.summary
		for _, have := range theirs.Have {
			s.Have = s.Have.with(have)
		}
		s.Gone, s.LostUntil = max(s.Gone, theirs.Gone), max(s.LostUntil, theirs.LostUntil)
		if theirs.Dropped > s.Dropped { // what they dropped is missing here, too
			s.Dropped, s.DroppedJob, s.DroppedAt = theirs.Dropped, theirs.DroppedJob, theirs.DroppedAt
		}
		return h.write(&Batch{})
	})
}
