package client

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"os"

	"github.com/cespare/xxhash/v2"

	"hb/core"
	"hb/core/api"
)

// This file reduces the standard output of several attempts to that of one.

// lastStarted returns the number of a task's last attempt that was not given back, or 0.
func lastStarted(task *api.Task) uint32 {
	last := uint32(0)
	for _, a := range task.Attempts {
		if a.GivenBack == "" {
			last = a.N
		}
	}
	return last
}

// maxHeldInMemory is how much output a heldOutput keeps before it needs its file.
const maxHeldInMemory = 256 << 10

// heldOutput keeps the standard output of one attempt, for FollowOptions.LastAttempt. Its zero value is empty.
type heldOutput struct {
	attempt uint32
	file    *os.File     // has no name; nil until the memory has been full
	memory  bytes.Buffer // the pieces after those in the file
}

// A heldHeader precedes the data of each piece in a heldOutput.
type heldHeader struct{ Offset, Gap, Length uint64 }

// add keeps a piece. The first piece of an attempt replaces the output of earlier attempts.
func (h *heldOutput) add(piece *api.Output) (err error) {
	if piece.Attempt != h.attempt {
		h.discard()
		h.attempt = piece.Attempt
	}
	header := heldHeader{piece.Offset, piece.Gap, uint64(len(piece.Data))}
	if err := binary.Write(&h.memory, binary.LittleEndian, header); err != nil {
		return err
	}
	h.memory.Write(piece.Data)
	if h.memory.Len() < maxHeldInMemory {
		return nil
	}
	if h.file == nil {
		h.file, err = createUnnamed()
	}
	if err == nil {
		_, err = h.memory.WriteTo(h.file)
	}
	return heldError(err)
}

// createUnnamed returns a temporary file that disappears when it is closed, or the process ends.
func createUnnamed() (*os.File, error) {
	file, err := os.CreateTemp("", "hb-output-")
	if err != nil {
		return nil, err
	}
	return file, os.Remove(file.Name())
}

// replay passes on the pieces in their order, if they are of the given attempt.
func (h *heldOutput) replay(attempt uint32, each func(*api.Output) error) error {
	if h.attempt != attempt {
		return nil
	}
	var in io.Reader = &h.memory
	if h.file != nil {
		if _, err := h.file.Seek(0, io.SeekStart); err != nil {
			return heldError(err)
		}
		in = io.MultiReader(bufio.NewReader(h.file), in)
	}
	for {
		var header heldHeader
		err := binary.Read(in, binary.LittleEndian, &header)
		if err == io.EOF {
			return nil
		}
		data := make([]byte, header.Length)
		if err == nil {
			_, err = io.ReadFull(in, data)
		}
		if err != nil {
			return heldError(err)
		}
		err = each(&api.Output{Schema: "hb.output/1", Attempt: attempt, Stream: "stdout", Offset: header.Offset, Gap: header.Gap, Data: data})
		if err != nil {
			return err
		}
	}
}

// discard frees all that is kept.
func (h *heldOutput) discard() {
	if h.file != nil {
		_ = h.file.Close() // nothing in it is needed
	}
	*h = heldOutput{}
}

// heldError explains an error of the temporary file. It returns nil for nil.
func heldError(err error) error {
	if err == nil {
		return nil
	}
	return core.Faultf(core.CodeIO, "cannot hold the task's output until its last attempt: %v", err).
		WithHint("set TMPDIR to a directory with room; hb logs prints the output once the task has ended")
}

// maxHead is how many leading bytes a resumedOutput keeps to compare directly. Attempts usually differ
// early, and this detects that without waiting for the checksum.
const maxHead = 4 << 10

// resumedOutput continues the standard output of one attempt with that of the next, for
// FollowOptions.Resume. Its zero value has passed on nothing.
type resumedOutput struct {
	passed    uint64 // how many bytes were passed on
	passedSum *xxhash.Digest
	head      []byte // the first of them

	attempt  uint32
	repeated uint64 // how many bytes of that attempt were compared with them, or are among them
	sum      *xxhash.Digest
	differs  bool
}

// begin starts comparing the output of attempt. It does nothing if attempt is already the current one.
func (o *resumedOutput) begin(attempt uint32) {
	if o.passedSum == nil {
		o.passedSum = xxhash.New()
	}
	if attempt != o.attempt {
		o.attempt = attempt
		o.repeated = 0
		o.sum = xxhash.New()
		o.differs = false
	}
}

// add takes the next bytes of the current attempt, and returns those that continue what was passed on.
func (o *resumedOutput) add(data []byte) []byte {
	if o.repeated < o.passed && !o.differs {
		n := min(uint64(len(data)), o.passed-o.repeated)
		o.compare(data[:n])
		data = data[n:]
	}
	if o.differs {
		return nil
	}
	_, _ = o.passedSum.Write(data) // it cannot fail
	o.head = append(o.head, data[:min(len(data), maxHead-len(o.head))]...)
	o.passed += uint64(len(data))
	o.repeated += uint64(len(data))
	return data
}

// compare sets o.differs unless data repeats the next bytes that were already passed on.
func (o *resumedOutput) compare(data []byte) {
	head := o.head[min(o.repeated, uint64(len(o.head))):]
	n := min(len(head), len(data))
	_, _ = o.sum.Write(data) // it cannot fail
	o.repeated += uint64(len(data))
	sumsDiffer := o.repeated == o.passed && o.sum.Sum64() != o.passedSum.Sum64()
	o.differs = sumsDiffer || !bytes.Equal(head[:n], data[:n])
}

// isWhole reports whether the bytes that were passed on are exactly those of the current attempt.
func (o *resumedOutput) isWhole() bool { return !o.differs && o.repeated == o.passed }
