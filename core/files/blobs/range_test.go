package blobs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/netip"
	"testing"
	"testing/synctest"
)

func TestAMemberReadsAPartOfABlobAndGetsNoMoreThanItsPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 5*PieceSize + 9
		l, b := newLab(t, 3), someBytes(11, size)
		id := mustPut(t, l.members[0].store, b)
		sources := []netip.AddrPort{l.members[2].at, l.members[0].at} // the first does not have it
		here, there := NewLender(l.members[0].Fetcher), NewLender(l.members[1].Fetcher)
		for _, c := range []struct{ begin, size, pieces uint64 }{
			{0, 10, 1}, {10, 20, 0}, {PieceSize - 1, 2, 1}, {3*PieceSize + 5, 2*PieceSize + 4, 3}, {size, 0, 0}, {size - 1, 1, 0},
		} {
			for _, one := range []*Lender{here, there} {
				before, _ := one.from.Moved()
				r, err := one.Range(context.Background(), id, sources, c.begin, c.size)
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(r)
				r.Close()
				if err != nil || !bytes.Equal(got, b[c.begin:c.begin+c.size]) {
					t.Errorf("%d bytes from %d: %d came, %v", c.size, c.begin, len(got), err)
				}
				after, _ := one.from.Moved()
				if most := int64(c.pieces * PieceSize); one == there && after-before > most || one == here && after != before {
					t.Errorf("%d bytes from %d: %d were moved", c.size, c.begin, after-before)
				}
			}
		}
		if there.from.store.Has(id) {
			t.Error("a part counts as the whole")
		}
		for _, c := range [][2]uint64{{size, 1}, {0, size + 1}, {1, ^uint64(0)}} {
			if _, err := there.Range(context.Background(), id, sources, c[0], c[1]); !errors.Is(err, errRange) {
				t.Errorf("%d bytes from %d of %d: %v", c[1], c[0], size, err)
			}
		}
		var absent *Absent
		if _, err := there.Range(context.Background(), ID{1}, sources, 0, 1); !errors.As(err, &absent) || !absent.Sure {
			t.Errorf("of a blob that nobody has: %v", err)
		}
	})
}
