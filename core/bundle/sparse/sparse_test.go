package sparse

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"os"
	"testing"
)

// create returns a file of a size in which only the given parts were written.
func create(t *testing.T, size int64, parts map[int64][]byte) *File {
	t.Helper()
	file, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	if err := file.Truncate(size); err != nil {
		t.Fatal(err)
	}
	for offset, part := range parts {
		if _, err := file.WriteAt(part, offset); err != nil {
			t.Fatal(err)
		}
	}
	info, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	f := Scan(file, info)
	if offset, err := file.Seek(0, io.SeekCurrent); offset != 0 {
		t.Errorf("Scan has moved the offset to %d: %v", offset, err)
	}
	return f
}

func sumOf(t *testing.T, f *File) uint64 {
	t.Helper()
	sum, err := f.Sum64()
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

func TestOnlyTheContentsCountAndNotTheHoles(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 0))
		size := 1 + r.Int64N(300<<10)
		contents := make([]byte, size)
		parts := map[int64][]byte{}
		for range r.IntN(6) {
			at := r.Int64N(size)
			contents[at] = 'x'
			parts[at] = []byte("x")
		}
		holed := create(t, size, parts)
		dense := create(t, size, map[int64][]byte{0: contents})
		got, err := io.ReadAll(io.NewSectionReader(holed, 0, size+1))
		if err != nil || !bytes.Equal(got, contents) {
			t.Errorf("seed %d: ReadAt gives other bytes than were written: %v", seed, err)
		}
		if !Equal(t.Context(), holed, dense) || sumOf(t, holed) != sumOf(t, dense) {
			t.Errorf("seed %d: the same contents differ with other holes", seed)
		}
		at := r.Int64N(size)
		parts[at] = []byte("y")
		other := create(t, size, parts)
		if Equal(t.Context(), holed, other) || Equal(t.Context(), other, holed) || sumOf(t, holed) == sumOf(t, other) {
			t.Errorf("seed %d: a change at offset %d is not noticed", seed, at)
		}
	}
}

// Reading the holes of these files would take many minutes.
func TestHolesAreNotRead(t *testing.T) {
	const size = 8 << 40
	a := create(t, size, map[int64][]byte{size / 2: []byte("data")})
	b := create(t, size, map[int64][]byte{size / 2: []byte("data"), 0: {0}})
	moved := create(t, size, map[int64][]byte{size / 4: []byte("data")})
	if !Equal(t.Context(), a, b) || sumOf(t, a) != sumOf(t, b) || sumOf(t, a) == sumOf(t, moved) {
		t.Error("want the first two files to be equal, and the third to differ")
	}
	if !b.IsZero(Extent{0, size / 2}) || b.IsZero(Extent{0, size/2 + 1}) {
		t.Error("want zeros exactly up to the middle")
	}
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if Equal(cancelled, a, b) {
		t.Error("a cancelled comparison has gone on")
	}
}
