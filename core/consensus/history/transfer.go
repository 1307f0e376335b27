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
	// maxValue is more than any part takes: partRecords elements with all their attempts,
	// each of which may list 60 KiB of pieces and have 4 KiB of errors.
	maxValue = 512 << 20
)

// Export writes the records that were archived at the log indexes in (after, upTo].
func (h *Tasks) Export(w io.Writer, after, upTo uint64) error {
	if err := h.db.Verify(); err != nil { // so that the summary tells of any loss
		return err
	}
	repairs, out := h.db.Repairs(), bufio.NewWriter(w)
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
	if err != nil || h.db.Repairs().LostRecords != repairs.LostRecords {
		return cmp.Or(err, errDamaged)
	}
	asked := span{after, upTo}
	now.Have, now.Lost, now.Thinned = summary.Have.within(asked), summary.Lost.within(asked), now.Thinned.within(asked)
	if now.LostUntil = 0; len(now.Lost) > 0 {
		now.LostUntil = summary.LostUntil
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
	// Thinned says that its member had deleted some records early.
	Thinned bool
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
			c.Fetching, c.LostUntil, c.Thinned = !s.Have.contains(span{0, upTo}), s.LostUntil, len(s.Thinned) > 0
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

// Import stores the records of an export, and takes over what its member lacked for good. After an
// error, what it has stored stays.
func (h *Tasks) Import(r io.Reader) error {
	if _, err := h.Merge(r); err != nil {
		return err
	}
	return h.Accept()
}

// Merge is like Import, but the indexes at which the export lacks records stay missing until
// Accept. It reports whether there are any.
func (h *Tasks) Merge(r io.Reader) (partial bool, err error) {
	began, err := h.Summary()
	for in := bufio.NewReader(r); err == nil; {
		var kind byte
		var e entry
		switch kind, e, err = readFrame(in); {
		case err != nil:
		case kind == lastFrame:
			return h.mergeSummary(e.value, began.Repairs)
		case h.db.failing.Load() && h.db.Pending() >= flushAt:
			err = errors.New("the disk takes no more")
		case kind == partFrame && len(e.key) > keySize:
			h.putPart(e.key, e.value)
		case kind == headFrame && len(e.value) >= headSize:
			if err = h.change(func() error { return h.insert(head{e.key, e.value}) }); errors.Is(err, errPartMissing) {
				err = nil // it expired while it was exported
			}
		default:
			err = fmt.Errorf("%w: a frame of kind %d", wire.ErrMalformed, kind)
		}
	}
	return false, err
}

func (h *Tasks) mergeSummary(value []byte, began Repairs) (partial bool, err error) {
	var theirs Summary
	if err := json.Unmarshal(value, &theirs); err != nil {
		return false, err
	}
	theirs.upgrade()
	theirs.Thinned = theirs.Thinned.minus(theirs.Thinned.minus(theirs.Have)) // its member may still be fetching
	lacking := theirs.Lost.plus(theirs.Thinned)
	return len(lacking) > 0, h.change(func() error {
		s := &h.summary
		if s.Repairs.LostRecords != began.LostRecords { // some of what came is gone again
			return errDamaged
		}
		s.complete(theirs.Have.minus(lacking))
		if s.Gone = max(s.Gone, theirs.Gone); len(lacking) > 0 {
			h.partial = append(h.partial, theirs)
		}
		return h.write(&Batch{})
	})
}
