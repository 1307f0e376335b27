package blobs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/netip"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestAMemberReadsAPartOfABlobAndGetsNoMoreThanItsPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 5*PieceSize + 9
		l, b := newLab(t, 3), someBytes(11, size)
		id := mustPut(t, l.members[0].store, b)
		sources := []netip.AddrPort{l.members[2].at, l.members[0].at} // the first does not have it
		here, there := l.members[0].Fetcher, l.members[1].Fetcher
		for _, c := range []struct{ begin, size, pieces uint64 }{
			{0, 10, 1}, {10, 20, 0}, {PieceSize - 1, 2, 1}, {3*PieceSize + 5, 2*PieceSize + 4, 3}, {size, 0, 0}, {size - 1, 1, 0},
		} {
			for _, one := range []*Fetcher{here, there} {
				before, _ := one.Moved()
				r, err := one.ReadRanges(context.Background(), id, sources, Range{From: c.begin, Size: c.size})
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(r)
				r.Close()
				if err != nil || !bytes.Equal(got, b[c.begin:c.begin+c.size]) {
					t.Errorf("%d bytes from %d: %d came, %v", c.size, c.begin, len(got), err)
				}
				after, _ := one.Moved()
				if most := int64(c.pieces * PieceSize); one == there && after-before > most || one == here && after != before {
					t.Errorf("%d bytes from %d: %d were moved", c.size, c.begin, after-before)
				}
			}
		}
		if there.store.Has(id) {
			t.Error("a part counts as the whole")
		}
		for _, c := range [][2]uint64{{size, 1}, {0, size + 1}, {1, ^uint64(0)}} {
			if _, err := there.ReadRanges(context.Background(), id, sources, Range{From: c[0], Size: c[1]}); !errors.Is(err, errRange) {
				t.Errorf("%d bytes from %d of %d: %v", c[1], c[0], size, err)
			}
		}
		var absent *Absent
		if _, err := there.ReadRanges(context.Background(), ID{1}, sources, Range{Size: 1}); !errors.As(err, &absent) || !absent.Sure {
			t.Errorf("of a blob that nobody has: %v", err)
		}
	})
}

// readLine checks a member's read of a shared beginning and of one other range of a blob.
func (l *lab) readLine(t *testing.T, id ID, blob []byte, shared, from, size uint64) {
	r, err := l.members[1].ReadRanges(t.Context(), id, []netip.AddrPort{l.members[0].at}, Range{Size: shared, Shared: true}, Range{From: from, Size: size})
	if err != nil {
		t.Error(err)
		return
	}
	got, err := io.ReadAll(r)
	want := append(blob[:shared:shared], blob[from:from+size]...)
	if err := errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the line at %d: got %d bytes, %v; want its own %d", from, len(got), err, len(want))
	}
}

func TestSharedPiecesAreFetchedOnceAndKeptWhileTheyAreWanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const shared, line, lines = 20*PieceSize + 3, 2*PieceSize + 5, 6
		l := newLab(t, 2)
		blob := someBytes(1, shared+lines*line)
		id := mustPut(t, l.members[0].store, blob)
		var group sync.WaitGroup
		for n := range uint64(lines) {
			group.Go(func() { l.readLine(t, id, blob, shared, shared+n*line, line) })
			if n%3 == 2 {
				group.Wait()
			}
		}
		reader := l.members[1]
		if came, _ := reader.Moved(); came != int64(len(blob)) {
			t.Errorf("%d bytes came, want %d", came, len(blob))
		}
		if kept := reader.ClearRanges(func(ID) bool { return true }, time.Now()); kept < shared {
			t.Errorf("%d bytes of a wanted blob are kept, want at least %d", kept, shared)
		}
		reader.ClearRanges(func(ID) bool { return false }, time.Now())
		if files, err := os.ReadDir(reader.store.dir); err != nil || len(files) > 0 {
			t.Errorf("got the files %v, %v; want none", files, err)
		}
	})
}

func TestRangesAreReadWhateverTheDiskDoes(t *testing.T) {
	for name, c := range map[string]struct {
		spoil    func(*Disk)
		maxSlots int64
	}{
		"healthy":   {func(*Disk) {}, 12},
		"full":      {func(d *Disk) { d.Space = func(string) (int64, int64, error) { return 1 << 20, 1 << 30, nil } }, 0},
		"failing":   {func(d *Disk) { d.Write = func(*os.File, []byte, int64) error { return os.ErrInvalid } }, 12},
		"forgetful": {func(d *Disk) { d.Write = func(*os.File, []byte, int64) error { return nil } }, 12},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLab(t, 2)
			c.spoil(&l.members[1].store.disk)
			blob := someBytes(2, 30*PieceSize)
			l.readLine(t, mustPut(t, l.members[0].store, blob), blob, 9, PieceSize, 29*PieceSize)
			if kept := l.members[1].ClearRanges(func(ID) bool { return true }, time.Now()); kept > c.maxSlots*PieceSize {
				t.Errorf("%s: %d bytes are on the disk, want at most %d pieces", name, kept, c.maxSlots)
			}
		})
	}
}

func TestKeptPiecesLeaveASmallDiskToTheTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const shared = 10 << 20
		l := newLab(t, 2)
		reader := l.members[1]
		reader.store.disk.Space = func(string) (int64, int64, error) { return 90 << 20, 100 << 20, nil }
		blob := someBytes(3, shared+PieceSize)
		l.readLine(t, mustPut(t, l.members[0].store, blob), blob, shared, shared, PieceSize)
		if files, err := os.ReadDir(reader.store.dir); err != nil || len(files) > 0 {
			t.Errorf("got the files %v, %v; want none", files, err)
		}
	})
}

func TestReadersSkipAndReadOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 40*PieceSize + 9
		l := newLab(t, 2)
		blob := someBytes(3, size)
		id := mustPut(t, l.members[0].store, blob)
		sources := []netip.AddrPort{l.members[0].at}
		halves := []Range{{Size: size / 2, Shared: true}, {From: size / 2, Size: size - size/2}}
		for name, open := range map[string]func() (io.ReadCloser, error){
			"whole":     func() (io.ReadCloser, error) { return l.members[0].store.Read(id) },
			"ranges":    func() (io.ReadCloser, error) { return l.members[0].ReadRanges(t.Context(), id, nil, halves...) },
			"elsewhere": func() (io.ReadCloser, error) { return l.members[1].ReadRanges(t.Context(), id, sources, halves...) },
		} {
			for _, step := range []int{0, 7, PieceSize - 5, PieceSize, 3*PieceSize + 1, 30 * PieceSize} {
				r, err := open()
				if err != nil {
					t.Fatal(err)
				}
				skip := r.(interface{ Skip(int64) error }).Skip
				got := make([]byte, PieceSize/3)
				at := 0
				for ; at+step+len(got) <= size; at += step + len(got) {
					errSkip := skip(int64(step))
					_, errRead := io.ReadFull(r, got)
					if errSkip != nil || errRead != nil || !bytes.HasPrefix(blob[at+step:], got) {
						t.Fatalf("%s: got %v, %v or other bytes after skipping %d from %d", name, errSkip, errRead, step, at)
					}
				}
				if err := errors.Join(skip(int64(size-at+1)), r.Close()); !errors.Is(err, io.EOF) {
					t.Errorf("%s: skipping beyond the end gave %v, want EOF", name, err)
				}
			}
		}
	})
}
