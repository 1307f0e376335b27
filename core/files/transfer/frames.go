package transfer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// encoding is the name of the format in Accept-Encoding and Content-Encoding.
	encoding = "hb-zstd"
	// maxFrame is the most data in one frame, before and after compression. It is the block size of Zstandard.
	maxFrame = 128 << 10
	// headerSize is the length of a frame's header, and compressedFlag is its highest bit.
	headerSize     = 4
	compressedFlag = 1 << 31
	// minCompressed is the size below which data is not worth compressing, because it fits into one packet.
	minCompressed = 1 << 10
	// readStep is how much is read from the network at a time. A read of a chunked body returns only when its
	// buffer is full, so a larger one would hide a slow link's progress from the watchdogs.
	readStep = 8 << 10
	// maxCoders is how many frames a client or a server compresses at a time, and how many it decompresses.
	maxCoders = 8
)

var errMalformed = errors.New("malformed compressed data")

// A frameBuffer has room for a frame, and for the few bytes by which Zstandard enlarges data that does not compress.
type frameBuffer [maxFrame + 1<<10]byte

var frameBuffers = sync.Pool{New: func() any { return new(frameBuffer) }}

// A codec compresses and decompresses the frames of many bodies. No body holds on to a compressor while it waits
// for its peer, so their memory does not grow with the number of transfers.
type codec struct {
	encoder func() (*zstd.Encoder, error)
	decoder func() (*zstd.Decoder, error)
}

func newCodec() *codec {
	coders := min(runtime.GOMAXPROCS(0), maxCoders)
	return &codec{
		encoder: sync.OnceValues(func() (*zstd.Encoder, error) {
			return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(coders),
				zstd.WithWindowSize(maxFrame), zstd.WithLowerEncoderMem(true))
		}),
		decoder: sync.OnceValues(func() (*zstd.Decoder, error) {
			return zstd.NewReader(nil, zstd.WithDecoderConcurrency(coders), zstd.WithDecoderMaxMemory(maxFrame))
		}),
	}
}

// A frameWriter encodes what is written to it. It holds nothing back, so it needs no flush.
type frameWriter struct {
	to    io.Writer
	codec *codec
	link  *link
}

// Write implements io.Writer.
func (w *frameWriter) Write(p []byte) (written int, err error) {
	for data := range slices.Chunk(p, maxFrame) {
		if err := w.writeFrame(data); err != nil {
			return written, err
		}
		written += len(data)
	}
	return written, nil
}

func (w *frameWriter) writeFrame(data []byte) error {
	header := uint32(len(data))
	if len(data) >= minCompressed && w.link.shouldCompress(len(data)) {
		encoder, err := w.codec.encoder()
		if err != nil {
			return err
		}
		buf := frameBuffers.Get().(*frameBuffer)
		defer frameBuffers.Put(buf)
		if compressed := encoder.EncodeAll(data, buf[:0]); len(compressed) < len(data) {
			data = compressed
			header = compressedFlag | uint32(len(compressed))
		}
	}
	if _, err := w.to.Write(binary.BigEndian.AppendUint32(nil, header)); err != nil {
		return err
	}
	_, err := w.to.Write(data)
	return err
}

// A frameReader decodes a body. It decompresses one frame at a time, and only when its caller asks for more.
type frameReader struct {
	from  io.ReadCloser
	codec *codec
	// missing is how many bytes of the announced length have not been returned yet, or -1 if none was announced.
	missing int64

	plain   int          // the unread bytes of the current frame, if that is not compressed
	decoded []byte       // the unread bytes of the current frame, if that is compressed
	buf     *frameBuffer // holds decoded, and is nil while that is empty
	err     error
}

// Read implements io.Reader.
func (r *frameReader) Read(p []byte) (int, error) {
	if r.err != nil || len(p) == 0 {
		return 0, r.err
	}
	var n int
	n, r.err = r.read(p)
	return n, r.err
}

func (r *frameReader) read(p []byte) (n int, err error) {
	if r.plain == 0 && len(r.decoded) == 0 {
		if err := r.nextFrame(); err != nil {
			return 0, err
		}
	}
	if r.plain > 0 {
		n, err = r.fill(p[:min(len(p), r.plain)])
		r.plain -= n
	} else {
		n = r.copyDecoded(p)
	}
	if r.missing > 0 {
		r.missing -= int64(n)
	}
	if err == nil && r.missing == 0 {
		// A caller that knows the length reads no further. Only a body that has ended frees its connection.
		return n, r.nextFrame()
	}
	return n, err
}

// fill reads len(p) bytes of the current frame.
func (r *frameReader) fill(p []byte) (filled int, err error) {
	for step := range slices.Chunk(p, readStep) {
		n, err := io.ReadFull(r.from, step)
		filled += n
		if err == io.EOF {
			return filled, io.ErrUnexpectedEOF
		}
		if err != nil {
			return filled, err
		}
	}
	return filled, nil
}

func (r *frameReader) copyDecoded(p []byte) int {
	n := copy(p, r.decoded)
	r.decoded = r.decoded[n:]
	if len(r.decoded) == 0 {
		frameBuffers.Put(r.buf)
		r.buf = nil
		r.decoded = nil
	}
	return n
}

// nextFrame begins the next frame. It returns io.EOF if the body is complete.
func (r *frameReader) nextFrame() error {
	var raw [headerSize]byte
	_, err := io.ReadFull(r.from, raw[:])
	if err == io.EOF && r.missing > 0 {
		return io.ErrUnexpectedEOF
	}
	if err != nil {
		return err
	}
	header := binary.BigEndian.Uint32(raw[:])
	size := int(header &^ compressedFlag)
	if size == 0 || size > maxFrame {
		return fmt.Errorf("%w: a frame of %d bytes", errMalformed, size)
	}
	if header&compressedFlag == 0 {
		r.plain = size
	} else if err := r.decompress(size); err != nil {
		return err
	}
	if r.missing >= 0 && int64(r.plain+len(r.decoded)) > r.missing {
		return fmt.Errorf("%w: it is longer than announced", errMalformed)
	}
	return nil
}

// decompress reads the rest of a compressed frame of that size into r.decoded.
func (r *frameReader) decompress(size int) error {
	in := frameBuffers.Get().(*frameBuffer)
	defer frameBuffers.Put(in)
	if _, err := r.fill(in[:size]); err != nil {
		return err
	}
	decoder, err := r.codec.decoder()
	if err != nil {
		return err
	}
	r.buf = frameBuffers.Get().(*frameBuffer)
	r.decoded, err = decoder.DecodeAll(in[:size], r.buf[:0])
	if err != nil {
		return fmt.Errorf("%w: %v", errMalformed, err) // not %w, because an io.EOF in it must not look like the end
	}
	if len(r.decoded) == 0 {
		return fmt.Errorf("%w: an empty frame", errMalformed)
	}
	return nil
}

// Close implements io.Closer. It may be called during a Read.
func (r *frameReader) Close() error { return r.from.Close() }
