package blobs

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"

	"github.com/cespare/xxhash/v2"
)

const (
	tarBlock = 512
	// ownChunk is the size from which a file in an archive gets chunks of its own.
	ownChunk = 8 << 10
	// groupFiles is how many smaller files share a chunk, on average.
	groupFiles = 16
	// maxChunks bounds the index of a blob, and all indexes in memory together: 16 bytes each.
	maxChunks = 1 << 19
	// maxIndexes is how many indexes stay in memory.
	maxIndexes = 32
	// chunkRecord is the length of an encoded chunk.
	chunkRecord = 12
)

// chunk names a part of a blob by its contents. The hash only finds candidates: what is put
// together from chunks is checked against the sums of the pieces.
type chunk struct {
	hash   uint64
	length uint32 // at most PieceSize
}

// chunker cuts a stream into chunks.
type chunker struct {
	in     *bufio.Reader
	chunks []chunk
	hash   xxhash.Digest
	length int
}

// take adds the next n bytes to the current chunk, which ends at PieceSize.
func (c *chunker) take(n int64) error {
	for n > 0 {
		b, err := c.in.Peek(int(min(n, int64(PieceSize-c.length), int64(c.in.Size()))))
		_, _ = c.hash.Write(b) // it cannot fail
		_, _ = c.in.Discard(len(b))
		if n, c.length = n-int64(len(b)), c.length+len(b); c.length == PieceSize {
			c.cut()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *chunker) cut() {
	if c.length > 0 {
		c.chunks = append(c.chunks, chunk{c.hash.Sum64(), uint32(c.length)})
	}
	c.hash.Reset()
	c.length = 0
}

// entry takes the next header of a tar archive, and its contents. After anything else it takes
// all the rest.
func (c *chunker) entry() error {
	header, err := c.in.Peek(tarBlock)
	if err == nil && len(bytes.Trim(header, "\x00")) == 0 { // between two archives
		return c.take(tarBlock)
	}
	var size uint64
	if err == nil {
		size, err = strconv.ParseUint(string(bytes.Trim(header[124:136], " \x00")), 8, 40)
	}
	if err != nil || string(header[257:262]) != "ustar" {
		c.cut()
		return c.take(MaxSize + 1)
	}
	own := size >= ownChunk
	last := own || header[156] != 'x' && xxhash.Sum64(header[:100])%groupFiles == 0 // by its name
	if err := c.take(tarBlock); err != nil {
		return err
	}
	if own {
		c.cut() // a new time or name changes only the header
	}
	if err = c.take(int64(size+tarBlock-1) &^ (tarBlock - 1)); last {
		c.cut()
	}
	return err
}

// chunksOf cuts a blob so that a file in it gives the same chunks wherever it lies.
func chunksOf(r io.Reader) ([]chunk, error) {
	c := chunker{in: bufio.NewReaderSize(r, 64<<10)}
	for c.cut(); len(c.chunks) <= maxChunks; {
		if err := c.entry(); err == io.EOF {
			c.cut()
			return c.chunks, nil
		} else if err != nil {
			return nil, err
		}
	}
	return nil, errIndex
}

var errIndex = errors.New("the index is too long or does not fit the file")

func encodeChunks(chunks []chunk) []byte {
	b := make([]byte, 0, len(chunks)*chunkRecord)
	for _, c := range chunks {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, c.hash), c.length)
	}
	return b
}

// decodeChunks reads the index of a blob of that size.
func decodeChunks(b []byte, size int64) ([]chunk, error) {
	if len(b)%chunkRecord != 0 {
		return nil, errIndex
	}
	chunks := make([]chunk, 0, len(b)/chunkRecord)
	for record := range slices.Chunk(b, chunkRecord) {
		c := chunk{binary.BigEndian.Uint64(record), binary.BigEndian.Uint32(record[8:])}
		if c.length == 0 || c.length > PieceSize {
			return nil, errIndex
		}
		chunks, size = append(chunks, c), size-int64(c.length)
	}
	if size != 0 {
		return nil, errIndex
	}
	return chunks, nil
}

// indexes holds the chunks of the blobs that were needed last.
type indexes struct {
	mu     sync.Mutex // also held while one is computed, so that it is computed once
	recent []index    // the newest first
}

type index struct {
	id     ID
	chunks []chunk
}

// of returns the chunks of the blob in a file.
func (x *indexes) of(id ID, file *os.File) ([]chunk, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	found := index{id: id}
	if at := slices.IndexFunc(x.recent, func(i index) bool { return i.id == id }); at >= 0 {
		found = x.recent[at]
		x.recent = slices.Delete(x.recent, at, at+1)
	} else {
		var err error
		if found.chunks, err = chunksOf(io.NewSectionReader(file, 0, MaxSize)); err != nil {
			return nil, err
		}
	}
	x.recent = slices.Insert(x.recent, 0, found)
	for n, held := 1, len(found.chunks); n < len(x.recent); n++ {
		if held += len(x.recent[n].chunks); held > maxChunks || n == maxIndexes {
			x.recent = slices.Delete(x.recent, n, len(x.recent))
		}
	}
	return found.chunks, nil
}
