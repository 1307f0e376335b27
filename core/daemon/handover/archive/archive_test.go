package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
)

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(b)
	return b
}

func sample(t testing.TB) []byte {
	var b bytes.Buffer
	w := NewWriter(&b, []string{"*.o"})
	w.BeginOutput(0, 0)
	_, _ = io.WriteString(w, "first")
	w.BeginOutput(100, 90)
	_, _ = io.WriteString(w, "last")
	w.BeginFiles("absent", "")
	w.BeginFiles("caf\xe9", "caf\xe9/*")
	_, _ = io.WriteString(w, "bundle")
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestTheIndexLocatesEachSection(t *testing.T) {
	b := sample(t)
	got, err := ReadIndex(bytes.NewReader(b), int64(len(b)))
	want := &Index{
		Output:  []Output{{Extent{0, 5}, 0, 0}, {Extent{5, 4}, 100, 90}},
		Files:   []Files{{Extent{9, 0}, "absent", ""}, {Extent{9, 6}, "caf\xe9", "caf\xe9/*"}},
		Exclude: []string{"*.o"},
	}
	if err != nil || !reflect.DeepEqual(got, want) || string(b[:15]) != "firstlastbundle" {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for n := range len(b) {
		if _, err := ReadIndex(bytes.NewReader(b[:n]), int64(n)); err == nil {
			t.Errorf("the first %d bytes pass as an archive", n)
		}
	}
}

func TestWhateverAWriterAcceptsCanBeRead(t *testing.T) {
	accepted := 0
	for _, sections := range []int{1, 300, maxSections, maxSections + 1} {
		for _, length := range []int{1, 200, 4000} {
			var b bytes.Buffer
			w := NewWriter(&b, nil)
			for range sections {
				w.BeginFiles(strings.Repeat("p", length), "")
			}
			if w.Close() != nil {
				continue
			}
			accepted++
			if index, err := ReadIndex(bytes.NewReader(b.Bytes()), int64(b.Len())); err != nil || len(index.Files) != sections {
				t.Errorf("%d paths of %d bytes: %v", sections, length, err)
			}
		}
	}
	if accepted != 7 { // those that have at most maxSections, and maxIndex bytes
		t.Errorf("%d archives were accepted, want 7", accepted)
	}
}

func stored(t *testing.T, data []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := Store(&b, iotest.HalfReader(bytes.NewReader(data)), 7); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestAFileGivesBackWhatWasStored(t *testing.T) {
	for _, size := range []int{0, 1, 1000} {
		data := randomBytes(size)
		disk := stored(t, data)
		f := NewFile(bytes.NewReader(disk), int64(len(disk)), 7)
		if err := iotest.TestReader(io.NewSectionReader(f, 0, f.Size()), data); err != nil {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
	for _, size := range []int{blockSize - 1, blockSize, blockSize + 1, 3 * blockSize} {
		data := randomBytes(size)
		disk := stored(t, data)
		f := NewFile(bytes.NewReader(disk), int64(len(disk)), 7)
		got, err := io.ReadAll(io.NewSectionReader(f, 5, f.Size()))
		if err != nil || !bytes.Equal(got, data[5:]) {
			t.Errorf("%d bytes: got %d, %v", size, len(got), err)
		}
	}
}

func TestAFileGivesNoDamagedByte(t *testing.T) {
	const whole = blockSize + sumSize
	data := randomBytes(3 * blockSize)
	for name, damage := range map[string]func([]byte) []byte{
		"a bit":          func(b []byte) []byte { b[whole+9] ^= 1; return b },
		"zeros":          func(b []byte) []byte { clear(b[whole:]); return b },
		"a cut":          func(b []byte) []byte { return b[:whole+100] },
		"a block's twin": func(b []byte) []byte { copy(b[whole:], b[:whole]); return b },
	} {
		disk := damage(stored(t, data))
		f := NewFile(bytes.NewReader(disk), int64(len(disk)), 7)
		got, err := io.ReadAll(io.NewSectionReader(f, 0, f.Size()))
		if !errors.Is(err, ErrDamaged) || !bytes.Equal(got, data[:blockSize]) {
			t.Errorf("%s: %d bytes and %v, want the first block and ErrDamaged", name, len(got), err)
		}
	}
	disk := stored(t, data)
	if _, err := NewFile(bytes.NewReader(disk), int64(len(disk)), 8).ReadAt(make([]byte, 1), 0); !errors.Is(err, ErrDamaged) {
		t.Errorf("the file of another attempt: %v", err)
	}
}

func TestStoreTellsABrokenStreamFromItsEnd(t *testing.T) {
	broken := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(fmt.Errorf("%w", io.ErrUnexpectedEOF)))
	if err := Store(io.Discard, broken, 7); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v", err)
	}
}

func FuzzReadIndex(f *testing.F) {
	f.Add(sample(f))
	f.Fuzz(func(t *testing.T, b []byte) {
		index, err := ReadIndex(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return
		}
		var extents []Extent
		for _, s := range index.Output {
			extents = append(extents, s.Extent)
		}
		for _, s := range index.Files {
			extents = append(extents, s.Extent)
		}
		for _, e := range extents {
			if e.Offset < 0 || e.Size < 0 || e.Offset+e.Size > int64(len(b)) {
				t.Errorf("%+v is not within %d bytes", e, len(b))
			}
		}
	})
}
