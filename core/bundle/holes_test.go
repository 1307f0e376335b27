package bundle

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// writeImage writes a file of 1 MiB with the same contents and time at each call. Only the first
// bytes are not zero, and the file has a hole from the given offset on.
func writeImage(t *testing.T, path string, holeAt int) []byte {
	contents := make([]byte, 1<<20)
	copy(contents, "boot")
	do(t, os.WriteFile(path, contents[:holeAt], 0o644))
	do(t, os.Truncate(path, int64(len(contents))))
	do(t, os.Chtimes(path, time.Time{}, time.Unix(1_600_000_000, 0)))
	return contents
}

func TestAFileWhoseHolesMoveAfterItWasMeasuredHasNotChanged(t *testing.T) {
	holes := []int{4, 64 << 10, 1 << 20}
	for _, before := range holes {
		for _, after := range holes {
			path := filepath.Join(t.TempDir(), "image")
			want := writeImage(t, path, before)
			layout, err := Measure([]Item{{Path: path, Name: "image"}})
			do(t, err)
			writeImage(t, path, after)
			var packed, got bytes.Buffer
			if err := layout.Pack(&packed); err != nil || int64(packed.Len()) != layout.Size {
				t.Fatalf("a hole at %d and then at %d: got %d of %d bytes, %v", before, after, packed.Len(), layout.Size, err)
			}
			if err := Contents(&got, &packed); err != nil || !bytes.Equal(got.Bytes(), want) {
				t.Errorf("a hole at %d and then at %d: other contents have arrived: %v", before, after, err)
			}
		}
	}
}

func TestDataInAHoleThatWasMeasuredIsAChange(t *testing.T) {
	path := filepath.Join(t.TempDir(), "image")
	contents := writeImage(t, path, 4)
	layout, err := Measure([]Item{{Path: path, Name: "image"}})
	do(t, err)
	contents[len(contents)-1] = 1
	do(t, os.WriteFile(path, contents, 0o644))
	if err := layout.Pack(new(bytes.Buffer)); !errors.Is(err, ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
}

func TestTheLargestHolesOfAFileWithTooManyAreLeftOut(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "image"))
	do(t, err)
	defer f.Close()
	for n := range int64(maxExtents + 50) {
		_, err := f.WriteAt([]byte("x"), n*8192)
		do(t, err)
	}
	_, err = f.WriteAt([]byte("x"), 1<<40)
	do(t, err)
	if size, err := Size([]Item{{Path: f.Name(), Name: "image"}}); err != nil || size > 100<<20 {
		t.Errorf("got %d bytes, %v; want a bundle without the hole of a terabyte", size, err)
	}
}
