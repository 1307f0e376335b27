package blobs

import (
	"errors"
	"io"
	"os"
	"slices"

	"hb/core/delta"
)

// offerRatio is the number of upload bytes per offered chunk. It keeps an offer much smaller
// than the data it may save.
const offerRatio = 512

// Sent records that a user has sent a blob, and so knows its contents. Only such blobs are used for
// that user's deltas: any other would let the user test guesses at its contents, or copy them. The
// record lasts as long as the blob and this process.
func (s *Store) Sent(sender string, id ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if blob, known := s.large[id]; known && !slices.Contains(blob.senders, sender) {
		blob.senders = append(blob.senders, sender)
		s.large[id] = blob
	}
}

func (s *Store) sentBy(sender string, id ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.large[id].senders, sender)
}

// Offer returns the blobs of a user that an upload of that size may refer to, and their chunks.
// Sender must not be empty.
func (s *Store) Offer(sender string, size int64) (bases []ID, chunks []delta.Chunk) {
	bases = s.relatives(size, sender)
	b := s.openBases(bases)
	defer func() { _ = b.Close() }() // they were only read
	return bases, b.chunks[:min(int64(len(b.chunks)), size/offerRatio)]
}

// Patch returns the stream of that size which a user's delta describes. Bases are those of Offer.
func (s *Store) Patch(sender string, bases []ID, size int64, r io.Reader) (io.ReadCloser, error) {
	if len(bases) > maxRelatives || slices.ContainsFunc(bases, func(id ID) bool { return !s.sentBy(sender, id) }) {
		return nil, delta.Stale()
	}
	b := s.openBases(bases)
	return struct {
		io.Reader
		io.Closer
	}{delta.NewReader(r, size, b.read), b}, nil
}

// baseFiles are the open blobs that a delta refers to.
type baseFiles struct {
	files  []*os.File
	chunks []delta.Chunk // each once
	at     map[delta.Chunk]span
}

// openBases opens those of some blobs that can be read, and finds up to delta.MaxChunks chunks.
func (s *Store) openBases(ids []ID) *baseFiles {
	b := &baseFiles{at: map[delta.Chunk]span{}}
	for _, id := range ids {
		file, err := os.Open(s.Path(id))
		if err != nil {
			continue
		}
		b.files = append(b.files, file)
		chunks, _ := s.indexes.of(id, file) // without them its files are sent again
		offset := int64(0)
		for _, c := range chunks {
			if b.at[c].file == nil && len(b.chunks) < delta.MaxChunks {
				b.chunks, b.at[c] = append(b.chunks, c), span{file: file, offset: offset}
			}
			offset += int64(c.Length)
		}
	}
	return b
}

func (b *baseFiles) read(c delta.Chunk, buf []byte) bool {
	s, found := b.at[c]
	if !found {
		return false
	}
	_, err := s.file.ReadAt(buf, s.offset)
	return err == nil
}

// Close closes the files.
func (b *baseFiles) Close() (err error) {
	for _, file := range b.files {
		err = errors.Join(err, file.Close())
	}
	return err
}
