package delta

import (
	"bufio"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"io"

	"hb/core"
)

const (
	dataOp, copyOp = 'd', 'c'

	keySize, tagSize = 16, 16
	// flushEvery is how many bytes of the stream a sender may read before the receiver hears of them.
	flushEvery = 1 << 20
)

// tagger computes the GMACs of the chunks of one delta.
type tagger struct {
	gcm   cipher.AEAD
	nonce [12]byte
}

func newTagger(key []byte) (*tagger, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	return &tagger{gcm: gcm}, err
}

// append appends the tag of the chunk with that number to b.
func (t *tagger) append(b []byte, number uint64, chunk []byte) []byte {
	binary.BigEndian.PutUint64(t.nonce[4:], number)
	return t.gcm.Seal(b, t.nonce[:], nil, chunk)
}

// Encode writes the delta of a stream for a receiver that has some chunks.
func Encode(w io.Writer, stream io.Reader, has []Chunk) error {
	there := make(map[Chunk]bool, len(has))
	for _, c := range has {
		there[c] = true
	}
	key := make([]byte, keySize)
	_, _ = rand.Read(key) // it cannot fail
	tags, err := newTagger(key)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(w, 64<<10)
	_, _ = out.Write(key) // out keeps its first error for the next call
	var op []byte
	var number uint64
	unflushed := 0
	err = split(stream, func(c Chunk, b []byte) error {
		op = c.append(append(op[:0], dataOp))
		if there[c] {
			op[0] = copyOp
			op, b = tags.append(op, number, b), nil
		}
		_, _ = out.Write(op)
		_, err := out.Write(b)
		number++
		if unflushed += int(c.Length); unflushed >= flushEvery {
			unflushed, err = 0, out.Flush()
		}
		return err
	})
	if err != nil {
		return err
	}
	return out.Flush()
}

// Stale returns the fault of a delta that refers to bytes that the receiver does not have. The
// sender has to send the whole stream then.
func Stale() *core.Fault {
	return core.Faultf(core.CodeUnheard, "the delta refers to files that this node does not have").WithHint("send the files whole")
}

// Reader gives the stream that a delta describes.
type Reader struct {
	in     *bufio.Reader
	find   func(Chunk, []byte) bool
	tags   *tagger
	number uint64 // of the next chunk
	left   int64  // of the stream, after rest
	buf    []byte
	rest   []byte // of the current chunk
	err    error
}

// NewReader returns a Reader of a stream of that size. Find reads a chunk into a buffer of its
// length, and reports whether it could.
func NewReader(delta io.Reader, size int64, find func(Chunk, []byte) bool) *Reader {
	return &Reader{in: bufio.NewReader(delta), find: find, left: size, buf: make([]byte, MaxChunk)}
}

// Read returns io.EOF only after a complete, valid delta. It never returns io.ErrUnexpectedEOF.
func (r *Reader) Read(b []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
		r.rest, r.err = r.next()
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func malformed(why string) error {
	return core.Faultf(core.CodeUsage, "the delta is malformed: %s", why)
}

func (r *Reader) fill(b []byte) error {
	_, err := io.ReadFull(r.in, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return malformed("it ends early")
	}
	return err
}

// next returns the bytes of the next chunk.
func (r *Reader) next() (b []byte, err error) {
	if r.tags == nil {
		if err := r.fill(r.buf[:keySize]); err != nil {
			return nil, err
		}
		if r.tags, err = newTagger(r.buf[:keySize]); err != nil {
			return nil, err
		}
	}
	if r.left == 0 {
		_, err := r.in.Peek(1)
		return nil, cmp.Or(err, malformed("it is longer than announced"))
	}
	var op [1 + ChunkRecord]byte
	if err := r.fill(op[:]); err != nil {
		return nil, err
	}
	c, err := parseChunk(op[1:])
	if err != nil || int64(c.Length) > r.left || op[0] != dataOp && op[0] != copyOp {
		return nil, malformed("a chunk has an invalid kind or length")
	}
	b, number := r.buf[:c.Length], r.number
	r.left, r.number = r.left-int64(c.Length), number+1
	if op[0] == dataOp {
		return b, r.fill(b)
	}
	var tag [tagSize]byte
	if err := r.fill(tag[:]); err != nil {
		return nil, err
	}
	if !r.find(c, b) || subtle.ConstantTimeCompare(tag[:], r.tags.append(nil, number, b)) != 1 {
		return nil, Stale()
	}
	return b, nil
}
