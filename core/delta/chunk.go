package delta

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"
)

const (
	// MinSize is the size from which an archive is worth comparing with others.
	MinSize = 512 << 10
	// MaxChunk is the greatest length of a chunk.
	MaxChunk = 256 << 10
	// LargeFile is the size from which a file in an archive gets chunks of its own.
	LargeFile = 8 << 10
	// MaxChunks bounds an index, which takes 16 bytes of memory for each.
	MaxChunks = 1 << 19
	// ChunkRecord is the length of an encoded Chunk.
	ChunkRecord = 12

	tarBlock = 512
	// groupFiles is how many smaller files share a chunk, on average.
	groupFiles = 16
)

// A Chunk identifies part of a stream by a hash of its contents. Hashes may collide, so data
// assembled from chunks must be verified.
type Chunk struct {
	Hash   uint64
	Length uint32 // from 1 to MaxChunk
}

// chunker cuts a stream into chunks.
type chunker struct {
	in    *bufio.Reader
	buf   []byte // the current chunk
	yield func(Chunk, []byte) error
}

// take adds the next n bytes to the current chunk, which ends at MaxChunk.
func (c *chunker) take(n int64) error {
	for n > 0 {
		room := c.buf[len(c.buf):MaxChunk]
		read, err := c.in.Read(room[:min(n, int64(len(room)))])
		c.buf, n = c.buf[:len(c.buf)+read], n-int64(read)
		if err == nil && len(c.buf) == MaxChunk {
			err = c.cut()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *chunker) cut() error {
	b := c.buf
	c.buf = b[:0]
	if len(b) == 0 {
		return nil
	}
	return c.yield(Chunk{xxhash.Sum64(b), uint32(len(b))}, b)
}

// entry takes the next header of a tar archive, and its contents. After anything else it takes
// all the rest.
func (c *chunker) entry() error {
	header, err := c.in.Peek(tarBlock)
	if err != nil && err != io.EOF {
		return err
	}
	if err == nil && len(bytes.Trim(header, "\x00")) == 0 { // between two archives
		return c.take(tarBlock)
	}
	var size uint64
	if err == nil {
		size, err = strconv.ParseUint(string(bytes.Trim(header[124:136], " \x00")), 8, 40)
	}
	if err != nil || string(header[257:262]) != "ustar" {
		if err := c.cut(); err != nil {
			return err
		}
		return c.take(math.MaxInt64)
	}
	own := size >= LargeFile
	last := own || header[156] != 'x' && xxhash.Sum64(header[:100])%groupFiles == 0 // by its name
	if err = c.take(tarBlock); err == nil && own {
		err = c.cut() // a new time or name changes only the header
	}
	if err == nil {
		err = c.take(int64(size+tarBlock-1) &^ (tarBlock - 1))
	}
	if err == nil && last {
		err = c.cut()
	}
	return err
}

// split calls yield with each chunk of a stream. The bytes are valid until it returns.
func split(r io.Reader, yield func(Chunk, []byte) error) error {
	c := chunker{in: bufio.NewReaderSize(r, 32<<10), buf: make([]byte, 0, MaxChunk), yield: yield}
	for {
		if err := c.entry(); err == io.EOF {
			return c.cut()
		} else if err != nil {
			return err
		}
	}
}

// Index returns the chunks of a stream, in order.
func Index(r io.Reader) (chunks []Chunk, err error) {
	err = split(r, func(c Chunk, _ []byte) error {
		if chunks = append(chunks, c); len(chunks) > MaxChunks {
			return errors.New("the index is too long")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return chunks, nil
}

func (c Chunk) append(b []byte) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, c.Hash), c.Length)
}

var errChunk = errors.New("a chunk is malformed")

func parseChunk(record []byte) (Chunk, error) {
	if len(record) != ChunkRecord {
		return Chunk{}, errChunk
	}
	c := Chunk{binary.BigEndian.Uint64(record), binary.BigEndian.Uint32(record[8:])}
	if c.Length == 0 || c.Length > MaxChunk {
		return Chunk{}, errChunk
	}
	return c, nil
}

// EncodeChunks returns the hash and length of each chunk, as a delta has them.
func EncodeChunks(chunks []Chunk) []byte {
	b := make([]byte, 0, len(chunks)*ChunkRecord)
	for _, c := range chunks {
		b = c.append(b)
	}
	return b
}

// DecodeChunks reads what EncodeChunks has written.
func DecodeChunks(b []byte) ([]Chunk, error) {
	chunks := make([]Chunk, 0, len(b)/ChunkRecord)
	for record := range slices.Chunk(b, ChunkRecord) {
		c, err := parseChunk(record)
		if err != nil {
			return nil, err
		}
		chunks = append(chunks, c)
	}
	return chunks, nil
}
