package blobs

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"

	"hb/core/wire"
)

// An archive holds the blobs of a backup, in front of its snapshot. It is wire.FilesHeader, then
// for each blob an entryHeader in big endian and the contents, then an entryHeader of zeros. An ID
// is the checksum of its entry. An archive without blobs has no bytes at all.
type entryHeader struct {
	ID   ID
	Size int64
}

// MaxBackedUp bounds the blobs of open tasks in one backup. Those of schedules do not count.
const MaxBackedUp = 256 << 20

// An ArchiveWriter writes an archive.
type ArchiveWriter struct {
	w       io.Writer
	store   *Store
	started bool
}

// NewArchiveWriter returns a writer for blobs of a store.
func NewArchiveWriter(w io.Writer, s *Store) *ArchiveWriter { return &ArchiveWriter{w: w, store: s} }

// Add writes a blob. After an error the archive is unusable.
func (a *ArchiveWriter) Add(id ID) error {
	r, err := a.store.Read(id)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	if !a.started {
		a.started = true
		_, err = a.w.Write(wire.FilesHeader())
	}
	if err == nil {
		err = binary.Write(a.w, binary.BigEndian, entryHeader{id, r.sums.size})
	}
	if err == nil {
		_, err = io.Copy(a.w, r)
	}
	return err
}

// Close ends the archive.
func (a *ArchiveWriter) Close() error {
	if !a.started {
		return nil
	}
	return binary.Write(a.w, binary.BigEndian, entryHeader{})
}

// ReadArchive reads and checks the archive at the start of r, and returns the sizes of its blobs.
// It puts them into the store, unless that is nil. Damage is a wire.ErrMalformed.
func ReadArchive(r *bufio.Reader, s *Store) (map[ID]int64, error) {
	header, sizes, put := wire.FilesHeader(), map[ID]int64{}, sum
	if start, _ := r.Peek(len(header)); !bytes.Equal(start, header) { // the next read repeats an error
		return sizes, nil
	}
	_, _ = r.Discard(len(header)) // they are buffered
	if s != nil {
		put = s.Put
	}
	for {
		var e entryHeader
		switch err := binary.Read(r, binary.BigEndian, &e); {
		case err == io.EOF || err == io.ErrUnexpectedEOF || e.Size < 0 || e.Size > MaxSize:
			return nil, fmt.Errorf("%w: its files are truncated or damaged", wire.ErrMalformed)
		case err != nil || e == entryHeader{}:
			return sizes, err
		}
		id, size, err := put(io.LimitReader(r, e.Size), e.Size)
		if err != nil {
			return nil, err
		}
		if e != (entryHeader{id, size}) {
			return nil, fmt.Errorf("%w: the files %v are truncated or damaged", wire.ErrMalformed, e.ID)
		}
		sizes[id] = size
	}
}

// sum returns what Store.Put would, and stores nothing.
func sum(r io.Reader, _ int64) (ID, int64, error) {
	for all := (sums{}); ; {
		h := sha256.New()
		n, err := io.Copy(h, io.LimitReader(r, PieceSize))
		if err != nil || n == 0 {
			return all.id(), all.size, err
		}
		all.pieces, all.size = h.Sum(all.pieces), all.size+n
	}
}
