package delta

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"

	"hb/core"
)

// base returns the chunks of a stream, and the function that finds them.
func base(t testing.TB, stream []byte) (chunks []Chunk, find func(Chunk, []byte) bool) {
	chunks, err := Index(bytes.NewReader(stream))
	if err != nil {
		t.Fatal(err)
	}
	at := map[Chunk][]byte{}
	for _, c := range chunks {
		at[c], stream = stream[:c.Length], stream[c.Length:]
	}
	return chunks, func(c Chunk, b []byte) bool { return copy(b, at[c]) == len(b) }
}

func encode(t testing.TB, stream []byte, has []Chunk) []byte {
	var b bytes.Buffer
	if err := Encode(&b, bytes.NewReader(stream), has); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestADeltaGivesItsStreamOrAnError(t *testing.T) {
	old := make([]byte, 4*MaxChunk)
	_, _ = rand.NewChaCha8([32]byte{}).Read(old) // it cannot fail
	has, find := base(t, old)
	stream := slices.Concat(old[MaxChunk:], []byte("new"))
	good, size := encode(t, stream, has), int64(len(stream))
	if got, err := io.ReadAll(NewReader(bytes.NewReader(good), size, find)); err != nil || !bytes.Equal(got, stream) || len(good) > 200 {
		t.Errorf("a delta of %d bytes gives %d of %d: %v", len(good), len(got), size, err)
	}
	for name, c := range map[string]struct {
		delta []byte
		size  int64
		find  func(Chunk, []byte) bool
		want  core.Code
	}{
		"a chunk is gone":        {good, size, func(Chunk, []byte) bool { return false }, core.CodeUnheard},
		"two chunks collide":     {good, size, func(_ Chunk, b []byte) bool { return find(has[0], b) }, core.CodeUnheard},
		"it ends within a chunk": {good[:len(good)-1], size, find, core.CodeUsage},
		"it ends early":          {good, size + 1, find, core.CodeUsage},
		"it goes on":             {good, size - 3, find, core.CodeUsage},
		"it is empty":            {nil, size, find, core.CodeUsage},
	} {
		_, err := io.ReadAll(NewReader(bytes.NewReader(c.delta), c.size, c.find))
		if fault, _ := errors.AsType[*core.Fault](err); fault == nil || fault.Code != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, n := range []int{0, 100, MaxChunk + 1} {
		if err := Encode(io.Discard, io.MultiReader(bytes.NewReader(old[:n]), iotest.ErrReader(io.ErrClosedPipe)), has); err != io.ErrClosedPipe {
			t.Errorf("a stream that fails after %d bytes: %v", n, err)
		}
	}
}

func FuzzDelta(f *testing.F) {
	has, find := base(f, []byte("old"))
	f.Add(encode(f, []byte("old"), has))
	f.Add(encode(f, []byte("new"), has))
	f.Add(EncodeChunks(has))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := io.ReadAll(NewReader(bytes.NewReader(b), 3, find)); len(got) > 3 || err == nil && len(got) < 3 {
			t.Errorf("%d bytes instead of 3: %v", len(got), err)
		}
		if got, err := io.ReadAll(NewReader(bytes.NewReader(encode(t, b, has)), int64(len(b)), find)); err != nil || !bytes.Equal(got, b) {
			t.Errorf("got %q: %v", got, err)
		}
		if chunks, err := DecodeChunks(b); err == nil && !bytes.Equal(EncodeChunks(chunks), b) {
			t.Errorf("decoded %v", chunks)
		}
	})
}
